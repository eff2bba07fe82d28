package remote

import (
	"context"

	"rookery/node/internal/host"
)

// askAll calls the function ask for all named nodes concurrently, so that the caller waits for only one round trip. It
// returns the first non-zero result, in the order in which the nodes are listed. Later non-zero results are passed to
// discard, which may be nil. askAll does not cancel the requests whose results are no longer needed, because cancelling
// would close their connections. Those requests may outlast the caller, so only the first node's request uses ctx, and
// the others use tasks.Context.
func askAll[T comparable](
	ctx context.Context, tasks *host.Tasks, names []string, ask func(context.Context, string) T, discard func(T),
) (none T) {
	if len(names) == 0 {
		return none
	}
	decided := make(chan struct{})
	defer close(decided)
	var others []chan T
	for _, name := range names[1:] {
		result := make(chan T)
		if tasks.Start(func() { deliver(ask(tasks.Context, name), result, decided, discard) }) {
			others = append(others, result)
		}
	}
	found := ask(ctx, names[0])
	for i := 0; found == none && i < len(others); i++ {
		found = <-others[i]
	}
	return found
}

// deliver sends result to askAll. If askAll has already returned, which closes the channel decided, deliver passes a
// non-zero result to discard instead.
func deliver[T comparable](result T, to chan<- T, decided <-chan struct{}, discard func(T)) {
	var none T
	select {
	case to <- result:
	case <-decided:
		if result != none && discard != nil {
			discard(result)
		}
	}
}
