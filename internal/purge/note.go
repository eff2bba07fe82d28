package purge

import "rookery/internal/object"

// Higher returns the higher of two floors. It ignores other if that is from another council than
// own.
func Higher(own, other object.PurgeIndex) object.PurgeIndex {
	if other.Council == own.Council && other.Applied > own.Applied {
		return other
	}
	return own
}

// Lower returns note, with its number lowered to limit's if both are from the same council. A
// node does this with another node's note: the other node may have applied later purges, and the
// objects here have not been checked against those.
func Lower(note, limit object.PurgeIndex) object.PurgeIndex {
	if limit.Council == note.Council {
		note.Applied = min(note.Applied, limit.Applied)
	}
	return note
}
