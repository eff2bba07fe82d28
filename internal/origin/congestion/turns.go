package congestion

import (
	"context"
	"slices"
	"time"
)

// While no read is running, no success can pay for an attempt. One read then tries unpaid after a pause, which doubles
// from firstPause up to longestPause until the store serves a request.
const firstPause, longestPause = 25 * time.Millisecond, 200 * time.Millisecond

// After surelyBack turns without a refusal the store has recovered, and each success pays for two.
const surelyBack = 8

// turns is the queue of the refused reads. Traffic.mu guards it.
type turns struct {
	waiting []*waiter // the longest wait first
	pause   time.Duration
	timer   *time.Timer // gives an unpaid turn; nil unless it is running

	writeRefusedAt time.Time
	wasLeft        bool // the last turn was left to writers
	given          int  // counts the turns
	unrefused      int  // counts those since the last refusal
}

type waiter struct {
	since    time.Time
	refusals int
	turn     chan bool // gets false if the store is down
}

// AwaitTurn waits until a read that the store has refused may try again. since is when its refusals began, so it
// keeps its place if it is refused again. AwaitTurn returns false if ctx ends, or if the store is down. It also returns
// false if isWanted does when the turn has come, and the next read then gets that turn.
func (t *Traffic) AwaitTurn(ctx context.Context, since time.Time, refusals int, isWanted func() bool) bool {
	w, q := &waiter{since: since, refusals: refusals, turn: make(chan bool, 1)}, &t.turns
	t.mu.Lock()
	at, _ := slices.BinarySearchFunc(q.waiting, since.Add(1), func(w *waiter, after time.Time) int {
		return w.since.Compare(after)
	})
	q.waiting = slices.Insert(q.waiting, at, w)
	t.tendTurns()
	t.mu.Unlock()
	select {
	case mayTry := <-w.turn:
		if !mayTry || isWanted() {
			return mayTry
		}
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(q.waiting, w); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	} else {
		q.next()
	}
	return false
}

// tendTurns ends all waits if the store is down, and otherwise plans an unpaid turn if no read is running. The caller
// holds mu.
func (t *Traffic) tendTurns() {
	q := &t.turns
	for len(q.waiting) > 0 && t.isDown() {
		q.waiting[0].turn <- false
		q.waiting = q.waiting[1:]
	}
	if len(q.waiting) == 0 || t.running.Len() > 0 || q.timer != nil {
		return
	}
	q.pause = min(max(firstPause, 2*q.pause), longestPause)
	q.timer = time.AfterFunc(q.pause, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		q.timer = nil
		if t.running.Len() == 0 && !t.isDown() {
			q.next()
		}
		t.tendTurns()
	})
}

// pay gives the turn for a success. The client of a refused write tries again by itself, and would find every free
// place at the store taken by a waiting read. So for a second after such a refusal, writers get every second turn.
func (q *turns) pay() {
	q.pause, q.wasLeft = 0, !q.wasLeft && time.Since(q.writeRefusedAt) < time.Second
	if !q.wasLeft {
		q.next()
	}
	if q.unrefused > surelyBack {
		q.next()
	}
}

// next gives a turn to a waiting read, if there is one. Of three turns, one goes to the longest wait and two to
// the fewest refusals, so that a read that was refused by chance does not wait behind those of a throttled folder.
func (q *turns) next() {
	if len(q.waiting) == 0 {
		return
	}
	at := 0
	q.given, q.unrefused = q.given+1, q.unrefused+1
	if q.given%3 != 1 {
		fewest := slices.MinFunc(q.waiting, func(a, b *waiter) int { return a.refusals - b.refusals })
		at = slices.Index(q.waiting, fewest)
	}
	q.waiting[at].turn <- true
	q.waiting = slices.Delete(q.waiting, at, at+1)
}
