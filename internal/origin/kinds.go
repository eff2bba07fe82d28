package origin

import "rookery/internal/object"

// A rules value says how the limits and the breaker treat one kind of request. No other code distinguishes the kinds.
type rules struct {
	// isOptional means that no client waits for the request. The request is held back while S3 shows signs of overload,
	// and its failure does not count for the breaker.
	isOptional bool
	// onlySpare means that the request only uses a slot that no other request needs: it never waits for a slot, and
	// gives its slot up when another request has to wait.
	onlySpare bool
	// usesReserve means that the request may use the reserve, a fifth of the slots that other kinds must leave free.
	usesReserve bool
	// displacesSpare means that the request need not wait for a slot if a prefetch (a request with onlySpare) holds
	// one. The request may cancel the prefetch and take its slot.
	displacesSpare bool
	// isNeverRefused means that the request stays in the queue, however long the queue is. If no replica is healthy,
	// the request also passes an open breaker. Such requests are few: each fetches the remainder of a partly delivered
	// body, and is retried with backoff.
	isNeverRefused bool
}

func rulesOf(kind object.RequestKind) rules {
	switch kind {
	case object.KindResume:
		// The request replaces an interrupted GET. That GET may have had a reserved slot, so its replacement may use a
		// reserved slot too.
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
