package nextread

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestAPurgeKeepsItsWarningsOnEveryNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		for _, name := range []string{"a%20b", "star*/k", "why?x=1", "marker/"} {
			w.s3.PutText("chosen/"+name, "text", s3test.Meta{})
		}
		for fields, want := range map[string][]string{
			`"bucket": "chosen"`:                     nil,
			`"bucket": "chosn"`:                      {`S3 has no bucket "chosn"`},
			`"bucket": "chosn", "key": "k"`:          {`S3 has no bucket "chosn"`},
			`"bucket": "chosen", "key": "a%20b"`:     nil,
			`"bucket": "chosen", "key": "why?x=1"`:   nil,
			`"bucket": "chosen", "prefix": "star*/"`: nil,
			`"bucket": "chosen", "key": "a%20"`:      {"did you mean"},
			`"bucket": "chosen", "key": "marker/"`:   {"did you mean"},
			`"bucket": "chosen", "prefix": "st*"`:    {"did you mean"},
		} {
			var sent, progress admin.Purge
			var past admin.PurgeHistory
			w.admin(0, http.MethodPost, "cache/purge", web.Body("{"+fields+"}")).RequireStatus(http.StatusOK).RequireJSON(&sent)
			w.admin(1, http.MethodGet, "cache/purges/"+sent.ID).RequireJSON(&progress)
			w.admin(2, http.MethodGet, "cache/purges").RequireJSON(&past)
			recorded := past.Purges[slices.IndexFunc(past.Purges, func(p admin.PastPurge) bool { return p.ID == sent.ID })]
			for view, got := range map[string][]string{"response": sent.Warnings, "progress": progress.Warnings, "history": recorded.Warnings} {
				if !slices.EqualFunc(got, want, strings.Contains) {
					w.t.Errorf("%s: got the warnings %q in the %s, want %q", fields, got, view, want)
				}
			}
		}
	})
}

func TestListedNamesAreNoMistakes(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.s3.PutText("chosen/a%20b/k*", "text", s3test.Meta{})
		const order = `{"bucket": "chosen", "prefix": "a%20b/"}`
		var started admin.PrewarmTask
		w.admin(0, http.MethodPost, "cache/prewarm", web.Body(order)).RequireJSON(&started)
		if got := slices.Concat(w.explain(0, "chosen", "a%20b/k*").Warnings, started.Warnings, w.warm(0, order).Warnings); len(got) > 0 {
			w.t.Errorf("got the warnings %q, want none", got)
		}
	})
}

func TestPrewarmingWarnsOfFailedReads(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.s3.PutText("chosen/img/a", "text", s3test.Meta{})
		w.s3.PutText("chosen/img/b", "text", s3test.Meta{})
		w.s3.Script("chosen", "img/b", s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
		want := []string{"1 of 2 objects could not be read"}
		if got := w.warm(0, `{"bucket": "chosen", "prefix": "img/"}`).Warnings; !slices.Equal(got, want) {
			w.t.Errorf("got the warnings %q, want %q", got, want)
		}
	})
}
