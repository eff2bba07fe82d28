package store

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
)

const (
	// turnLength is how long background work runs before it pauses to let requests use the processor.
	turnLength = 500 * time.Microsecond
	// pauseLength is how long background work pauses after it has run for turnLength. The pauses leave about two thirds
	// of a busy processor to requests. If the requests need more than that, they queue up until the background work (a
	// compaction) ends.
	pauseLength = 2 * turnLength
)

// turns divides one goroutine's background work into short time slices, with pauses between them. The pauses let Go
// poll the network. While all processors are busy, Go polls the sockets only every 10 ms, and a cache miss must wait
// for several polls in a row. Without pauses, a compaction on a single processor delays misses by 50 to 300 ms. The
// zero value never pauses.
type turns struct {
	isOn  bool
	began time.Time
	// waiting counts the writers that are waiting for an eviction. While the count is above 0, the method step does not
	// pause. The pointer may be nil.
	waiting *atomic.Int32
}

// needsTurns reports whether background work must pause regularly, because it could otherwise occupy all processors.
// One compaction and one eviction can run at the same time, so the pauses are needed if the process has only one or two
// processors.
func needsTurns(opt *Options) bool { return opt.Background && runtime.GOMAXPROCS(0) <= 2 }

// step pauses for a moment if the work has run for turnLength since the last pause. runtime.Gosched would not be
// enough, because it does not poll the sockets.
func (t *turns) step() {
	isAwaited := t.waiting != nil && t.waiting.Load() > 0
	if t.isOn && !isAwaited && time.Since(t.began) > turnLength {
		_ = pause.For(context.Background(), pauseLength)
		t.began = time.Now()
	}
}
