package purge

import "rookery/internal/object"

// Higher returns the higher of two purge marks. It ignores other if that is from another council than
// own.
func Higher(own, other object.PurgeIndex) object.PurgeIndex {
	if other.Council == own.Council && other.Applied > own.Applied {
		return other
	}
	return own
}

// Lower returns index, with its number lowered to limit's if both are from the same council. A
// node does this with another node's purge index: the other node may have applied later purges, and the
// objects here have not been checked against those.
func Lower(index, limit object.PurgeIndex) object.PurgeIndex {
	if limit.Council == index.Council {
		index.Applied = min(index.Applied, limit.Applied)
	}
	return index
}
