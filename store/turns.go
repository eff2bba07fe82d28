package store

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
)

const (
	// turnLength is how long work in the background runs before it lets requests have the processor.
	turnLength = 500 * time.Microsecond
	// pauseLength leaves requests about two thirds of a busy processor. If they need more than their share, they queue
	// up for as long as a compaction lasts.
	pauseLength = 2 * turnLength
)

// turns divides one goroutine's work in the background into short turns. Go looks at the sockets only every 10 ms while
// all processors are busy, and a miss needs that several times. So a compaction on a single processor delayed misses by
// 50 to 300 ms. The zero value never pauses.
type turns struct {
	isOn  bool
	began time.Time
	// waiting counts the writers that wait for an eviction. step does not pause while there are any. It may be nil.
	waiting *atomic.Int32
}

// needsTurns reports whether the work in the background can occupy all processors: a compaction and an eviction.
func needsTurns(opt *Options) bool { return opt.Background && runtime.GOMAXPROCS(0) <= 2 }

// step pauses for a moment if the turn is over. runtime.Gosched would not do, because it does not poll the sockets.
func (t *turns) step() {
	isAwaited := t.waiting != nil && t.waiting.Load() > 0
	if t.isOn && !isAwaited && time.Since(t.began) > turnLength {
		_ = pause.For(context.Background(), pauseLength)
		t.began = time.Now()
	}
}
