package accesslog

import (
	"bytes"
	"io"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/wakeup"
)

const (
	// Delay is the longest time until a request's line is written.
	Delay = 100 * time.Millisecond
	// hurriedDelay replaces Delay once the process may be killed soon.
	hurriedDelay = time.Millisecond
	// StallTimeout is how long a line waits for a blocked writer. After one such timeout lines are dropped
	// at once until the writer works again.
	StallTimeout = time.Second
	// pieceBytes is the size at which a piece is written without waiting for Delay.
	pieceBytes = 64 << 10
	// maxFull is how many full pieces may wait for the writer, besides the one that it is writing and
	// the one that is being filled.
	maxFull = 14
)

// Buffer collects lines for the log's writer and keeps their order. Safe for concurrent use.
type Buffer struct {
	to   io.Writer
	lost *metrics.Counter
	wake chan struct{}
	quit chan struct{}
	done chan struct{}

	mu       sync.Mutex
	delay    time.Duration
	timer    *time.Timer   // runs while current has lines that are not yet due
	full     []*piece      // to be written before current, oldest first
	current  *piece        // being filled
	spare    []*piece      // empty pieces for reuse
	due      bool          // current must be written now
	written  uint64        // how many pieces the writer has finished
	progress chan struct{} // closed when the writer finishes the next; nil if no line waits
	stuck    bool          // a line has waited for StallTimeout in vain
	closed   bool

	torn bool // the last line was written only in part; only run uses it
}

// piece holds the lines of one write.
type piece struct {
	number uint64 // counts from 0
	text   []byte
}

func newPiece() *piece { return &piece{text: make([]byte, 0, pieceBytes)} }

// NewBuffer starts a Buffer in front of a writer, which only the Buffer may use. Close stops it.
func NewBuffer(to io.Writer, set *metrics.Set) *Buffer {
	b := &Buffer{
		to: to, lost: set.GetOrCreateCounter("rookery_log_lost_total"), delay: Delay, current: newPiece(),
		wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}),
	}
	b.timer = time.AfterFunc(Delay, b.flush)
	go b.run()
	return b
}

// Write writes a complete line at once, after all earlier ones. It never returns an error; lost lines
// are counted.
func (b *Buffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.append(line) {
		number := b.current.number
		b.due = true
		wakeup.Send(b.wake)
		b.wait(func() bool { return b.written > number })
	}
	return len(line), nil
}

// Add appends a complete line, which is written within Delay.
func (b *Buffer) Add(line []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.append(line) && len(b.current.text) == len(line) {
		b.timer.Reset(b.delay)
	}
}

// append adds a line to the current piece, and waits for room if necessary.
func (b *Buffer) append(line []byte) bool {
	if !b.wait(func() bool { return b.closed || b.fits(len(line)) }) || b.closed {
		b.lost.Inc()
		return false
	}
	b.current.text = append(b.current.text, line...)
	return true
}

// fits makes room for n more bytes, if necessary with a new piece. A single line may be longer than a
// piece.
func (b *Buffer) fits(n int) bool {
	switch has := len(b.current.text); {
	case has == 0 || has+n <= pieceBytes:
		return true
	case len(b.full) == maxFull:
		return false
	}
	b.full = append(b.full, b.current)
	b.renew()
	wakeup.Send(b.wake)
	return true
}

// renew starts a new current piece.
func (b *Buffer) renew() {
	var next *piece
	if last := len(b.spare) - 1; last >= 0 {
		next, b.spare = b.spare[last], b.spare[:last]
	} else {
		next = newPiece()
	}
	next.number = b.current.number + 1
	b.current, b.due = next, false
}

// wait blocks until ready returns true, for as long as the writer finishes a piece within StallTimeout.
// ready is called with the lock held; while waiting the lock is released.
func (b *Buffer) wait(ready func() bool) bool {
	for !ready() {
		if b.stuck {
			return false
		}
		if b.progress == nil {
			b.progress = make(chan struct{})
		}
		progress, timeout := b.progress, time.NewTimer(StallTimeout)
		b.mu.Unlock()
		inVain := false
		select {
		case <-progress:
		case <-timeout.C:
			inVain = true
		}
		timeout.Stop()
		b.mu.Lock()
		b.stuck = b.stuck || inVain && b.progress == progress
	}
	return true
}

// flush makes the writer write the current piece now.
func (b *Buffer) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.due = true
	wakeup.Send(b.wake)
}

// Hurry shortens the delay of lines to a millisecond. Call it when the process may be killed soon.
func (b *Buffer) Hurry() {
	b.mu.Lock()
	b.delay = hurriedDelay
	b.mu.Unlock()
	b.flush()
}

// Close writes the remaining lines, unless the writer blocks for StallTimeout. Later lines are lost. It must
// be called only once.
func (b *Buffer) Close() {
	b.flush()
	b.mu.Lock()
	b.closed = true
	b.timer.Stop()
	pieces := b.current.number
	if len(b.current.text) > 0 {
		pieces++
	}
	all := b.wait(func() bool { return b.written >= pieces })
	b.mu.Unlock()
	close(b.quit)
	if all {
		<-b.done
	}
}

// run writes pieces until Close is called.
func (b *Buffer) run() {
	defer close(b.done)
	for {
		select {
		case <-b.wake:
		case <-b.quit:
			return
		}
		for p := b.next(); p != nil; p = b.next() {
			b.write(p.text)
			b.returned(p)
		}
	}
}

// next returns the next piece to write, or nil.
func (b *Buffer) next() *piece {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.full) > 0 {
		p := b.full[0]
		b.full = append(b.full[:0], b.full[1:]...)
		return p
	}
	if !b.due || len(b.current.text) == 0 {
		return nil
	}
	p := b.current
	b.renew()
	return p
}

// write counts the lines that the writer rejects. After a partly written line it begins a new line.
func (b *Buffer) write(text []byte) {
	if b.torn {
		if _, err := b.to.Write([]byte{'\n'}); err != nil {
			b.lost.Add(bytes.Count(text, []byte{'\n'}))
			return
		}
		b.torn = false
	}
	n, err := b.to.Write(text)
	if err == nil {
		return
	}
	b.lost.Add(bytes.Count(text[n:], []byte{'\n'}))
	b.torn = n > 0 && text[n-1] != '\n'
}

// returned wakes the goroutines that wait for the writer.
func (b *Buffer) returned(p *piece) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.written, b.stuck = p.number+1, false
	if b.progress != nil {
		close(b.progress)
		b.progress = nil
	}
	if cap(p.text) == pieceBytes { // not grown for a long line
		p.text = p.text[:0]
		b.spare = append(b.spare, p)
	}
}
