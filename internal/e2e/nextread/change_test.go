package nextread

import (
	"net/http"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit/s3test"
)

func TestAnExplanationSaysWhatHasChangedAtS3(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		expect := func(when, name, change, xCache string) {
			for node := range nodeIPs {
				v := w.explain(node, "chosen", name)
				if (v.Change == "") != (change == "") || !strings.Contains(v.Change, change) || v.NextReads[1].XCache != xCache {
					w.t.Errorf("%s, rook-%d: got %+v, want the change %q and a %s", when, node, v, change, xCache)
				}
			}
		}
		for _, name := range []string{"replaced", "deleted"} {
			w.s3.PutText("chosen/"+name, "old", s3test.Meta{})
			w.read(0, admin.WithChecksums, http.MethodGet, "chosen/"+name)
			expect("at first", name, "", "HIT")
		}
		w.read(0, admin.WithChecksums, http.MethodGet, "chosen/created")
		w.s3.PutText("chosen/created", "text", s3test.Meta{})
		w.s3.PutText("chosen/replaced", "longer", s3test.Meta{})
		w.s3.Delete("chosen", "deleted")
		expect("after the creation", "created", "can be read now, after a 404", "HIT")
		expect("after the deletion", "deleted", "has been deleted at S3", "HIT")
		expect("after the write", "replaced", "and 3 bytes, and now has", "HIT")
		w.folder(0, "chosen")
		expect("after a list", "replaced", "and 3 bytes, and now has", "MISS")
		w.read(0, admin.WithChecksums, http.MethodGet, "chosen/replaced")
		expect("after a read", "replaced", "", "HIT")

		w.s3.Script("chosen", "replaced", s3test.Stub{Status: http.StatusNotImplemented})
		if v := w.explain(0, "chosen", "replaced"); !strings.Contains(v.Text, "unknown whether it has changed") || len(v.Reasons) > 0 {
			w.t.Errorf("while S3 fails: got %+v, want a hit of which it is unknown whether it has changed", v)
		}
	})
}
