// Package cuts remembers the downloads that an overwrite has cut, on all nodes. Programs such as wget resume a download
// with a range that names no version, and would append the new version's bytes to those of the old one. The package
// recognises such a range. It stores nothing on disk.
package cuts

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
	"rookery/internal/peer/mesh"
)

const (
	path        = "/cuts"
	restartPath = "/cuts/restart"
	// keepFor is how long a cut is remembered.
	keepFor = 10 * time.Minute
	// maxCuts limits the memory, and the time of a search. The oldest cuts are dropped first.
	maxCuts = 1 << 14
	// lostBytes is how much of a body a proxy may discard when the node aborts the response.
	lostBytes = 16 << 20
)

// Table has the recent cuts of the whole cluster. It is safe for concurrent use.
type Table struct {
	mesh *mesh.Mesh
	now  func() time.Time

	mu   sync.RWMutex
	cuts []cut // the oldest is first
}

// cut is a download that has ended early. It has hashes only, so that a client cannot choose its size.
type cut struct {
	download uint64 // the object and the program
	client   uint64 // the forwarded address; 0 without a proxy, and after the client has begun again
	from, to int64
	at       time.Time
}

// New returns an empty Table, and registers its paths with the mesh.
func New(m *mesh.Mesh, now func() time.Time) *Table {
	t := &Table{mesh: m, now: now}
	m.Mux().HandleFunc("POST "+path, func(_ http.ResponseWriter, r *http.Request) { t.add(parseCut(r)) })
	m.Mux().HandleFunc("POST "+restartPath, func(_ http.ResponseWriter, r *http.Request) { t.endWindows(parseCut(r)) })
	return t
}

func cutOf(d object.Download) cut {
	c := cut{download: xxh3.HashStringSeed(d.UserAgent, xxh3.HashString(d.Key.String())), from: d.From, to: d.To}
	if d.Forwarded != "" {
		c.client = xxh3.HashString(d.Forwarded)
	}
	return c
}

// Remember records that an overwrite has cut a download. It returns when all other nodes have stored that too, or have
// failed to, because the client may resume at any node.
func (t *Table) Remember(ctx context.Context, d object.Download) {
	c := cutOf(d)
	t.add(c)
	t.mesh.PostToOthers(ctx, path, c.query())
}

// Restart records that a client reads the object from byte 0. If an overwrite has cut a download of that client, it may
// now seek to the bytes before the cut, on all nodes. The very byte of the cut stays refused, because another run of
// the program may still resume there.
func (t *Table) Restart(ctx context.Context, d object.Download) {
	if d.Forwarded == "" {
		return
	}
	c := cutOf(d)
	t.mu.RLock()
	hasWindow := slices.ContainsFunc(t.recent(t.now()), c.isSameProxied)
	t.mu.RUnlock()
	if hasWindow {
		// No later read tells the other nodes again, so the client's departure must not cancel the message.
		t.mesh.PostToOthers(context.WithoutCancel(ctx), restartPath, c.query())
		t.endWindows(c)
	}
}

// endWindows removes a client's address from its cuts, so that only their very bytes count as resumed.
func (t *Table) endWindows(of cut) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, c := range t.cuts {
		if c.isSameProxied(of) {
			t.cuts[i].client = 0
		}
	}
}

// isSameProxied reports whether two downloads have the same object, program and client behind a proxy.
func (c cut) isSameProxied(other cut) bool {
	return c.download == other.download && c.client != 0 && c.client == other.client
}

func (c cut) query() url.Values {
	return url.Values{
		"download": {strconv.FormatUint(c.download, 10)}, "client": {strconv.FormatUint(c.client, 10)},
		"from": {strconv.FormatInt(c.from, 10)}, "to": {strconv.FormatInt(c.to, 10)},
	}
}

func parseCut(r *http.Request) cut {
	// A number that is invalid becomes 0, which matches no download.
	var c cut
	c.download, _ = strconv.ParseUint(r.FormValue("download"), 10, 64)
	c.client, _ = strconv.ParseUint(r.FormValue("client"), 10, 64)
	c.from, _ = strconv.ParseInt(r.FormValue("from"), 10, 64)
	c.to, _ = strconv.ParseInt(r.FormValue("to"), 10, 64)
	return c
}

func (t *Table) add(c cut) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.at = t.now()
	recent := t.recent(c.at)
	if len(recent) == maxCuts {
		recent = recent[1:]
	}
	t.cuts = append(recent, c) //nolint:gocritic // recent is the end of t.cuts
}

// recent returns the cuts that have not expired. The caller holds the lock.
func (t *Table) recent(now time.Time) []cut {
	first, _ := slices.BinarySearchFunc(t.cuts, now.Add(-keepFor), func(c cut, at time.Time) int {
		return c.at.Compare(at)
	})
	return t.cuts[first:]
}

// IsResumed reports whether a range continues a download that was cut. That is so if the same program asks for the
// object's rest from the very byte of the cut. A client behind a proxy may also begin shortly before the cut, so the
// table recognises it by its address too, until it begins again (see Restart).
func (t *Table) IsResumed(d object.Download) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if len(t.cuts) == 0 {
		return false
	}
	next := cutOf(d)
	return slices.ContainsFunc(t.recent(t.now()), func(c cut) bool {
		if c.download != next.download || next.to < c.to {
			return false
		}
		lost := c.from - next.from
		isInWindow := c.isSameProxied(next) && lost > 0 && lost <= lostBytes
		return lost == 0 || isInWindow
	})
}
