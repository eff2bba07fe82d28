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
	const size = 16 * mib // more than the relay's memory
	neverLeave := func(context.Context, span, bool) (bool, error) { return false, nil }
	for pause, want := range map[time.Duration]error{1400 * time.Millisecond: nil, 1600 * time.Millisecond: errDropped} {
		synctest.Test(t, func(t *testing.T) {
			all, part := newTrees(t).relays, &flight.Part{Pin: object.Pin{Size: size}, To: size}
			steady, err := all.start(t.Context(), &Order{Part: part}, steadyParent{}.open, neverLeave)
			testkit.Must(t, err)
			defer steady.Close()
			pausing, err := all.attach(t.Context(), part, false, false)
			testkit.Must(t, err)
			defer pausing.Close()
			ended := make(chan error, 1)
			time.AfterFunc(pause, func() {
				_, err := io.Copy(io.Discard, pausing)
				ended <- err
			})
			if n, err := io.Copy(io.Discard, steady); n != size || err != nil {
				t.Errorf("a pause of %v: the other reader got %d bytes and %v, want all %d", pause, n, err, size)
			}
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("a pause of %v: got %v, want %v", pause, err, want)
			}
		})
	}
}
