package hide

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// maxFetches bounds the further pages for one request of a client, each of which may cost a request to S3.
const maxFetches = 256

var errTooManyFetches = &s3api.Error{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The list needs too many requests to the origin. Use a longer prefix, or fewer keys on a page.",
}

// walk finds the visible entries for one page of a client.
//
// S3's markers and tokens contain the last name of their page, and only S3 can make a token. So the walk ends with a
// page of S3 whose last entry is visible, and asks for a shorter one if necessary.
type walk struct {
	hidden serve.HiddenNames
	fetch  func(context.Context, request) (*page, error)
	// pagesToFill is the number of further pages after which any visible entry is enough. Until then the walk replaces
	// the hidden entries, because the length of a page would tell where in the order they are.
	pagesToFill int
	pageSize    int // entries that the client has asked for
	// marker is the client's marker, or the last common prefix of an earlier page. Some stores repeat such a prefix.
	marker string

	fetches int
	probed  map[string]bool // whether a common prefix has a visible name
}

// replace returns the entries that replace those of the page p, which answers r, and the page that they end with. That
// is truncated only if a visible entry follows.
func (w *walk) replace(ctx context.Context, r request, p *page) (kept []entry, last *page, err error) {
	kept, last, err = w.fill(ctx, r, p)
	if err != nil || !last.isTruncated || w.pagesToFill == 0 {
		return kept, last, err
	}
	if len(last.entries) > 0 {
		r.from = w.after(last, r.prefix)
	}
	switch follows, err := w.findsVisible(ctx, r); {
	case err == nil:
		last.isTruncated = follows
	case !errors.Is(err, errTooManyFetches): // this page is complete, even if the next one will be refused
		return nil, nil, err
	}
	return kept, last, nil
}

// entriesFor returns how many entries the client gets in place of the first page, if there are so many.
func (w *walk) entriesFor(first *page) int {
	want := len(first.entries)
	if first.isTruncated { // some stores count the names within a common prefix, so their pages may be short
		want = max(want, w.pageSize)
	}
	if want == 0 && first.namesAny(w.hidden) { // the page must end with a visible name
		return 1
	}
	return want
}

// fill is replace, but the last page is truncated even if only hidden entries follow.
func (w *walk) fill(ctx context.Context, r request, p *page) (kept []entry, last *page, err error) {
	want := w.entriesFor(p)
	for further := 0; ; further++ {
		visible, err := w.visibleIn(ctx, p, want-len(kept)+1)
		if err != nil {
			return nil, nil, err
		}
		need := want - len(kept)
		if further >= w.pagesToFill && p.isTruncated {
			need = min(need, max(1, len(visible)))
		}
		if w.hidden.HasAllBelow(r.prefix) {
			p.isTruncated = false
		}
		switch end := endOf(visible, need); {
		case !p.isTruncated && len(visible) <= need, end == len(p.entries):
			return append(kept, p.at(visible)...), p, nil
		case end < 0:
			kept = append(kept, p.at(visible)...)
			r.from, r.most = w.after(p, r.prefix), object.MaxListKeys
		case r.most == 0 || end < r.most:
			r.most = end
		case r.most > 1: // the store counts in another way
			r.most--
		default:
			return nil, nil, errUnreadable
		}
		if p, err = w.get(ctx, r); err != nil {
			return nil, nil, err
		}
	}
}

// endOf returns the length of a page that ends with its nth visible entry; -1 if it has fewer.
func endOf(visible []int, n int) int {
	switch {
	case n == 0:
		return 0
	case n > len(visible):
		return -1
	}
	return visible[n-1] + 1
}

func (w *walk) get(ctx context.Context, r request) (*page, error) {
	if w.fetches++; w.fetches > maxFetches {
		return nil, errTooManyFetches
	}
	return w.fetch(ctx, r)
}

// after moves the walk past a page, and returns the next position. If a sorted page ends below a prefix that is hidden
// as a whole, the position is after that prefix, so a hidden folder costs the same however large it is.
func (w *walk) after(p *page, prefix string) position {
	if len(p.entries) > 0 && p.lastEntry().isPrefix {
		w.marker = p.lastEntry().name
	}
	if n := len(p.entries); n == object.MaxListKeys && p.isSorted {
		name := p.entries[n-1].name
		for end := range name {
			if end <= len(prefix) || !w.hidden.HasAllBelow(name[:end]) {
				continue
			}
			if beyond := name[:end] + string(utf8.MaxRune); beyond > name && len(beyond) <= object.MaxNameBytes {
				return position{after: beyond}
			}
			break
		}
	}
	return p.next()
}

// visibleIn returns the indexes of a page's first visible entries, at most limit.
func (w *walk) visibleIn(ctx context.Context, p *page, limit int) (visible []int, err error) {
	for i := 0; i < len(p.entries) && len(visible) < limit; i++ {
		var shown bool
		switch e := &p.entries[i]; {
		case !e.isPrefix:
			shown = !e.isAny(w.hidden.Has)
		case e.isAny(w.hidden.HasAllBelow), e.name == w.marker:
		case !e.isAny(w.hidden.MayReveal):
			shown = true
		default:
			if shown, err = w.hasVisible(ctx, e.name); err != nil {
				return nil, err
			}
		}
		if shown {
			visible = append(visible, i)
		}
	}
	return visible, nil
}

// hasVisible reports whether a visible name begins with a common prefix. The client chooses the delimiter, and with "."
// the common prefix "plan." would tell of the hidden "plan.bak".
func (w *walk) hasVisible(ctx context.Context, prefix string) (bool, error) {
	if found, ok := w.probed[prefix]; ok {
		return found, nil
	}
	found, err := w.findsVisible(ctx, request{prefix: prefix})
	if err == nil {
		w.probed[strings.Clone(prefix)] = found
	}
	return found, err
}

// findsVisible reports whether a list has a visible entry from the position of r on.
func (w *walk) findsVisible(ctx context.Context, r request) (bool, error) {
	const firstPage = 16 // one of the first names is usually visible
	for r.most = firstPage; ; r.most = object.MaxListKeys {
		p, err := w.get(ctx, r)
		if err != nil {
			return false, err
		}
		below := &page{entries: slices.DeleteFunc(slices.Clone(p.entries), func(e entry) bool {
			return !strings.HasPrefix(e.name, r.prefix) && !strings.HasPrefix(e.other, r.prefix)
		})}
		visible, err := w.visibleIn(ctx, below, 1)
		if err != nil || len(visible) > 0 || !p.isTruncated {
			return len(visible) > 0, err
		}
		r.from = w.after(p, r.prefix)
	}
}
