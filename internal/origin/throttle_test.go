package origin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/retry"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

var slowDown = s3test.Stub{Status: 503, Code: "SlowDown"}

// refuseBelow makes the first replica refuse the keys with a prefix.
func (c *testOrigin) refuseBelow(prefix string) {
	c.s3[0].Choose(func(r s3test.Request) s3test.Stub {
		if strings.HasPrefix(r.Key, prefix) {
			return slowDown
		}
		return s3test.Stub{}
	})
}

// clients says whether a read still has clients.
type clients bool

func (c clients) HasClients() bool { return bool(c) }

// beginGet records a GET in the first replica's traffic, without sending it.
func (c *testOrigin) beginGet() *congestion.Ticket {
	ticket := new(congestion.Ticket)
	c.replicas[0].traffic.Begin(ticket, congestion.Get)
	return ticket
}

func asThrottle(t *testing.T, err error) retry.Throttle {
	t.Helper()
	refused, ok := errors.AsType[retry.Throttle](err)
	if !ok {
		t.Fatalf("got %v, want a refusal", err)
	}
	return refused
}

func TestRefusalsOpenNoBreakerWhileOthersAreServed(t *testing.T) {
	for _, othersEvery := range []time.Duration{100 * time.Millisecond, 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 8, probeEvery: time.Second}, func(o *Options) { o.Now = time.Now })
			o.refuseBelow("logs/")
			for i := range 600 {
				if time.Sleep(50 * time.Millisecond); i%int(othersEvery/(50*time.Millisecond)) == 0 {
					o.mustRead()
				}
				failed(t, o.readOther(t.Context(), fmt.Sprint("logs/", i, "/k"), object.Attempt{}))
			}
			if opened := o.replicas[0].breaker.count.opened.Get(); opened > 0 {
				t.Errorf("with a success every %v, the breaker has opened %d times", othersEvery, opened)
			}
		})
	}
}

func TestOnlyALastingOutageOpensTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{MaxRequests: 8, probeEvery: time.Second}, func(o *Options) { o.Now = time.Now })
		o.mustRead()
		o.refuseBelow("")
		began := time.Now()
		for i := 0; o.Healthy() && i < 1000; i++ {
			time.Sleep(10 * time.Millisecond)
			failed(t, o.readOther(t.Context(), fmt.Sprint(i, "/k"), object.Attempt{}))
		}
		if took := time.Since(began); took < 2*time.Second || took > 3*time.Second {
			t.Errorf("the breaker has opened after %v, want 2 to 3 s", took)
		}
	})
}

func TestTheWaitOfARefusedReadEnds(t *testing.T) {
	for name, c := range map[string]struct {
		kind        object.RequestKind
		hasLeft     bool
		opensAfter  time.Duration
		want        time.Duration
		wantsATurn  bool
		succeedsNow bool
	}{
		"after 10 s":                 {want: 10 * time.Second},
		"with a success":             {succeedsNow: true, want: time.Second / 2, wantsATurn: true},
		"when the breaker opens":     {opensAfter: 3 * time.Second, want: 3 * time.Second},
		"when its clients have left": {hasLeft: true},
		"at once for optional work":  {kind: background},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 8}, nil)
			o.mustRead()
			o.s3[0].Script("b", "k", slowDown)
			gate := o.s3[0].Hold("b", "held", s3test.BeforeHeaders)
			var others sync.WaitGroup
			defer others.Wait()
			defer gate.Open()
			others.Go(func() { _ = o.readOther(t.Context(), "held", object.Attempt{}) })
			<-gate.Reached()
			wait := &object.Wait{Clients: clients(!c.hasLeft)}
			_, err := o.read(t.Context(), object.Attempt{Priority: object.NewPriority(c.kind), Wait: wait})
			others.Go(func() {
				if c.succeedsNow && pause.For(t.Context(), time.Second/2) == nil {
					_ = o.readOther(t.Context(), "other", object.Attempt{})
				} else if c.opensAfter > 0 && pause.For(t.Context(), c.opensAfter) == nil {
					hang(t, o.replicas[0].breaker)
				}
			})
			began := time.Now()
			got := asThrottle(t, err).AwaitTurn(t.Context(), 0)
			for got && !c.succeedsNow { // unpaid turns do not prolong the wait
				got = asThrottle(t, err).AwaitTurn(t.Context(), 0)
			}
			if got != c.wantsATurn || time.Since(began).Round(100*time.Millisecond) != c.want {
				t.Errorf("got %t after %v, want %t after %v", got, time.Since(began), c.wantsATurn, c.want)
			}
		})
	}
}

// Each read leaves after a second, as an impatient client does, and the next one asks for the same key.
func TestReadsOfOneKeyShareTheirWait(t *testing.T) {
	for name, c := range map[string]struct {
		between func(o *testOrigin)
		want    int // reads that have waited
	}{
		"refused throughout": {func(*testOrigin) {}, 10},
		"with long gaps":     {func(*testOrigin) { time.Sleep(throttleGap) }, 15},
		"served in between":  {func(o *testOrigin) { o.refuseBelow("none"); o.mustRead(); o.refuseBelow("k") }, 15},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 8}, nil)
			o.refuseBelow("k")
			defer o.beginGet().End(congestion.Unknown) // the store is not down
			waited := 0
			for range 15 {
				_, err := o.read(t.Context(), object.Attempt{Wait: new(object.Wait)})
				patience, leave := context.WithTimeout(t.Context(), time.Second)
				began := time.Now()
				for hasTurn := true; hasTurn; {
					hasTurn = asThrottle(t, err).AwaitTurn(patience, 0)
				}
				if time.Since(began) > time.Second/2 {
					waited++
				}
				leave()
				o.beginGet().End(congestion.Accepted)
				c.between(o)
			}
			if waited != c.want {
				t.Errorf("%d reads have waited, want %d", waited, c.want)
			}
		})
	}
}

func TestOnlyRefusalsOfChangingKeysKeepOptionalWorkBack(t *testing.T) {
	for keys, wantsRoom := range map[int]bool{1: true, 3: true, 1000: false} {
		synctest.Test(t, func(t *testing.T) {
			var log testkit.Log
			o := openProtected(t, 1, Protection{MaxRequests: 8}, func(o *Options) { o.Now = time.Now })
			o.replicas[0].throttles.log = slog.New(slog.NewTextHandler(&log, nil))
			o.refuseBelow("hot")
			for i := range 300 {
				time.Sleep(time.Second / 2)
				o.mustRead()
				failed(t, o.readOther(t.Context(), fmt.Sprint("hot", i%keys), object.Attempt{}))
			}
			if isWarned := log.String() != ""; o.HasRoom() != wantsRoom || isWarned == wantsRoom {
				t.Errorf("%d keys: room for optional work: %t, want %t; the log has %q", keys, o.HasRoom(), wantsRoom, log.String())
			}
		})
	}
}

func TestAnotherReplicaSaysWhatIsCurrentOnlyAfterTheWait(t *testing.T) {
	head := func(ctx context.Context, o *testOrigin, a object.Attempt) (*object.Info, error) {
		return o.Head(ctx, o.key, a)
	}
	get := func(ctx context.Context, o *testOrigin, a object.Attempt) (*object.Info, error) {
		return o.read(ctx, a)
	}
	for name, c := range map[string]struct {
		read   func(context.Context, *testOrigin, object.Attempt) (*object.Info, error)
		isNear bool
	}{"a HEAD": {read: head}, "a GET": {read: get}, "a GET with a near replica": {read: get, isNear: true}} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 2, Protection{probeEvery: time.Hour}, func(o *Options) { o.Near = c.isNear && o.Replica != "" })
			o.refuseBelow("")
			a := object.Attempt{Wait: new(object.Wait)}
			_, err := c.read(t.Context(), o, a)
			if !asThrottle(t, err).FailOver() {
				t.Fatal("the read cannot fail over")
			}
			if info, err := c.read(t.Context(), o, a); err != nil || !info.Replica || o.s3[0].Count("", "b", "k") != 1 {
				t.Errorf("got %+v and %v after %v, want the replica's word without a second refusal", info, err, o.s3[0].Requests())
			}
		})
	}
}

func TestKnownBytesAndUnrepeatedRequestsFailOverAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{probeEvery: time.Hour}, nil)
		o.refuseBelow("")
		known := object.Fetch{Key: o.key, To: 10, IfMatch: s3test.ETag(o.object)}
		got, err := o.Get(t.Context(), known, object.Attempt{Wait: new(object.Wait)})
		testkit.Must(t, err)
		got.Body.Close()
		o.mustRead()
		o.expectRequests(2, 2)
	})
}

func TestOnlyLastingRefusalsAreLogged(t *testing.T) {
	for _, c := range []struct {
		every, lasts time.Duration
		want         int
	}{
		{time.Second, 110 * time.Second, 0}, {time.Second, 3 * time.Minute, 1}, {time.Second, 25 * time.Minute, 3}, {throttleGap, time.Hour, 0},
	} {
		var log testkit.Log
		r, began := throttles{log: slog.New(slog.NewTextHandler(&log, nil))}, time.Unix(1e9, 0)
		for at := time.Duration(0); at < c.lasts; at += c.every {
			r.add(began.Add(at))
		}
		if got := strings.Count(log.String(), "connection_pool_size"); got != c.want {
			t.Errorf("a refusal every %v for %v: got %d warnings, want %d", c.every, c.lasts, got, c.want)
		}
	}
}
