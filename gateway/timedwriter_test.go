package gateway

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/serve"
)

// recorded is a connection that records its events: d for a deadline, c for a cleared deadline, or
// else the number of bytes that it accepted.
type recorded struct {
	events []int
	got    bytes.Buffer
	fails  error

	clock    time.Time
	deadline time.Time
	rate     int64 // bytes accepted per second; 0: no limit
	burst    int64 // accepts this many at once and then pauses; 0: accepts steadily
	room     int64 // left in the burst
}

const deadline, cleared = -1, -2

func (*recorded) Header() http.Header { return nil }
func (*recorded) WriteHeader(int)     {}

func (r *recorded) SetWriteDeadline(t time.Time) error {
	r.deadline = t
	if t.IsZero() {
		r.events = append(r.events, cleared)
	} else {
		r.events = append(r.events, deadline)
	}
	return nil
}

func (r *recorded) Write(p []byte) (int, error) {
	if r.fails != nil {
		return 0, r.fails
	}
	took := len(p)
	if r.rate > 0 && r.room < int64(len(p)) {
		until := r.clock.Add(time.Duration(float64(max(r.burst, int64(len(p)))) / float64(r.rate) * float64(time.Second)))
		if until.After(r.deadline) {
			took = int(r.deadline.Sub(r.clock).Seconds() * float64(r.rate))
			r.clock = r.deadline
			n, _ := r.got.Write(p[:max(0, took)])
			return n, os.ErrDeadlineExceeded
		}
		r.clock = until
		r.room += r.burst
	}
	r.room = max(0, r.room-int64(len(p)))
	r.events = append(r.events, took)
	return r.got.Write(p)
}

// behind returns a writer to the connection that uses the connection's clock.
func (r *recorded) behind(p Timeouts) *timedWriter {
	r.clock = time.Unix(1_750_000_000, 0)
	return &timedWriter{w: r, writeTimer: writeTimer{timeouts: p, now: func() time.Time { return r.clock }}}
}

// Each piece that a client accepts extends its time, however the body is written.
func TestPatientWriter(t *testing.T) {
	o := pattern.Object{Bucket: "b", Key: "k", Size: 2*pieceBytes + 5}
	whole := o.Bytes(0, o.Size)
	inPieces := []int{deadline, pieceBytes, deadline, pieceBytes, deadline, 5}
	write := func(p *timedWriter) (int64, error) { n, err := p.Write(whole); return int64(n), err }
	cases := []struct {
		name  string
		write func(p *timedWriter) (int64, error)
		want  []int
	}{
		{"Write", write, inPieces},
		{"HTTP/2", func(p *timedWriter) (int64, error) {
			p.cuts, p.left = true, o.Size
			return write(p)
		}, []int{deadline, pieceBytes, cleared, deadline, pieceBytes, cleared, deadline, 5}},
	}
	for _, c := range cases {
		r := &recorded{}
		n, err := c.write(r.behind(DefaultTimeouts))
		if n != o.Size || err != nil || !slices.Equal(r.events, c.want) {
			t.Errorf("%s: %d bytes, %v, events %v, want %v", c.name, n, err, r.events, c.want)
		}
		if err := o.Check(r.got.Bytes(), 0); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	r := &recorded{fails: io.ErrClosedPipe}
	if n, err := r.behind(DefaultTimeouts).Write(whole); n != 0 || err != io.ErrClosedPipe {
		t.Errorf("a connection that fails: %d, %v", n, err)
	}
}

// A client below the minimum rate is aborted once it is too far behind, and so is one that stops. A
// client at the minimum rate is never aborted, whatever the size of the pieces and the pauses of
// its kernel.
func TestSlowClientsAreAborted(t *testing.T) {
	const minute = time.Minute
	const slack = burstBytes * time.Second / 2000
	byRate := Timeouts{Stall: minute, MinRate: 2000}
	for _, c := range []struct {
		name     string
		timeouts Timeouts
		piece    int
		rate     int64
		burst    int64
		earliest time.Duration // when the client is aborted; 0: never
		latest   time.Duration
	}{
		{"as quick as it must be", byRate, pieceBytes, 2000, 0, 0, 0},
		{"in small pieces", byRate, 1000, 2000, 0, 0, 0},
		{"in bursts", byRate, pieceBytes, 2100, 3 * pieceBytes, 0, 0},
		{"half as quick", byRate, pieceBytes, 1000, 0, 2*slack - 66*time.Second, 2 * slack},
		{"half as quick in small pieces", byRate, 1000, 1000, 0, 2*slack - time.Second, 2 * slack},
		{"much slower", byRate, 1000, 10, 0, slack, slack + 2*time.Second},
		{"much slower in large pieces", byRate, pieceBytes, 10, 0, slack, slack + time.Second},
		{"a high rate", Timeouts{Stall: minute, MinRate: 1 << 20}, pieceBytes, 1 << 20, 0, 0, 0},
		{"less than a high rate", Timeouts{Stall: minute, MinRate: 1 << 20}, pieceBytes, 1 << 19, 0, 2*minute - time.Second, 2 * minute},
		{"no rate", Timeouts{Stall: minute}, 1000, 17, 0, 0, 0},
		{"no rate, and a piece takes too long", Timeouts{Stall: minute}, 1000, 16, 0, minute, minute},
	} {
		r := &recorded{rate: c.rate, burst: c.burst}
		w := r.behind(c.timeouts)
		begun := r.clock
		piece := make([]byte, c.piece)
		var err error
		for err == nil && r.clock.Sub(begun) < time.Hour {
			_, err = w.Write(piece)
			r.got.Reset()
		}
		after := r.clock.Sub(begun)
		if c.earliest == 0 && err != nil ||
			c.earliest > 0 && (!errors.Is(err, serve.ErrTooSlow) || after < c.earliest || after > c.latest) {
			t.Errorf("%s: after %s: %v", c.name, after, err)
		}
	}
}

// A client that has stopped gets no credit for bytes accepted long ago, and time spent waiting for
// S3 does not count against it.
func TestOnlyTheClientsTimeCounts(t *testing.T) {
	r := &recorded{rate: 1 << 20}
	w := r.behind(Timeouts{Stall: time.Minute, MinRate: 2000})
	for range 20 {
		if _, err := w.Write(make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
		r.clock = r.clock.Add(time.Hour)
	}
	stopped := r.clock
	r.rate = 1
	_, err := w.Write(make([]byte, 1000))
	const slack = burstBytes * time.Second / 2000
	if took := r.clock.Sub(stopped); !errors.Is(err, serve.ErrTooSlow) || took > slack || took < slack-time.Second {
		t.Errorf("aborted after %s: %v", took, err)
	}
}
