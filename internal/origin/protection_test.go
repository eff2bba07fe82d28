package origin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestWhatOpensTheBreaker(t *testing.T) {
	end := func(how s3test.How) s3test.Stub { return s3test.Stub{End: &s3test.End{After: 1000, How: how}} }
	for name, c := range map[string]struct {
		stub  s3test.Stub
		opens bool
	}{
		"500":       {s3test.Stub{Status: 500}, true},
		"503":       {s3test.Stub{Status: 503, Code: "SlowDown"}, true},
		"501":       {s3test.Stub{Status: 501, Code: "NotImplemented"}, false},
		"no answer": {s3test.Stub{Drop: true}, true},
		"cut":       {end(s3test.Cut), true},
		"reset":     {end(s3test.Reset), true},
		"stalled":   {end(s3test.Stall), true},
		"404":       {s3test.Stub{Status: 404, Code: "NoSuchKey"}, false},
		"403":       {s3test.Stub{Status: 403, Code: "AccessDenied"}, false},
		"redirect":  {s3test.Stub{Status: 307}, false},
		"no length": {s3test.Stub{NoLength: true}, false},
		"right":     {s3test.Stub{}, false},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 3}},
				func(o *Options) { o.Timeout = 100 * time.Millisecond })
			o.s3[0].Everything(&c.stub)
			for _, key := range []string{"a/1", "b/2", "c/3"} {
				_ = o.readOther(testkit.Context(t), key, object.Attempt{})
			}
			before := o.s3[0].Count("", "", "")
			_, err := o.read(testkit.Context(t), object.Attempt{})
			if opened := errors.Is(err, errOpen); opened != c.opens {
				t.Errorf("open: %t, want %t: %v", opened, c.opens, err)
			}
			if after := o.s3[0].Count("", "", ""); c.opens && after != before {
				t.Errorf("%d requests were sent through an open breaker", after-before)
			}
		})
	}
}

// One object that S3 cannot read, and one that it throttles, are requested repeatedly. Reads of
// other objects must go on.
func TestOneBadKeyDoesNotOpenTheBreaker(t *testing.T) {
	for name, stub := range map[string]s3test.Stub{
		"500":       {Status: 500, Code: "InternalError"},
		"slow down": {Status: 503, Code: "SlowDown"},
		"no answer": {Drop: true},
		"cut":       {End: &s3test.End{After: 1000}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{probeEvery: time.Millisecond}, nil)
			for range 20 {
				o.s3[0].Script("b", "bad", stub, stub) // net/http may repeat one
				if err := o.readOther(testkit.Context(t), "bad", object.Attempt{}); err == nil || errors.Is(err, errOpen) {
					t.Fatalf("the failing object: %v", err)
				}
			}
			o.mustRead()
			if !o.Healthy() {
				t.Error("S3 counts as failed")
			}
		})
	}
}

// If only one object of a bucket is read, probes detect that S3 is down, and that it has recovered.
func TestProbesOpenAndCloseTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{probeEvery: time.Millisecond}, nil)
		o.s3[0].Everything(&s3test.Stub{Status: 500})
		_, err := o.read(testkit.Context(t), object.Attempt{})
		failed(t, err)
		testkit.Until(t, "the breaker opens", func() bool { return !o.Healthy() })
		_, err = o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 2)
		o.expectRequests(1)
		o.s3[0].Everything(nil)
		testkit.Until(t, "the breaker closes without reads", o.Healthy)
		o.expectRequests(1)
		o.mustRead()
	})
}

// Requests for the failed key use no trials, since they do not show whether S3 has recovered.
func TestFailedKeysUseNoTrials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 2, HalfOpenRequests: 1}}, nil)
		o.fail("bad/1", "bad/2")
		o.clock.pass(time.Minute)
		o.fail("bad/1", "bad/2", "bad/1") // one after the other; none opens the breaker again
		o.mustRead()
		o.fail("bad/1")
		o.mustRead()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 0`)
	})
}

// Every client can request an object's tags. An S3 without support for them returns an error or the
// object. Neither may block reads of other clients. An error after a 200 counts as an error.
func TestUnsupportedQueriesKeepTheBreakerClosed(t *testing.T) {
	for name, c := range map[string]struct {
		stub  s3test.Stub
		opens bool
	}{
		"not implemented":       {s3test.Stub{Status: 501, Code: "NotImplemented"}, false},
		"the object, not UTF-8": {s3test.Stub{Text: "\xff\x00"}, false},
		"the object, a text":    {s3test.Stub{Text: "hello"}, false},
		"the object, a page":    {s3test.Stub{Text: "<html></html>"}, false},
		"an error behind a 200": {s3test.Stub{Text: "<Error><Code>InternalError</Code></Error>"}, true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
			o.replicas[0].pardons.Store(maxPardons) // a probe gets the 200 without its error
			o.s3[0].Everything(&c.stub)
			for i, operation := range []object.Operation{object.GetObjectTagging, object.GetObjectAttributes} {
				key := object.Key{Bucket: "route", Name: strconv.Itoa(i)}
				_, err := o.Query(testkit.Context(t),
					object.Query{Operation: operation, Key: key, Attributes: object.Attributes{Names: "ETag"}}, object.Attempt{})
				var refused *object.OriginError
				if err == nil || errors.As(err, &refused) != (c.opens || c.stub.Status != 0) {
					t.Errorf("%d: %v", operation, err)
				}
			}
			o.s3[0].Everything(nil)
			if _, err := o.read(testkit.Context(t), object.Attempt{}); errors.Is(err, errOpen) != c.opens {
				t.Errorf("a read afterwards: %v", err)
			}
		})
	}
}

func TestACallerThatLeavesDoesNotOpenTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
		gate := o.s3[0].Hold("b", "k", 1000)
		for range 3 {
			ctx, leave := context.WithCancel(testkit.Context(t))
			got, err := o.Get(ctx, object.Fetch{Key: o.key}, object.Attempt{})
			if err != nil {
				t.Fatal(err)
			}
			<-gate.Reached()
			leave()
			if _, err := io.Copy(io.Discard, got.Body); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
			got.Body.Close()
		}
		gate.Open()
		o.mustRead()
		o.expectRequests(4)
	})
}

// The breaker closed, open, after a failed trial, and after successful ones.
func TestTheBreakerOpensAndCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{}, nil)
		o.fail("1", "2", "3", "4")
		o.mustRead() // four failures in a row are below the threshold
		o.fail("1", "2", "3", "4", "5")
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 2`,
			`rookery_origin_breaker_failures{bucket="route",replica="primary"} 5`)
		_, err := o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 2) // by then probes may have found it healthy
		o.clock.pass(58500 * time.Millisecond)
		_, err = o.Head(testkit.Context(t), o.key, object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 2)
		o.expectRequests(1)
		o.clock.pass(1500 * time.Millisecond)
		o.fail("6") // a trial
		_, err = o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 2)
		o.clock.pass(time.Minute)
		o.mustRead()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 1`,
			`rookery_origin_breaker_successes{bucket="route",replica="primary"} 1`)
		o.mustRead()
		o.expectRequests(3)
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 0`,
			`rookery_origin_breaker_opened_total{bucket="route",replica="primary"} 2`,
			`rookery_origin_breaker_refused_total{bucket="route",replica="primary"} 3`)
	})
}

func TestTrialsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 1, HalfOpenRequests: 2}}, nil)
		o.fail("bad")
		o.clock.pass(time.Minute)
		gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		ctx, leave := context.WithCancel(testkit.Context(t))
		var trials sync.WaitGroup
		for range 2 {
			trials.Go(func() { _, _ = o.read(ctx, object.Attempt{}) })
			<-gate.Reached()
		}
		_, err := o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 1)
		leave() // both trials end without a result, and others take their slots
		trials.Wait()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 1`)
		gate.Open()
		o.mustRead()
		o.mustRead()
		o.expectRequests(4)
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 0`)
	})
}

// A trial succeeds once enough of its body has arrived, however long its reader takes for the rest.
func TestLongBodiesEndTheirTrialEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 1, SuccessThreshold: 1, HalfOpenRequests: 1}}, nil)
		o.fail("bad")
		o.clock.pass(time.Minute)
		long, err := o.Get(testkit.Context(t), object.Fetch{Key: o.key}, object.Attempt{})
		if err != nil {
			t.Fatal(err)
		}
		defer long.Body.Close()
		if _, err := io.CopyN(io.Discard, long.Body, trialBytes-1); err != nil {
			t.Fatal(err)
		}
		_, err = o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 1)
		if _, err := io.CopyN(io.Discard, long.Body, 1); err != nil {
			t.Fatal(err)
		}
		o.mustRead()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 0`)
	})
}

// Answers to requests from before the breaker opened are ignored.
func TestAnswersFromBeforeTheBreakerOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 1, SuccessThreshold: 1}}, nil)
		var old []io.Closer
		for range 2 {
			got, err := o.Get(testkit.Context(t), object.Fetch{Key: o.key}, object.Attempt{})
			if err != nil {
				t.Fatal(err)
			}
			old = append(old, got.Body)
		}
		o.fail("bad")
		old[0].Close() // while the breaker is open no success counts
		o.clock.pass(time.Minute)
		trial, err := o.Get(testkit.Context(t), object.Fetch{Key: o.key}, object.Attempt{})
		if err != nil {
			t.Fatal(err)
		}
		old[1].Close()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 1`)
		trial.Body.Close()
		o.shows(`rookery_origin_breaker_state{bucket="route",replica="primary"} 0`)
	})
}

func TestABodyHoldsItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{MaxRequests: 2}, nil)
		var bodies []io.Closer
		for range 2 {
			got, err := o.Get(testkit.Context(t), object.Fetch{Key: o.key}, object.Attempt{})
			if err != nil {
				t.Fatal(err)
			}
			bodies = append(bodies, got.Body)
		}
		third := make(chan error)
		go func() {
			_, err := o.read(testkit.Context(t), object.Attempt{})
			third <- err
		}()
		limit := o.replicas[0].slots
		testkit.Until(t, "a request waits", func() bool { _, _, waiting := limit.load(); return waiting > 0 })
		o.expectRequests(2)
		ctx, leave := context.WithCancel(testkit.Context(t))
		leave()
		if _, err := o.Head(ctx, o.key, object.Attempt{}); !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled request in the queue got %v", err)
		}
		bodies[0].Close()
		bodies[0].Close() // a second Close releases nothing
		if err := <-third; err != nil {
			t.Error(err)
		}
		bodies[1].Close()
		if slots, used, waiting := limit.load(); slots != 2 || used != 0 || waiting != 0 {
			t.Errorf("%d of %d slots are used and %d wait", used, slots, waiting)
		}
		o.expectRequests(3)
		o.shows(`rookery_origin_limit_waits_total{bucket="route",replica="primary",outcome="sent"} 1`)
	})
}

// TestUploadsDoNotDelayReads reads while an upload uses its only slot.
func TestUploadsDoNotDelayReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{MaxRequests: 1}, nil)
		sending, uploaded := make(chan struct{}), make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		from, to := io.Pipe()
		go func() {
			_, err := o.Write(ctx, &object.Write{Key: object.Key{Name: "new"}, Method: "PUT", Body: from, Length: 2, Hash: "UNSIGNED-PAYLOAD"})
			uploaded <- err
		}()
		go func() {
			_, _ = to.Write([]byte{1}) // returns when it is on its way to S3
			close(sending)
		}()
		<-sending
		o.mustRead()
		cancel()
		_ = to.Close()
		if err := <-uploaded; err == nil {
			t.Error("an incomplete upload succeeded")
		}
	})
}

// hang lets the requests for two keys time out while another replica is healthy.
func hang(t *testing.T, b *breaker) {
	t.Helper()
	for _, name := range []string{"k", "other"} {
		p, err := b.admit(name)
		if err != nil {
			t.Fatal(err)
		}
		b.settle(t.Context(), p, &object.OriginError{Status: http.StatusGatewayTimeout}, true)
	}
}

// Refused credentials do not open the breaker, since S3 is healthy. A replica with other
// credentials may be used. Without reads, a probe detects when the credentials are accepted again.
func TestRefusedCredentialsAndTheProtectionOfS3(t *testing.T) {
	first, second := s3test.StartPicky(t, 403, "InvalidAccessKeyId"), s3test.StartPicky(t, 403, "InvalidAccessKeyId")
	first.Accept("none")
	second.Accept("AKID")
	options := Options{
		Name: "route", Bucket: "b", Endpoint: first.URL, PathStyle: true,
		AccessKey: "AKID", SecretKey: "SECRET", Log: slog.New(slog.DiscardHandler),
	}
	replica := options
	replica.Endpoint, replica.Replica = second.URL, "far"
	o, err := Open(t.Context(), Protection{probeEvery: time.Millisecond}, options, replica)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	for i := range 10 {
		info, err := o.Head(testkit.Context(t), object.Key{Name: fmt.Sprint(i)}, object.Attempt{})
		if err != nil || !info.Replica {
			t.Fatalf("%+v, %v", info, err)
		}
	}
	if !o.Healthy() || o.Refused() != "InvalidAccessKeyId (primary)" || o.replicas[0].breaker.current() != closed {
		t.Errorf("healthy: %t, refused: %q", o.Healthy(), o.Refused())
	}
	first.Accept("AKID")
	testkit.Until(t, "a probe detects that the credentials are accepted again", func() bool { return o.Refused() == "" })
}

// If a replica answers probes but hangs in reads, more probes must succeed each time. Otherwise its
// readers would wait for it every few seconds.
func TestWrongProbesRequireMoreSuccesses(t *testing.T) {
	clock := &clock{at: time.Now()}
	b := newBreaker(Breaker{}, clock.now, newBreakerCounters(testLabels()))
	relapse := func(after time.Duration) (probes int) {
		clock.pass(after)
		hang(t, b)
		for b.current() != closed {
			clock.pass(probeEvery)
			b.probed(good, true)
			probes++
		}
		return probes
	}
	for i, want := range []int{2, 3, 5, 9, 17, 33, 65, 65} {
		if got := relapse(time.Second); got != want {
			t.Errorf("after hang %d it takes %d probes, want %d", i+1, got, want)
		}
	}
	if got := relapse(time.Hour); got != 2 {
		t.Errorf("after an hour without trouble it takes %d probes, want 2", got)
	}
}

// If it is the only replica left, one probe is enough. Otherwise readers would get errors from a
// replica that has recovered.
func TestOneProbeIsEnoughForTheLastReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openProtected(t, 2, Protection{}, nil)
		first := c.replicas[0].breaker
		for range maxRelapses + 1 {
			c.clock.pass(time.Second)
			for first.current() != closed {
				first.probed(good, true)
			}
			hang(t, first)
		}
		c.s3[1].Everything(&s3test.Stub{Status: http.StatusInternalServerError})
		testkit.Until(t, "the origin's own probe succeeds", func() bool { _, err := c.read(t.Context(), object.Attempt{}); return err == nil })
	})
}
