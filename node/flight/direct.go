package flight

import (
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file lets a reader stream directly from S3 when its chunks cannot be stored, for example on a full disk. A
// shared fetch would run ahead of the reader. Its chunks would be dropped from memory before the reader got them, and
// each dropped chunk would cost another GET.

// directAfterTries is how many times a fetched chunk may be dropped before its reader gets it. After that, the reader
// reads directly from S3.
const directAfterTries = 2

// openDirect switches the body to reading directly from S3, from b.pos to the end of the extent, and reports whether it
// has switched. It switches if the chunk at b.pos was fetched, but was dropped before the reader got it. A chunk that
// is damaged on the disk still goes through a normal fetch, because that fetch replaces the chunk in the store.
func (b *Body) openDirect() bool {
	p := &b.part
	hasLost := b.isFillFreed || b.tries >= directAfterTries
	isOpenForClient := b.kind == object.KindRest && b.end > 0
	if !hasLost || !isOpenForClient || b.unreadable || !p.Pin.Strong() || p.Key.Variant != "" {
		return false
	}
	b.window.close()
	b.start, b.end = b.pos, object.ExtentEnd(b.pos, p.To)
	b.direct = p.S3.Resuming(b.ctx, Unstored{Key: p.Key, Pin: p.Pin, From: b.start, To: b.end, Priority: p.Priority})
	return true
}

func (b *Body) readDirect(p []byte) (int, error) {
	n, err := b.direct.Read(p)
	if errors.Is(err, object.ErrGone) {
		b.table.node.DropInfo(b.part.Key, b.part.Pin.Version)
	}
	b.Skip(int64(n))
	return n, err
}

// offerSlot lets other requests take over a GET's slot (its place among the limited connections to S3) if the GET's
// reader pauses for timing.LongPause. offerSlot calls giveUp if another request needs the slot. The reader must call
// the returned function withdraw once, before the reader uses the GET again.
func offerSlot(slot object.Slot, giveUp func()) (withdraw func()) {
	back := make(chan struct{})
	timer := time.AfterFunc(timing.LongPause, func() {
		needed, resume := slot.Pause()
		defer resume()
		select {
		case <-needed:
			giveUp()
			<-back
		case <-back:
		}
	})
	return func() {
		if !timer.Stop() {
			back <- struct{}{}
		}
	}
}
