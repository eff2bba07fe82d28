package trees

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node/flight"
)

const never = time.Hour

// lateParent returns a source that responds after a wait.
func lateParent(wait time.Duration) source {
	return func(ctx context.Context, from, to int64) (*object.Result, error) {
		select {
		case <-time.After(wait):
			return steadyParent{}.open(ctx, from, to)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// failingParent is a source that sends one block, and then fails.
func failingParent(_ context.Context, from, to int64) (*object.Result, error) {
	block := strings.NewReader(strings.Repeat("x", object.BlockBytes))
	body := io.MultiReader(block, iotest.ErrReader(object.ErrUnreachable))
	return &object.Result{Offset: from, Length: to - from, Body: io.NopCloser(body)}, nil
}

// startRelay starts a relay for a part, whose only reader stays until the test ends, and reads nothing.
func startRelay(t *testing.T, all *relays, part flight.Part, parent source) *relay {
	t.Helper()
	neverLeave := func(context.Context, span, bool) (bool, error) { return false, nil }
	r, err := all.start(t.Context(), &Order{Part: &part}, parent, neverLeave)
	testkit.Must(t, err)
	t.Cleanup(func() { r.Close() })
	return r.relay
}

// A node has two relays for a child's first byte. The child arrives when the newer relay has just begun.
func TestWhichOfTwoRelaysServesAChild(t *testing.T) {
	const ms, block, from, newerNeeds = time.Millisecond, object.BlockBytes, 8 * mib, 2 * time.Second
	// A relay of one block finishes at once. A longer one waits for its reader.
	short, long := span{from, from + block}, span{from, 2 * from}
	prompt := lateParent(0)
	for name, c := range map[string]struct {
		older, newer span
		parent       source        // of the older relay
		lead         time.Duration // how much earlier the older relay begins
		purges       uint64        // between the starts of the two relays
		wantNewer    bool
	}{
		"the older relay has the byte": {older: long, newer: long, parent: prompt, lead: 10 * ms},
		"it gets the byte later":       {older: long, newer: long, parent: lateParent(50 * ms)},
		"it begins earlier":            {older: span{from - 9*block, long.to}, newer: long, parent: lateParent(50 * ms)},
		"it has finished":              {older: short, newer: short, parent: prompt, lead: 900 * ms},
		"it gets no bytes":             {older: long, newer: long, parent: lateParent(never), wantNewer: true},
		"it has failed":                {older: long, newer: long, parent: failingParent, lead: 10 * ms, wantNewer: true},
		"it ends too early":            {older: short, newer: long, parent: prompt, lead: 10 * ms, wantNewer: true},
		"it is far behind":             {older: span{0, long.to}, newer: long, parent: prompt, wantNewer: true},
		"its readers are slow":         {older: long, newer: long, parent: prompt, lead: 700 * ms, wantNewer: true},
		"it began before a purge":      {older: long, newer: long, parent: prompt, purges: 1, wantNewer: true},
		"its branch may be slow":       {older: short, newer: short, parent: prompt, lead: 1100 * ms, wantNewer: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			all := newTrees(t).relays
			part := flight.Part{Pin: object.Pin{Size: long.to}, From: c.older.from, To: c.older.to}
			older := startRelay(t, all, part, c.parent)
			time.Sleep(c.lead)
			part.From, part.To, part.PurgeMark.Applied = c.newer.from, c.newer.to, c.purges
			newer := startRelay(t, all, part, lateParent(newerNeeds))
			want, most := older, 60*ms
			if c.wantNewer {
				want, most = newer, newerNeeds+10*ms
			}
			began := time.Now()
			child, err := all.attach(t.Context(), &part, true, false)
			testkit.Must(t, err)
			child = all.awaitStart(child, &part, began.Add(never))
			defer child.Close()
			if waited := time.Since(began); child.relay != want || waited > most {
				t.Errorf("%s: got the newer relay: %v, after %v; want %v, within %v",
					name, child.relay == newer, waited, c.wantNewer, most)
			}
			if late := time.Since(child.due); late >= 0 {
				t.Errorf("%s: the child is %v late, want its wait not to count against it", name, late)
			}
		})
	}
}

func TestAChildSkipsANewerRelayThatEndsTooEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTrees(t).relays
		file := flight.Part{Pin: object.Pin{Size: 8 * mib}, To: 8 * mib}
		header := flight.Part{Pin: file.Pin, To: 100}
		want := startRelay(t, all, file, lateParent(never))
		startRelay(t, all, header, lateParent(0))
		child, err := all.attach(t.Context(), &file, true, false)
		testkit.Must(t, err)
		defer child.Close()
		if child.relay != want {
			t.Errorf("got the relay for the bytes %v, want that for %v", child.relay.span, want.span)
		}
	})
}
