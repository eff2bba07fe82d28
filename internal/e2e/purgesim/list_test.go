package purgesim

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/simkit"
)

// list asks a host for the names that share a prefix with a key, and records the key's version in the result.
func (w *world) list(r *rand.Rand, name string, key object.Key) {
	ctx, cancel := context.WithTimeout(context.Background(), 400*time.Millisecond+time.Duration(r.Int64N(int64(lease))))
	defer cancel()
	prefixes := []string{"", key.Name[:2], key.Name[:strings.LastIndex(key.Name, "/")+1], key.Name}
	g := history.Get{Key: key, Node: name, IsList: true, Invoked: w.record.Now()}
	err := w.requestList(ctx, w.hosts[name], prefixes[r.IntN(len(prefixes))], &g)
	g.Completed = w.record.Now()
	w.counts.mu.Lock()
	defer w.counts.mu.Unlock()
	if err != nil {
		w.counts.refused++
		return
	}
	w.counts.answered[g.Via]++
	w.record.Get(g)
}

// requestList is like request, but for a page of names.
func (w *world) requestList(ctx context.Context, h *host, prefix string, g *history.Get) error {
	if err := h.Gate.Pass(ctx); err != nil {
		return err
	}
	i := h.running()
	if i == nil {
		return simkit.ErrLost
	}
	g.Node = i.name
	q := object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: g.Key.Bucket}}
	q.List.Prefix = prefix
	a, err := i.node.Query(ctx, q, nil)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	g.Via = fmt.Sprintf("list: %v from %v (collapsed %t)", a.Outcome, a.Source, a.Collapsed)
	text, err := io.ReadAll(a.Body)
	if err != nil {
		return err
	}
	if err := h.Gate.Pass(ctx); err != nil {
		return err
	}
	page := w.memoryS3.page(string(text))
	if page == nil {
		g.Wrong = fmt.Sprintf("a list that S3 has not sent: %q", text)
		return nil
	}
	w.record.List(page)
	for _, e := range page.Entries {
		if *e.Key == g.Key {
			g.Version = e.Version
		}
	}
	return nil
}

// Query answers a list. Its text is the number of its page.
func (o *origin) Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error) {
	sent := o.host.Now()
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	d, away := o.memoryS3.list(&q), o.memoryS3.away.Load()
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	if away {
		return nil, &object.OriginError{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
	}
	d.Validated, d.Replica = sent, rand.IntN(20) == 0
	return d, nil
}

// list makes a page of the objects that a query names.
func (s *memoryS3) list(q *object.Query) *object.Document {
	s.mu.Lock()
	defer s.mu.Unlock()
	page, d := &history.Page{OriginID: q.Key.OriginID}, &object.Document{Text: strconv.AppendInt(nil, int64(len(s.pages)), 10)}
	for i := range s.keys {
		key := &s.keys[i]
		if key.Bucket != q.Key.Bucket || !strings.HasPrefix(key.Name, q.List.Prefix) {
			continue
		}
		if all := s.versions[*key]; !all[len(all)-1].deleted {
			v := all[len(all)-1]
			page.Entries = append(page.Entries, history.Entry{Key: key, Version: v.number})
			d.Entries = append(d.Entries, object.ListEntry{Name: key.Name, ETag: v.etag, Size: v.object.Size, LastModified: v.modified()})
		}
	}
	s.pages = append(s.pages, page)
	if len(d.Entries) > 0 {
		s.unsent[&d.Entries[0]] = page
	}
	return d
}

// page returns the page with a number, or nil.
func (s *memoryS3) page(number string) *history.Page {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, err := strconv.Atoi(number); err == nil && 0 <= n && n < len(s.pages) {
		return s.pages[n]
	}
	return nil
}

// takeUnsent returns the page of a listing, or nil if it has been announced before.
func (s *memoryS3) takeUnsent(l *object.Listing) *history.Page {
	s.mu.Lock()
	defer s.mu.Unlock()
	page := s.unsent[&l.Entries[0]]
	delete(s.unsent, &l.Entries[0])
	return page
}
