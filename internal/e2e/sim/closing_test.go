package sim

import (
	"context"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
)

// closeDuringARead closes a node while one reader of a large object pauses, and another has left before its fetch
// began. Crashes seldom meet such readers. The paused body must end with an error, and must not hang.
func (w *world) closeDuringARead() {
	p, f := w.processes()[0], newFile(w.plan.random(4), len(w.files), object.ExtentBytes)
	w.files = append(w.files, f)
	w.put(f, f.content("first", f.size))
	key := p.node.WithOriginID(f.key)
	paused, err := p.node.Perform(p.life, peerop.Read{ReadRequest: &object.ReadRequest{Key: key}})
	if err != nil {
		w.fail(f, "%s got %v for a new object, want the object", p.Name, err)
		return
	}
	defer paused.Body.Close()

	gone, leave := context.WithCancel(p.life)
	leave()
	secondHalf := object.Range{Kind: object.FromTo, First: f.size / 2, Last: f.size - 1}
	rest := &object.ReadRequest{Key: key, Pin: new(paused.Info.Pin()), Range: secondHalf}
	left, err := p.node.Perform(gone, peerop.Read{ReadRequest: rest})
	if err == nil {
		left.Body.Close()
	}

	time.Sleep(10 * time.Second)
	if err := p.node.Close(); err != nil {
		w.fail(f, "closing %s: %v", p.Name, err)
	}
	if n, err := io.Copy(io.Discard, paused.Body); err == nil {
		w.fail(f, "got all %d bytes from a node that was closed while their reader paused, want an error", n)
	}
}
