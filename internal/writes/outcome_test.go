package writes

import (
	"testing"
	"time"

	"rookery/internal/object"
)

func TestRefusedDeletionsAreNotPurged(t *testing.T) {
	refusal := func(key, code string) string { return "<Error><Key>" + key + "</Key><Code>" + code + "</Code></Error>" }
	for _, c := range []struct {
		names  []string
		result string
		want   []string
	}{
		{[]string{"k", "l"}, refusal("k", "AccessDenied") + refusal("l", "AccessDenied"), nil},
		{[]string{"/k"}, refusal("k", "AccessDenied"), nil},
		{[]string{"k", "l"}, refusal("l", "AccessDenied"), []string{"0s" + purged}},
		{[]string{"k", "k"}, refusal("k", "AccessDenied"), []string{"0s" + purged}}, // two versions
		{[]string{"k"}, refusal("k", "InternalError"), []string{"0s" + purged}},
		{[]string{"k"}, "<Error>", []string{"0s" + purged}},
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.document = "<DeleteResult>" + c.result + "</DeleteResult>"
			if _, err := w.start().Write(t.Context(),
				&object.Write{Key: object.Key{Bucket: "b"}, Method: "POST", Changes: c.names}); err != nil {
				t.Error(err)
			}
			w.pass(20 * time.Minute)
			w.expect(append([]string{"0s S3 "}, c.want...)...)
		})
	}
}

// TestFailedWriteOfAStranger sends a write that its client has signed for S3. S3 answers 500, and stores the object
// 2 minutes later.
func TestFailedWriteOfAStranger(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.s3 = func() error { return &object.OriginError{Status: 500} }
		signed := *req
		signed.Signed = &object.Signed{}
		if _, err := w.start().Write(t.Context(), &signed); err == nil {
			t.Error("no error")
		}
		w.pass(2 * time.Minute)
		w.expect("0s S3 k")
		w.changed.Store(true)
		w.pass(20 * time.Minute)
		w.expect("5m0s"+purged, "15m0s"+purged)
	})
}

func TestNamesThatStoresCleanArePurgedToo(t *testing.T) {
	for name, want := range map[string]string{
		"/k":    " purge b:/k twin:/k b:k twin:k",
		"a/./k": " purge b:a/./k twin:a/./k b:a/k twin:a/k",
		`a\k`:   ` purge b:a\k twin:a\k b:a/k twin:a/k`,
		`a\//k`: ` purge b:a\//k twin:a\//k b:a\/k twin:a\/k b:a/k twin:a/k`,
		"a/":    " purge b:a/ twin:a/",
	} {
		bubble(t, func(t *testing.T, w *world) {
			odd := *req
			odd.Changes = []string{name}
			if _, err := w.start().Write(t.Context(), &odd); err != nil {
				t.Error(err)
			}
			w.expect("0s S3 k", "0s"+want)
		})
	}
}
