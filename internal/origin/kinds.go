package origin

import "rookery/internal/object"

// rules say how the protections treat one kind of request. No other place distinguishes the kinds.
type rules struct {
	// isOptional means that no client waits for the request. The request is held back while S3 shows signs of overload,
	// and its failure does not count for the breaker.
	isOptional bool
	// onlySpare means that the request only uses a slot that no other request needs: it never waits for a slot, and
	// gives its slot up when another request has to wait.
	onlySpare bool
	// usesReserve means that the request may use the reserve, a fifth of the slots that other kinds must leave free.
	usesReserve bool
	// displacesSpare means that the request may cancel an onlySpare request and take its slot, instead of waiting.
	displacesSpare bool
	// isNeverRefused means that the request waits however long the queue is, and passes an open breaker unless another
	// replica is healthy. Such requests are few: each fetches the remainder of a partly delivered body, and is retried
	// with backoff.
	isNeverRefused bool
}

func rulesOf(kind object.RequestKind) rules {
	switch kind {
	case object.KindResume: // the interrupted GET may have had a reserved slot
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
