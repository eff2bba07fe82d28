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
	// pauseLength is the pause between turns. It leaves about two thirds of a busy processor to requests. If requests
	// need more than two thirds, they queue up until the compaction ends.
	pauseLength = 2 * turnLength
)

// turns divides one goroutine's background work into short turns with pauses between them. While all processors are
// busy, Go polls the sockets only every 10 ms, and a cache miss must wait for several polls in a row. Without pauses, a
// compaction on a single processor delays misses by 50 to 300 ms. The zero value never pauses.
type turns struct {
	isOn  bool
	began time.Time
	// waiting counts the writers that wait for an eviction. step does not pause while there are any. It may be nil.
	waiting *atomic.Int32
}

// needsTurns reports whether background work can occupy all processors. One compaction and one eviction can run at the
// same time, so background work can occupy two processors.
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
