package peer

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// pausedRead is a body whose reader pauses, and whose connection is then silent.
type pausedRead struct {
	pauses  []time.Duration // one before each of the first bytes
	silence time.Duration   // after the pauses
	etag    string
	outcome object.Outcome
	variant string
	pinned  bool
}

// atEachLaterByte runs the read once for each byte of the response's second half at which the silence can begin. check
// gets the time from the last pause to the end of the read.
func (r pausedRead) atEachLaterByte(t *testing.T, check func(t *testing.T, client *Client, took time.Duration, err error)) {
	o := testObject(8)
	info, req := infoOf(o), &object.ReadRequest{Key: keyOf(o)}
	if req.Key.Variant = r.variant; r.etag != "" {
		info.ETag, info.Version = r.etag, object.VersionOf(r.etag, o.Size)
	}
	if r.pinned {
		req.Pin = new(info.Pin())
	}
	head, err := appendHead(beginFrame(nil, frameHead), &object.Result{Info: info, Outcome: r.outcome, Length: o.Size}, !r.pinned, nil)
	if err != nil {
		t.Fatal(err)
	}
	frames := responseFor(t, o)
	first, rest := slices.Concat(endFrame(head, 0), frames[1]), slices.Concat(frames[2:]...)
	for at := range rest {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := startAlone(t)
				conn := trickle(t, client, piece{0, slices.Concat(first, rest[:at])}, piece{r.silence, rest[at:]})
				a, err := client.exchange(t.Context(), conn, call{ReadRequest: req}, false)
				if err != nil {
					t.Fatal(err)
				}
				defer a.Body.Close()
				for _, pause := range r.pauses {
					time.Sleep(pause)
					if _, err := io.ReadFull(a.Body, make([]byte, 1)); err != nil {
						t.Fatal(err)
					}
				}
				began := time.Now()
				_, err = o.CheckReader(a.Body, int64(len(r.pauses)), o.Size)
				check(t, client, time.Since(began), err)
			})
		})
	}
}

func TestSilenceAfterAPauseInterruptsTheBody(t *testing.T) {
	for name, r := range map[string]pausedRead{
		"a hit":        {pauses: []time.Duration{time.Second}, outcome: object.Hit},
		"a miss":       {pauses: []time.Duration{40 * time.Second}, outcome: object.Miss},
		"a later part": {pauses: []time.Duration{5 * time.Second}, outcome: object.Hit, pinned: true},
		"short pauses": {pauses: []time.Duration{600 * time.Millisecond, 600 * time.Millisecond}, outcome: object.Hit},
	} {
		r.silence = time.Minute
		t.Run(name, func(t *testing.T) {
			r.atEachLaterByte(t, func(t *testing.T, client *Client, took time.Duration, err error) {
				if !errors.Is(err, object.ErrInterrupted) || took != 500*time.Millisecond {
					t.Errorf("%v after %v, want an interruption after 0.5 s", err, took)
				}
				if silent, retried := client.liveness.silent(), client.retried.Get(); silent != 0 || retried != 1 {
					t.Errorf("%d nodes are silent and %d reads were repeated, want 0 and 1", silent, retried)
				}
			})
		})
	}
}

func TestABodyThatCannotBeResumedWaitsAsLongAsItsReaderPaused(t *testing.T) {
	for name, r := range map[string]pausedRead{
		"not cached":  {outcome: object.Bypass},
		"a weak ETag": {outcome: object.Hit, etag: `W/"1"`},
		"a weak pin":  {outcome: object.Hit, etag: `W/"1"`, pinned: true},
		"a variant":   {outcome: object.Hit, variant: "w=100"},
	} {
		r.pauses = []time.Duration{20 * time.Second}
		t.Run(name, func(t *testing.T) {
			r.silence = 22 * time.Second
			r.atEachLaterByte(t, func(t *testing.T, _ *Client, _ time.Duration, err error) {
				if err != nil {
					t.Error(err)
				}
			})
			r.silence = time.Minute
			r.atEachLaterByte(t, wantGivenUpAfter(23*time.Second))
		})
	}
}

func TestAShortPauseDoesNotChangeTheTimeout(t *testing.T) {
	r := pausedRead{pauses: []time.Duration{900 * time.Millisecond}, silence: time.Minute, outcome: object.Hit}
	r.atEachLaterByte(t, wantGivenUpAfter(3*time.Second))
}

func wantGivenUpAfter(want time.Duration) func(*testing.T, *Client, time.Duration, error) {
	return func(t *testing.T, _ *Client, took time.Duration, err error) {
		if wantUnreachable(t, err); errors.Is(err, object.ErrInterrupted) || took != want {
			t.Errorf("%v after %v, want a timeout after %v", err, took, want)
		}
	}
}
