package follow

import (
	"context"
	"errors"
	"sync"
	"time"

	"rookery/internal/lib/pause"
)

// A failed subscription is tried again after firstRetry, and the wait doubles up to lastRetry. A store that has refused
// it is asked only after refusedRetry.
const firstRetry, lastRetry, refusedRetry = 250 * time.Millisecond, 4 * time.Second, 30 * time.Second

// Source is a way to receive a store's events. Its values are comparable, and equal ones share a subscription.
type Source interface {
	// Subscribe commits the purges for the store's events, until ctx ends or an event may have been lost. It calls
	// caughtUp whenever this node has applied the purges of all events from before a time. It always returns an error.
	Subscribe(ctx context.Context, caughtUp func(asOf time.Time)) error
}

// ErrRefused is wrapped by the error of a Source that will keep failing until an operator acts.
var ErrRefused = errors.New("the store does not send its events")

// ErrSettling is the error of a Source whose store may not have applied its new settings yet.
var ErrSettling = errors.New("the bucket's notifications were mended less than 5 minutes ago")

// ErrStarting is the reason while a subscription begins. A Source returns it for a gap that is no fault.
var ErrStarting = errors.New("the subscription is starting")

// These are the further reasons for which a bucket is not followed, besides the errors of a Source.
var (
	errBehind    = errors.New("the events are more than 8 s behind")
	errNoSource  = errors.New("no queue is configured for the store: add one to events.sqs")
	errNoLeader  = errors.New("the cluster has no leader to hold the subscription")
	errOtherFile = errors.New("the leader has another configuration of the bucket")
	errMissed    = errors.New("the last 10 minutes had a replica, an unreadable message or a change without an event")
	errNoReply   = errors.New("the leader has not confirmed its subscription")
)

// summary returns a text for err that has no addresses, no configuration values and no free text from a store.
func summary(err error) string {
	for _, fixed := range []error{
		ErrStarting, ErrSettling, errBehind, errNoSource, errNoLeader, errOtherFile, errMissed, errNoReply,
		errSilent, errBurst, errRemoved, errNotStream, errDenied, ErrRefused,
	} {
		if errors.Is(err, fixed) {
			return fixed.Error()
		}
	}
	return "the subscription has failed"
}

// subscription keeps one Source subscribed. Safe for concurrent use.
type subscription struct {
	stop func() // ends the subscription, and waits for that

	mu    sync.Mutex
	asOf  time.Time // all earlier events have been purged
	since time.Time // when the last gap ended
	err   error     // nil while the subscription runs
}

func subscribe(ctx context.Context, source Source) *subscription {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	s := &subscription{stop: func() { cancel(); running.Wait() }, err: ErrStarting}
	running.Go(func() {
		for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
			err := source.Subscribe(ctx, s.catchUp)
			if s.fail(err) {
				wait = firstRetry
			} else if errors.Is(err, ErrRefused) {
				wait = refusedRetry
			}
			if pause.For(ctx, wait) != nil {
				return
			}
		}
	})
	return s
}

func (s *subscription) catchUp(asOf time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); s.err != nil || now.Sub(s.asOf) >= trustFor {
		s.since = now
	}
	s.asOf, s.err = asOf, nil
}

// fail records why the subscription has ended, and reports whether it had worked.
func (s *subscription) fail(err error) (hadWorked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hadWorked, s.err = s.err == nil, err
	return hadWorked
}

// state returns when the last gap ended, and for how much longer the lifetimes may hold. The error says why they may
// not.
func (s *subscription) state(now time.Time) (since time.Time, validFor time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if validFor = s.asOf.Add(trustFor).Sub(now); s.err == nil && validFor <= 0 {
		return s.since, 0, errBehind
	}
	return s.since, validFor, s.err
}
