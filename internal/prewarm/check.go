package prewarm

import (
	"context"
	"sync"

	"rookery/internal/object"
)

// Finder returns what the cluster has cached of an object for this node's clients, without a request for the object.
// It must be safe for concurrent use.
type Finder func(ctx context.Context, bucket string, o object.Listed) Found

// Found is what is cached of an object.
type Found struct {
	Bytes     int64
	IsWhole   bool
	IsExpired bool // its next read revalidates it
	// Unknown says why more than Bytes may be cached; "" if that is all.
	Unknown string
}

// check counts the cached objects of a list. This node asks their owners, so it does not wait for other tasks.
func (t *task) check(l *list) error {
	t.setState(Warming)
	objects := make(chan object.Listed)
	var finders sync.WaitGroup
	for range t.order.Concurrency {
		finders.Go(func() {
			for o := range objects {
				found := t.finder(t.ctx, t.order.Bucket, o)
				t.mu.Lock()
				t.own.countFound(o.Name, found)
				t.mu.Unlock()
			}
		})
	}
	defer finders.Wait()
	defer close(objects)
	return l.each(t.ctx, func(o object.Listed) error {
		objects <- o
		return nil
	})
}

func (s *Share) countFound(name string, f Found) {
	s.Objects++
	s.CachedBytes += f.Bytes
	if f.IsWhole {
		s.Cached++
		if f.IsExpired {
			s.Expired++
		}
		return
	}
	s.Uncached++
	failure := Failure{Key: name, Error: "not cached", Node: s.Node}
	if f.Unknown != "" {
		s.Unknown++
		failure.Error = "unknown, because " + f.Unknown
	}
	if len(s.Errors) < maxFailures {
		s.Errors = append(s.Errors, failure)
	}
}
