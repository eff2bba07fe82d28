package nextread

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestOnlyBytesCountAsCached(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.s3.Put(pattern.Object{Bucket: "chosen", Key: "k", Size: 3 << 20}, s3test.Meta{})
		expect := func(after string, want admin.CacheState) {
			isWhole := want == admin.StateCached
			if v := w.explain(0, "chosen", "k"); v.State != want || v.Cached != isWhole {
				w.t.Errorf("after %s: got %+v, want the state %s", after, v, want)
			}
			var v admin.Copies
			w.admin(0, http.MethodGet, "cache/copies?key=chosen:k").RequireJSON(&v)
			hasBytes := func(c admin.Copy) bool { return c.Held != nil && (c.Held.Hot || c.Held.Chunks.Held == 3) }
			if got := slices.ContainsFunc(v.Copies, hasBytes); got != isWhole {
				w.t.Errorf("after %s: got a copy with all bytes: %t, want %t", after, got, isWhole)
			}
		}
		heads := func() {
			for node := range 3 * len(nodeIPs) {
				w.read(node%len(nodeIPs), admin.WithoutChecksums, http.MethodHead, "chosen/k")
			}
		}
		expect("nothing", admin.StateNone)
		heads()
		expect("HEADs", admin.StateIncomplete)
		w.read(0, admin.WithoutChecksums, http.MethodGet, "chosen/k", web.Header("Range", "bytes=0-9"))
		heads()
		expect("a range", admin.StateIncomplete)
		w.read(0, admin.WithoutChecksums, http.MethodGet, "chosen/k")
		expect("a GET", admin.StateCached)
		w.purge(0, `{"bucket": "chosen", "key": "k"}`)
		heads()
		expect("a purge and HEADs", admin.StateIncomplete)
	})
}

func TestAnObjectThatIsOnlyInMemoryIsCached(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		for _, host := range w.hosts {
			host.Disk.IsFull.Store(true)
		}
		for i := range 20 { // the first writes show that the disks are full
			name := fmt.Sprint("k", i)
			w.s3.Put(pattern.Object{Bucket: "chosen", Key: name, Size: 200 << 10}, s3test.Meta{})
			for range 3 {
				w.read(0, admin.WithoutChecksums, http.MethodGet, "chosen/"+name)
			}
			v := w.explain(1, "chosen", name)
			if got := w.read(1, admin.WithoutChecksums, http.MethodGet, "chosen/"+name).Header.Get("X-Cache"); got != "HIT" || !v.Cached {
				w.t.Errorf("%s: got %s after %+v, want a hit of a cached object", name, got, v)
			}
		}
	})
}

func TestEachNodeShowsACached404(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.read(0, admin.WithoutChecksums, http.MethodGet, "chosen/k").RequireStatus(http.StatusNotFound)
		w.s3.PutText("chosen/k", "new", s3test.Meta{})
		for node := range nodeIPs {
			v := w.explain(node, "chosen", "k")
			if v.State != admin.StateError || v.CachedStatus != http.StatusNotFound || v.Cached || v.S3Status != http.StatusOK {
				w.t.Errorf("rook-%d: got %+v, want a cached 404 of an object that S3 has", node, v)
			}
		}
	})
}

func TestTheObjectsOfASilentNodeAreUnknown(t *testing.T) {
	t.Parallel()
	for _, view := range []string{"folder", "explanation", "check"} {
		t.Run(view, func(t *testing.T) {
			inWorld(t, func(w *world) {
				lost, kept := w.cacheAt("rook-2"), w.cacheAt("rook-1")
				w.network.Links.Split(nodeIPs[:1], nodeIPs[2:]) // gossip through rook-1 keeps rook-2 in the ring
				defer w.network.Links.Heal()
				switch view {
				case "folder":
					all := w.folder(0, "chosen")
					if o := all[lost]; o.Unknown != "rook-2 did not answer" || o.Cached != nil || o.CachedBytes != nil {
						w.t.Errorf("got %+v, want it to be unknown", o)
					}
					if o := all[kept]; o.Unknown != "" || o.Cached == nil || !*o.Cached {
						w.t.Errorf("got %+v, want it to be cached", o)
					}
				case "explanation":
					if v := w.explain(0, "chosen", lost); v.State != admin.StateUnknown || v.NextReads[1].XCache != "" {
						w.t.Errorf("got %+v, want it to be unknown", v)
					}
				case "check":
					task := w.warm(0, `{"bucket": "chosen", "prefix": "k", "check": true}`)
					if task.Unknown != 1 || task.Uncached != 1 || task.Cached != 1 || len(task.Warnings) != 1 {
						w.t.Errorf("got %+v, want one cached and one unknown object, and a warning", task)
					}
				}
			})
		})
	}
}

// cacheAt caches a new object that a node owns, and returns its name.
func (w *world) cacheAt(owner string) string {
	for i := 0; ; i++ {
		var ring admin.Ring
		name := fmt.Sprint("k", i)
		if w.admin(0, http.MethodGet, "ring?key=chosen:"+name).RequireJSON(&ring); ring.Owner == owner {
			w.s3.PutText("chosen/"+name, "text", s3test.Meta{})
			w.read(0, admin.WithoutChecksums, http.MethodGet, "chosen/"+name).RequireStatus(http.StatusOK)
			return name
		}
	}
}

func TestResponsesHaveTheWarningsOfTheCommands(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.s3.PutText("chosen/img/a", "text", s3test.Meta{})
		w.s3.PutText("chosen/private/a", "text", s3test.Meta{Header: http.Header{"Cache-Control": {"private"}}})
		expect := func(what string, warnings []string, want ...string) {
			if !slices.EqualFunc(warnings, want, strings.Contains) {
				w.t.Errorf("%s: got the warnings %q, want %q", what, warnings, want)
			}
		}
		for fields, want := range map[string][]string{
			`"prefix": "img/"`:                       nil,
			`"prefix": "imgs/"`:                      {`no name in the bucket begins with "imgs/"`},
			`"prefix": "imgs/", "check": true`:       {`no name in the bucket begins with "imgs/"`},
			`"prefix": "img/ "`:                      {`did you mean the prefix "img/"?`, "no name in the bucket"},
			`"prefix": "img/", "include": ["*.png"]`: {"no object matches the patterns"},
			`"prefix": "private/"`:                   {"1 of 1 objects may not be cached"},
		} {
			expect(fields, w.warm(0, `{"bucket": "chosen", `+fields+`}`).Warnings, want...)
		}
		for fields, want := range map[string][]string{
			`"key": "img/a b"`:           nil,
			`"key": " img/a"`:            {`has blanks around it: did you mean the key "img/a"?`},
			`"keys": ["b", "img/a\r\n"]`: {`has blanks around it: did you mean the key "img/a"?`},
			`"prefix": "img/\u00a0"`:     {`has blanks around it: did you mean the prefix "img/"?`},
			`"key": "img/"`:              {`did you mean the prefix "img/"?`},
		} {
			var v admin.Purge
			w.admin(0, http.MethodPost, "cache/purge", web.Body([]byte(`{"bucket": "chosen", `+fields+`}`))).RequireJSON(&v)
			expect(fields, v.Warnings, want...)
		}
		expect("a lookup", w.explain(0, "chosen", "img/a ").Warnings, `did you mean the key "img/a"?`)
	})
}
