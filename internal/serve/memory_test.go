package serve

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/testkit"
)

const megabyte = 1 << 20

// budgeted is a Core with 3 MiB for requests, and a clock that only the test advances.
type budgeted struct {
	core   *Core
	passed atomic.Int64
}

func newBudgeted() *budgeted {
	b := new(budgeted)
	now := func() time.Time { return time.Unix(0, b.passed.Load()) }
	b.core = New(Options{MemoryBytes: 3 * megabyte, Metrics: metrics.NewSet(), Now: now})
	return b
}

func (b *budgeted) request() *Limits {
	return &Limits{facts: &facts{core: b.core, request: new(Request)}}
}

func (b *budgeted) holder(t *testing.T, bytes int64) *Limits {
	t.Helper()
	l := b.request()
	testkit.Must(t, l.Hold(t.Context(), bytes))
	return l
}

// waiter returns a request that waits for memory, and the channel for its result.
func (b *budgeted) waiter(t *testing.T, bytes int64) (*Limits, <-chan error) {
	t.Helper()
	l, result, before := b.request(), make(chan error, 1), b.core.slow.Len()
	go func() { result <- l.Hold(t.Context(), bytes) }()
	testkit.Until(t, "the request waits", func() bool { return b.core.slow.Len() > before })
	return l, result
}

func (b *budgeted) stall(l *Limits) *SlowReader {
	r := &SlowReader{limits: l, end: func() {}}
	b.core.slow.Enter(r)
	return r
}

func TestNewestWaiterGetsMemoryFirst(t *testing.T) {
	b := newBudgeted()
	first := b.holder(t, 2*megabyte)
	older, olderResult := b.waiter(t, 2*megabyte)
	newer, newerResult := b.waiter(t, 2*megabyte)
	first.releaseMemory()
	testkit.Must(t, <-newerResult)
	if got := older.held.Load(); got != 0 {
		t.Errorf("the older request holds %d bytes, want 0", got)
	}
	newer.releaseMemory()
	testkit.Must(t, <-olderResult)
}

func TestLargeRequestsLeaveRoomForSmallAndGrowingOnes(t *testing.T) {
	b := newBudgeted()
	growing := b.holder(t, megabyte)
	if b.request().HoldIfPlenty(megabyte / 2) {
		t.Error("got memory for a request that can do without, want none beyond a third")
	}
	b.holder(t, megabyte)
	b.waiter(t, megabyte/2)
	b.holder(t, smallBytes)
	testkit.Must(t, growing.Hold(t.Context(), megabyte+megabyte/2))
}

func TestRequestLargerThanTheBudgetIsServedAlone(t *testing.T) {
	b := newBudgeted()
	huge := b.holder(t, 100*megabyte)
	testkit.Must(t, huge.holdResponse(100*megabyte))
}

func TestOnlyStalledHoldersLoseTheirMemory(t *testing.T) {
	b := newBudgeted()
	withoutMemory, oldest := b.stall(b.request()), b.stall(b.holder(t, megabyte))
	b.passed.Add(int64(time.Second))
	recent := b.stall(b.holder(t, megabyte))
	_, result := b.waiter(t, megabyte)
	b.passed.Add(int64(minSlowWait - time.Second))
	testkit.Must(t, <-result)
	if got := [...]bool{withoutMemory.WasEnded(), oldest.WasEnded(), recent.WasEnded()}; got != [...]bool{false, true, false} {
		t.Errorf("ended: got %v, want only the oldest holder", got)
	}
}

func TestWaiterForMemoryMakesRoomForRequests(t *testing.T) {
	b := newBudgeted()
	b.holder(t, 2*megabyte)
	_, result := b.waiter(t, megabyte)
	b.passed.Add(int64(minSlowWait))
	b.core.slow.EndSlowest()
	if err := <-result; !errors.Is(err, errNoRoom) {
		t.Errorf("got %v, want %v", err, errNoRoom)
	}
}

func TestSenderThatIsBehindCountsAsStalled(t *testing.T) {
	b := newBudgeted()
	b.core.slow.EnterBehind(&SlowReader{end: func() {}}, minSlowWait)
	if !b.core.slow.EndSlowest() {
		t.Error("got no request to end, want the sender")
	}
}

func TestResultOfAWriteIsNeverRefused(t *testing.T) {
	b := newBudgeted()
	b.holder(t, 2*megabyte)
	read, write := b.request(), b.request()
	write.isUpload = true
	if got := read.holdResponse(2 * megabyte); !errors.Is(got, errNoRoom) {
		t.Errorf("a read: got %v, want %v", got, errNoRoom)
	}
	if got := write.holdResponse(2 * megabyte); got != nil || write.held.Load() != 2*megabyte {
		t.Errorf("a write: got %v and %d bytes, want all its bytes counted", got, write.held.Load())
	}
}

func TestBodyHoldsMemoryAsItArrives(t *testing.T) {
	for _, c := range []struct{ announced, sent, want int64 }{
		{uncountedBytes, uncountedBytes, 0},
		{100 << 10, 100, 0},
		{100 << 10, 9 << 10, 32 << 10},
		{100 << 10, 100 << 10, 100 << 10},
		{-1, 100 << 10, 128 << 10},
	} {
		l := newBudgeted().request()
		l.request.Body, l.request.BodyBytes = strings.NewReader(strings.Repeat("x", int(c.sent))), c.announced
		l.countBody(context.Background())
		if text, err := io.ReadAll(l.request.Body); err != nil || int64(len(text)) != c.sent || l.held.Load() != c.want {
			t.Errorf("%+v: got %d bytes and %v, and %d are held", c, len(text), err, l.held.Load())
		}
	}
}

func TestASlowWaitLeavesItsMemoryToOthers(t *testing.T) {
	for took, want := range map[time.Duration]int64{briefHold / 2: 2 * megabyte, 2 * briefHold: 0} {
		synctest.Test(t, func(t *testing.T) {
			var meanwhile int64
			l := newBudgeted().request()
			err := l.HoldAround(t.Context(), 2*megabyte, func() error {
				time.Sleep(took)
				meanwhile = l.held.Load()
				return nil
			})
			if after := l.held.Load(); err != nil || meanwhile != want || after != 2*megabyte {
				t.Errorf("a wait of %v held %d bytes, and %d afterwards (error %v), want %d and 2 MiB", took, meanwhile, after, err, want)
			}
		})
	}
}
