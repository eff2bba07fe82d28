package origin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestBrokenObjectsLeaveTheOthersReadable(t *testing.T) {
	for _, broken := range []s3test.Stub{{Status: 500}, {Status: 502}, {Status: 503}, {Drop: true}} {
		runInBubble(t, fmt.Sprint(broken.Status), func(t *testing.T) {
			c := openProtected(t, 1, Protection{}, nil)
			c.s3[0].Choose(forBadKeys(broken))
			readBroken := func(count int) {
				for i := range count {
					if err := c.readOther(t.Context(), fmt.Sprint(i, "/bad"), object.Attempt{}); err == nil || errors.Is(err, errOpen) {
						t.Fatalf("object %d: got %v, want S3's error", i, err)
					}
				}
			}
			readBroken(12)
			c.mustRead()
			c.s3[0].Choose(func(s3test.Request) s3test.Stub { return broken })
			time.Sleep(2 * time.Second) // refusals count only when S3 has served nothing for so long
			synctest.Wait()
			readBroken(5)
			if c.Healthy() {
				t.Error("the breaker is closed after five failures and a failed probe, want it open")
			}
		})
	}
}

// forBadKeys returns a choice that gives the stub to each key that ends in /bad, and serves all other keys.
func forBadKeys(broken s3test.Stub) func(s3test.Request) s3test.Stub {
	return func(r s3test.Request) s3test.Stub {
		if strings.HasSuffix(r.Key, "/bad") {
			return broken
		}
		return s3test.Stub{}
	}
}

// S3 works, but a client reads one broken object after the other.
func TestBrokenObjectsOpenTheBreakerLateAndBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openProtected(t, 1, Protection{probeEvery: probeEvery}, func(o *Options) { o.Now = time.Now })
		c.s3[0].Choose(forBadKeys(s3test.Stub{Status: 500}))
		failures := 0
		for ; c.Healthy() && failures < 200; failures++ {
			failed(t, c.readOther(t.Context(), fmt.Sprint(failures, "/bad"), object.Attempt{}))
		}
		if failures != 105 {
			t.Errorf("the breaker stayed closed for %d failures in a row, want 105", failures)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if !c.Healthy() {
			t.Error("the breaker is not closed 2 s after the last failure, want it closed")
		}
		c.mustRead()
	})
}

// A client reads a new broken object every 20 ms. The breaker opens, and stays in doubt, so that the alert fires.
func TestAReaderOfBrokenObjectsLocksOthersOutForASecond(t *testing.T) {
	for name, broken := range map[string]s3test.Stub{"500": {Status: 500}, "502": {Status: 502}, "dropped": {Drop: true}} {
		runInBubble(t, name, func(t *testing.T) {
			c := openProtected(t, 1, Protection{probeEvery: probeEvery}, func(o *Options) { o.Now = time.Now })
			c.s3[0].Choose(forBadKeys(broken))
			next := 0
			readBroken := func() {
				next++
				failed(t, c.readOther(t.Context(), fmt.Sprint(next, "/bad"), object.Attempt{}))
				time.Sleep(20 * time.Millisecond)
			}
			for c.Healthy() && next < 200 {
				readBroken()
			}
			for i := range 500 {
				readBroken()
				if c.Healthy() {
					t.Fatalf("the breaker is closed after %d more failures and no success, want it open or half open", i+1)
				}
			}
			for range 20 {
				c.mustRead()
				for range 105 + 55 { // enough to open the breaker again, and then just over a second
					readBroken()
				}
			}
		})
	}
}

// Broken objects fail slowly, so their readers always have more requests under way than a breaker has trials.
func TestManyReadersOfBrokenObjectsLeaveRoomForOthers(t *testing.T) {
	for _, readers := range []int{4, 16} {
		runInBubble(t, fmt.Sprint(readers), func(t *testing.T) {
			c := openProtected(t, 1, Protection{probeEvery: probeEvery}, func(o *Options) { o.Now = time.Now })
			c.s3[0].Choose(func(r s3test.Request) s3test.Stub {
				stub := forBadKeys(s3test.Stub{Status: 500})(r)
				if stub.Status != 0 {
					time.Sleep(300 * time.Millisecond)
				}
				return stub
			})
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			for reader := range readers {
				running.Go(func() {
					time.Sleep(time.Duration(reader) * time.Microsecond) // no two fail at the same instant
					for i := 0; ctx.Err() == nil; i++ {
						_ = c.readOther(ctx, fmt.Sprint(reader, "-", i, "/bad"), object.Attempt{})
						time.Sleep(time.Millisecond)
					}
				})
			}
			testkit.Until(t, "the breaker opens", func() bool { return !c.Healthy() })
			time.Sleep(probeEvery * 3 / 2)
			for range 20 {
				c.mustRead()
				time.Sleep(500 * time.Millisecond)
			}
		})
	}
}

func TestAHalfOpenBreakerRemembersFewKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openProtected(t, 1, Protection{probeEvery: probeEvery}, func(o *Options) { o.Now = time.Now })
		c.s3[0].Choose(forBadKeys(s3test.Stub{Status: 500}))
		for i := range 4 * maxFailedKeys {
			failed(t, c.readOther(t.Context(), fmt.Sprint(i, "/bad"), object.Attempt{}))
			time.Sleep(probeEvery / 2)
			if n, _ := c.replicas[0].breaker.progress(); n > maxFailedKeys {
				t.Fatalf("got %d keys after %d failures, want at most %d", n, i+1, maxFailedKeys)
			}
		}
	})
}
