package trees

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node/flight"
)

// steadyParent sends 100 bytes in each microsecond.
type steadyParent struct{}

func (steadyParent) Read(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * 10 * time.Nanosecond)
	return len(p), nil
}

func (p steadyParent) open(_ context.Context, from, to int64) (*object.Result, error) {
	return &object.Result{Offset: from, Length: to - from, Body: io.NopCloser(p)}, nil
}

func TestARelayDropsAFastReaderOnlyAfterALongPause(t *testing.T) {
	for pause, want := range map[time.Duration]error{1400 * time.Millisecond: nil, 1600 * time.Millisecond: errDropped} {
		synctest.Test(t, func(t *testing.T) {
			all := newTrees(t).relays
			steady, part := startPaused(t, all)
			defer steady.Close()
			pausing, err := all.attach(t.Context(), part, false, false)
			testkit.Must(t, err)
			defer pausing.Close()
			ended := make(chan error, 1)
			time.AfterFunc(pause, func() {
				_, err := io.Copy(io.Discard, pausing)
				ended <- err
			})
			if n, err := io.Copy(io.Discard, steady); n != part.To || err != nil {
				t.Errorf("a pause of %v: the other reader got %d bytes and %v, want all %d", pause, n, err, part.To)
			}
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("a pause of %v: got %v, want %v", pause, err, want)
			}
		})
	}
}

// startPaused starts a relay that does not store its bytes, and whose only reader has not begun to read.
func startPaused(t *testing.T, all *relays) (*reader, *flight.Part) {
	t.Helper()
	const size = 16 * mib // more than the relay's memory
	neverLeave := func(context.Context, span, bool) (bool, error) { return false, nil }
	part := &flight.Part{Pin: object.Pin{Size: size}, To: size}
	first, err := all.start(t.Context(), &Order{Part: part}, steadyParent{}.open, neverLeave)
	testkit.Must(t, err)
	return first, part
}

// The relay's only reader is fast, but pauses once.
func TestAPauseMakesARelayRefuseReadersUntilAMinuteAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTrees(t).relays
		first, part := startPaused(t, all)
		join := func(when string, offset int64, want error) {
			t.Helper()
			rest := *part
			rest.From = offset
			r, err := all.attach(t.Context(), &rest, true, false)
			if err == nil {
				r.Close()
			}
			if !errors.Is(err, want) {
				t.Errorf("%s: a new reader got %v, want %v", when, err, want)
			}
		}
		time.Sleep(400 * time.Millisecond)
		join("after a pause of 0.4 s", 0, nil)
		time.Sleep(200 * time.Millisecond)
		join("after a pause of 0.6 s", 0, errCrawling)
		_, err := io.CopyN(io.Discard, first, mib)
		testkit.Must(t, err)
		join("soon after the pause", mib, errCrawling)
		first.Close()
		time.Sleep(59 * time.Second)
		join("59 s after the relay's end", mib, errCrawling)
		time.Sleep(2 * time.Second)
		join("61 s after the relay's end", mib, errLacked)
	})
}

// The node's link is idle, and the child has stopped reading for a reason of its own.
func TestANodeThatDropsAPausedChildIsLoadedForTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newTrees(t)
		wantLoaded := func(when string, want bool) {
			t.Helper()
			if got := node.ask(object.Key{Name: "other"}).IsLoaded; got != want {
				t.Errorf("%s: got IsLoaded %v, want %v", when, got, want)
			}
		}
		client, part := startPaused(t, node.relays)
		defer client.Close()
		child, err := node.relays.attach(t.Context(), part, true, false)
		testkit.Must(t, err)
		defer child.Close()
		wantLoaded("before the drop", false)
		_, err = io.Copy(io.Discard, client) // ends less than 0.2 s after the drop
		testkit.Must(t, err)
		time.Sleep(9700 * time.Millisecond)
		wantLoaded("just under 10 s after the drop", true)
		time.Sleep(300 * time.Millisecond)
		wantLoaded("just over 10 s after the drop", false)
	})
}
