//go:build linux

package speed

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"
)

// beyondMemory returns the rows for a node with 128 MiB of cache.memory.
func beyondMemory() []row {
	return []row{
		{name: "signed", title: "4 KiB, memory, SigV4", bar: 0.93, contenders: eachAtRandom("signed", 64, newSigned)},
		{name: "8k", title: "8 KiB, 60,000 objects", bar: 1, contenders: eachAtRandom("8k", 60_000, newWhole)},
		{name: "range", title: "16 KiB ranges in 768 MiB", bar: 0.68, contenders: eachAtRandom("64m", 12, newRange)},
	}
}

// farBeyondMemory returns the rows for a node with the usual cache.memory.
func farBeyondMemory() []row {
	return []row{{
		name: "8k-large", title: "8 KiB, 240,000 objects", bar: 1.1,
		contenders: eachAtRandom("8k", 240_000, newWhole),
	}}
}

const (
	// turnRequests is how many requests of a pass before the measurement a server gets in one turn.
	turnRequests = 5_000
	// passWithin is how long a server may take for a turn.
	passWithin = 15 * time.Minute
	// warmRequests is the length of the last pass. It reads each 64 KiB of the row "range" about five times.
	warmRequests = 60_000
)

// eachAtRandom returns contenders that read objects in a uniformly random order. request makes each request anew.
//
// Three passes bring each server to its steady state first: it reads all objects as misses, then all as hits, and then
// it gets the row's own requests.
func eachAtRandom(
	kind string, objects int, request func(path string, random *rand.Rand) *target,
) func(context.Context, []*server, int) ([]*contender, error) {
	path := func(i int) string { return fmt.Sprintf("/%s/%s/%d", bucket, kind, i) }
	whole := func(_, n int) *target {
		if strings.HasPrefix(kind, "signed") {
			return newSigned(path(n), nil)
		}
		return newWhole(path(n), nil)
	}
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		all, err := each(ctx, servers, clients, func() func(client, request int) *target {
			randoms := randomsOf(clients)
			return func(client, _ int) *target { return request(path(randoms[client].IntN(objects)), randoms[client]) }
		})
		if err != nil {
			return all, err
		}
		for range 2 {
			if err := passInterleaved(ctx, all, objects, whole); err != nil {
				return all, err
			}
		}
		return all, passInterleaved(ctx, all, warmRequests, nil)
	}
}

// passInterleaved sends a number of requests to each contender, turnRequests at a time. So the pages of all servers are
// equally old when the rounds begin. If next is nil, the requests are the contenders' own.
func passInterleaved(ctx context.Context, all []*contender, requests int, next func(client, n int) *target) error {
	for from := 0; from < requests; from += turnRequests {
		for _, c := range all {
			if err := c.load.pass(ctx, from, min(from+turnRequests, requests), next); err != nil {
				return fmt.Errorf("warm up %s: %w", c.name, err)
			}
		}
	}
	return nil
}

// pass sends the requests with the numbers [from, to), counted over all clients. If next is nil, they are the
// load's own.
func (l *load) pass(ctx context.Context, from, to int, next func(client, n int) *target) error {
	own := l.next
	defer func() { l.next = own }()
	if next == nil {
		next = own
	}
	var sent atomic.Int64
	l.next = func(client, _ int) *target {
		if n := from + int(sent.Add(1)) - 1; n < to {
			return next(client, n)
		}
		return nil
	}
	_, err := l.run(ctx, passWithin)
	return err
}

// withFields returns a request for a whole object with further header lines.
func withFields(path, lines string) *target {
	object, _ := objectAt(path)
	return &target{request: requestFor(path, lines), status: "200", object: object, length: object.Size}
}

func requestFor(path, lines string) []byte {
	return []byte("GET " + path + " HTTP/1.1\r\nHost: bench\r\n" + lines + "\r\n")
}

func newWhole(path string, _ *rand.Rand) *target { return withFields(path, "") }

// newRange returns a request for 16 KiB from any byte on.
func newRange(path string, random *rand.Rand) *target {
	const length = 16 << 10
	object, _ := objectAt(path)
	return newRangeAt(path, random.Int64N(object.Size-length+1), length)
}

func newRangeAt(path string, from, length int64) *target {
	t := withFields(path, fmt.Sprintf("Range: bytes=%d-%d\r\n", from, from+length-1))
	t.status, t.from, t.length = "206", from, length
	return t
}
