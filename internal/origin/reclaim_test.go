package origin

import (
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// pausedGet is a GET whose reader has paused.
type pausedGet struct {
	*object.Fetched
	needed <-chan struct{}
	resume func()
}

func pauseGet(f *object.Fetched) pausedGet {
	needed, resume := f.Slot.Pause()
	return pausedGet{f, needed, resume}
}

// fillSlots returns a replica whose slots are all held by GETs.
func fillSlots(t *testing.T, slots int) (m *replica, gets []*object.Fetched) {
	m = protected(&fakeSource{}, Protection{MaxRequests: slots})
	for range slots {
		f, err := m.Get(t.Context(), object.Fetch{}, s3client.Call{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Body.Close() })
		gets = append(gets, f)
	}
	return m, gets
}

// queueHead sends a HEAD in the background, and returns when it waits for a slot.
func queueHead(t *testing.T, m *replica) <-chan error {
	ended := make(chan error, 1)
	go func() {
		_, err := m.Head(t.Context(), object.Key{}, s3client.Call{})
		ended <- err
	}()
	synctest.Wait()
	return ended
}

func expectNeeded(t *testing.T, gets []pausedGet, want ...bool) {
	t.Helper()
	got := make([]bool, len(gets))
	for i, g := range gets {
		select {
		case <-g.needed:
			got[i] = true
		default:
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("asked to give up their slots: %v, want %v", got, want)
	}
}

func TestLongestPausedGetGivesUpItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, gets := fillSlots(t, 4)
		paused := []pausedGet{pauseGet(gets[1]), pauseGet(gets[3]), pauseGet(gets[0]), pauseGet(gets[2])}
		paused[0].resume()
		expectNeeded(t, paused, false, false, false, false)
		first := queueHead(t, m)
		expectNeeded(t, paused, false, true, false, false)
		second := queueHead(t, m)
		expectNeeded(t, paused, false, true, true, false)
		for _, g := range paused[1:3] {
			g.Body.Close()
			g.resume()
		}
		if err := errors.Join(<-first, <-second); err != nil {
			t.Error(err)
		}
		expectNeeded(t, paused, false, true, true, false)
	})
}

func TestGetThatPausesWhileARequestWaitsGivesUpItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, gets := fillSlots(t, 1)
		head := queueHead(t, m)
		g := pauseGet(gets[0])
		expectNeeded(t, []pausedGet{g}, true)
		g.Body.Close()
		if err := <-head; err != nil {
			t.Error(err)
		}
	})
}

func TestBreakOfAPausedBodyDoesNotOpenTheBreaker(t *testing.T) {
	for name, pauses := range map[string]bool{"paused": true, "not paused": false} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 3}}, nil)
			for _, key := range []string{"a/1", "b/2", "c/3"} {
				other := o.object
				other.Key = key
				o.s3[0].Put(other, s3test.Meta{})
				o.s3[0].Script("b", key, s3test.Stub{End: &s3test.End{After: 1000}})
				f, err := o.Get(testkit.Context(t), object.Fetch{Key: object.Key{Bucket: "route", Name: key}}, object.Attempt{})
				if err != nil {
					t.Fatal(err)
				}
				if pauses {
					pauseGet(f).resume()
				}
				if _, err := io.Copy(io.Discard, f.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Errorf("the body of %s ended with %v", key, err)
				}
				f.Body.Close()
			}
			if _, err := o.read(testkit.Context(t), object.Attempt{}); pauses && err != nil || !pauses && !errors.Is(err, errOpen) {
				t.Errorf("the next read ended with %v", err)
			}
		})
	}
}
