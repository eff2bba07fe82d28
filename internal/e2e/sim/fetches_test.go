package sim

import (
	"context"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/store"
)

// watchedOrigin records which bytes a node takes from S3. S3's own counts include what was lost in full sockets.
type watchedOrigin struct {
	*origin.Origin
	process *process
}

// get is the body of one GET. The file's mu guards at and ended.
type get struct {
	io.ReadCloser
	file         *file
	node         string
	from, at, to int64 // the node has read [from, at) of [from, to)
	sent, ended  time.Time
	isCold       bool         // the node sent the GET before it had the object's info
	coldRange    object.Range // of such a GET
}

func (o watchedOrigin) Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error) {
	sent := time.Now()
	fetched, err := o.Origin.Get(ctx, fetch, a)
	if err != nil {
		return nil, err
	}
	g := &get{
		ReadCloser: fetched.Body, file: o.process.world.fileOf(fetch.Key.Name), sent: sent, node: o.process.Name,
		isCold: fetch.IfMatch == "", coldRange: fetch.Range,
		from: fetched.Offset, at: fetched.Offset, to: fetched.Offset + fetched.Length,
	}
	fetched.Body = g
	g.file.mu.Lock()
	defer g.file.mu.Unlock()
	g.file.gets = append(g.file.gets, g)
	return fetched, nil
}

func (g *get) Read(p []byte) (int, error) {
	n, err := g.ReadCloser.Read(p)
	g.file.mu.Lock()
	defer g.file.mu.Unlock()
	g.at, g.ended = g.at+int64(n), time.Now()
	return n, err
}

// firstBlock returns where the GET's whole blocks begin. The suffix of an object of unknown size begins within a block.
func (g *get) firstBlock() int64 { return object.BlockStart(g.from + object.BlockBytes - 1) }

// kept returns the end of the bytes that the node must store. It may drop a chunk that its readers have abandoned.
func (g *get) kept() int64 {
	if g.at == g.to {
		return g.to
	}
	return max(g.from, g.at/object.ChunkBytes*object.ChunkBytes)
}

func (g *get) isColdPart() bool { return g.isCold && g.to-g.from < g.file.size }

// checkFetches checks that the cluster has fetched no block twice without a reason.
func (w *world) checkFetches() {
	for _, f := range w.files {
		f.mu.Lock()
		for i, a := range f.gets {
			w.log.count("checked: GETs for blocks that were fetched before")
			for _, b := range f.gets[:i] {
				w.checkPair(a, b)
			}
		}
		f.mu.Unlock()
	}
}

// checkPair checks two GETs of one object. a was answered after b.
func (w *world) checkPair(a, b *get) {
	from, to := max(a.firstBlock(), b.firstBlock()), min(a.kept(), b.kept())
	if from >= to {
		return
	}
	if reason := w.whyTwice(a, b, from, to); reason != "" {
		w.log.count("fetched twice: " + reason)
		return
	}
	w.failAt(a.ended, a.file,
		"the bytes %d-%d were fetched twice, want once: by the GETs of %d-%d at %v and of %d-%d at %v",
		from, to-1, b.from, b.to-1, b.sent.Sub(w.log.began), a.from, a.to-1, a.sent.Sub(w.log.began))
}

// whyTwice returns the rule of package version's comment by which a fetches the bytes [from, to) of b again, or "".
func (w *world) whyTwice(a, b *get, from, to int64) string {
	switch {
	case a.file.size <= store.HotMax && (a.isColdPart() || b.isColdPart()):
		return "a part of a small object, which was then fetched in one piece"
	case a.isProbe() || b.isProbe():
		return "the byte that confirms a version, while an earlier GET holds it open"
	case a.from < from && to < a.to && to-from < object.ChunkBytes:
		return "stored blocks between two gaps, to save a request"
	case a.isCold && b.isCold && (a.coldRange.Kind == object.Suffix) != (b.coldRange.Kind == object.Suffix):
		return "a cold suffix and a cold range, which share blocks unless the size is known"
	case a.isColdRangeDuring(b) || b.isColdRangeDuring(a):
		return "a cold range of the key's owner, which the owner of its extent has not got yet"
	case w.plan.isConfirmed() && (a.isColdBeyond(from, to) || b.isColdBeyond(from, to)):
		return "a GET that confirms a read, and also brings bytes that are missing"
	}
	return ""
}

// isProbe reports whether the GET asks for one byte of a version, where a fetch would ask for a block.
func (g *get) isProbe() bool { return !g.isCold && g.to-g.from == 1 && g.to < g.file.size }

// isColdBeyond reports whether the GET names no version, and has bytes outside of [from, to).
func (g *get) isColdBeyond(from, to int64) bool { return g.isCold && (g.from < from || to < g.to) }

// isColdRangeDuring reports whether this is the GET of a cold range on another node, and its bytes may not have reached
// the disk of their owner when the other GET was sent.
func (g *get) isColdRangeDuring(other *get) bool {
	return g.coldRange.Kind != object.Whole && g.node != other.node && other.sent.Before(g.ended.Add(time.Second))
}
