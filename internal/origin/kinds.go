package origin

import "rookery/internal/object"

// rules say how the protections treat one kind of request. No other place distinguishes the kinds.
type rules struct {
	// isOptional: no client waits for the request. It yields when S3 shows strain, and its failure opens no breaker.
	isOptional bool
	// onlySpare: the request never waits, and gives its slot back to a request that does.
	onlySpare bool
	// usesReserve: the request may have the fifth of the slots that the other kinds leave free.
	usesReserve bool
	// displacesSpare: the request takes the slot of one with onlySpare, instead of waiting for its end.
	displacesSpare bool
	// isNeverRefused: the request waits however long the queue is, and passes an open breaker unless another replica is
	// healthy. Such requests are few: each belongs to a body that has begun, and is retried after growing pauses.
	isNeverRefused bool
}

func rulesOf(kind object.RequestKind) rules {
	switch kind {
	case object.KindResume: // the slot that it has lost may have been one of the reserve
		return rules{displacesSpare: true, isNeverRefused: true, usesReserve: true}
	case object.KindRest:
		return rules{displacesSpare: true, isNeverRefused: true}
	case object.KindFirst:
		return rules{displacesSpare: true, usesReserve: true}
	case object.KindAhead:
		return rules{isOptional: true, onlySpare: true}
	}
	return rules{isOptional: true}
}
