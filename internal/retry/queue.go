package retry

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	turnPrice = 3 // how many successes pay for one turn while the store throttles requests
	// After more than surelyBack turns without a throttle, the store has recovered. Successes in a row would not show
	// that, because the requests at a full store may end together.
	surelyBack = 8
	// A freed place stays empty for a round trip, until a waiting read arrives. If a request takes less than
	// shortRequest round trips, places are therefore empty for much of the time, and other clients find room.
	shortRequest = 10
)

// Queue holds the reads that one store has throttled, and that have had their retries. Each waits for a turn, which
// allows one attempt. The callers of all methods but AwaitTurn hold Mutex.
type Queue struct {
	Mutex *sync.Mutex
	// IsQuiet reports whether no success is likely to pay for a turn. One read then gets an unpaid turn after a pause,
	// which doubles from FirstPause up to LongestPause until the store serves a request.
	IsQuiet, IsDown          func() bool
	FirstPause, LongestPause time.Duration

	waiting []*waiter // the longest wait first
	pause   time.Duration
	timer   *time.Timer // gives an unpaid turn; nil unless it is running

	lastThrottle time.Time
	roundTrip    time.Duration // how long the last throttle took
	paid         int           // what successes have paid towards the next turn, which costs turnPrice
	given        int           // counts the turns
	unthrottled  int           // counts the turns since the last throttle
}

type waiter struct {
	since     time.Time
	throttles int
	turn      chan bool // gets false if the store is down
}

// AwaitTurn waits until a read that the store has throttled may try again. since is when its throttles began, so it
// keeps its place if it is throttled again. AwaitTurn returns false if ctx ends, or if the store is down. It also
// returns false if isWanted does when the turn has come, and the next read then gets that turn.
func (q *Queue) AwaitTurn(ctx context.Context, since time.Time, throttles int, isWanted func() bool) bool {
	w := &waiter{since: since, throttles: throttles, turn: make(chan bool, 1)}
	q.Mutex.Lock()
	at, _ := slices.BinarySearchFunc(q.waiting, since.Add(1), func(w *waiter, after time.Time) int {
		return w.since.Compare(after)
	})
	q.waiting = slices.Insert(q.waiting, at, w)
	q.Tend()
	q.Mutex.Unlock()
	select {
	case mayTry := <-w.turn:
		if !mayTry || isWanted() {
			return mayTry
		}
	case <-ctx.Done():
	}
	q.Mutex.Lock()
	defer q.Mutex.Unlock()
	if i := slices.Index(q.waiting, w); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	} else {
		q.next()
	}
	return false
}

// Tend ends all waits if the store is down, and otherwise plans an unpaid turn.
func (q *Queue) Tend() {
	for len(q.waiting) > 0 && q.IsDown() {
		q.waiting[0].turn <- false
		q.waiting = q.waiting[1:]
	}
	if len(q.waiting) == 0 || q.timer != nil {
		return
	}
	q.pause = min(max(q.FirstPause, 2*q.pause), q.LongestPause)
	q.timer = time.AfterFunc(q.pause, func() {
		q.Mutex.Lock()
		defer q.Mutex.Unlock()
		q.timer = nil
		if q.IsQuiet() && !q.IsDown() {
			q.next()
		}
		q.Tend()
	})
}

// Throttled records a request that the store has just throttled, after the given time.
func (q *Queue) Throttled(now time.Time, took time.Duration) {
	q.lastThrottle, q.roundTrip, q.unthrottled = now, took, 0
}

// Pay gives the turns for the success of a request. A waiting read takes the very place at the store that the success
// has freed, where other clients' retries and uploads would have found room. So a success pays for a whole turn only if
// nothing was throttled while it ran, or if it was short. Once the store has recovered, a success pays for several
// turns, so that more reads run. Long requests end less often, so each pays for one turn more than a short one.
func (q *Queue) Pay(began time.Time, took time.Duration) {
	q.pause = 0
	hasRecovered, isShort := q.unthrottled > surelyBack, took < shortRequest*q.roundTrip
	switch {
	case hasRecovered && isShort:
		q.paid += 2 * turnPrice
	case hasRecovered:
		q.paid += 3 * turnPrice
	case isShort, q.lastThrottle.Before(began):
		q.paid += turnPrice
	default:
		q.paid++
	}
	for ; q.paid >= turnPrice; q.paid -= turnPrice {
		q.next()
	}
}

// next gives a turn to a waiting read, if there is one. Of three turns, one goes to the longest wait and two to
// the fewest throttles, so that a read that was throttled by chance does not wait behind those of a throttled folder.
func (q *Queue) next() {
	if len(q.waiting) == 0 {
		return
	}
	at := 0
	q.given++
	q.unthrottled++
	if q.given%3 != 1 {
		fewest := slices.MinFunc(q.waiting, func(a, b *waiter) int { return a.throttles - b.throttles })
		at = slices.Index(q.waiting, fewest)
	}
	q.waiting[at].turn <- true
	q.waiting = slices.Delete(q.waiting, at, at+1)
}

// Throttle is the error of a read that S3 has throttled with 503 or 429. Only a request with an object.Wait gets one.
type Throttle interface {
	error
	// AwaitTurn waits for at least notBefore, and until the read may be sent again. It returns false if the wait ends
	// without a turn.
	AwaitTurn(ctx context.Context, notBefore time.Duration) bool
	// FailOver ends the Wait if the read can go to another replica, and reports whether it can. The next attempt then
	// does so.
	FailOver() bool
}
