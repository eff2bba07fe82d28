package inprocess

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const taggingCount = "X-Amz-Tagging-Count"

// taggedObject is a store's object whose tags only a privileged reader sees. Its 304 does not show them.
type taggedObject struct{ isPrivileged atomic.Bool }

func (o *taggedObject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("ETag", `"1"`)
	w.Header().Set("Last-Modified", "Mon, 01 Jan 2001 00:00:00 GMT")
	switch {
	case r.Method == http.MethodPost:
		_, _ = w.Write([]byte("<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>"))
	case r.Method == http.MethodPut:
	case r.Header.Get("If-None-Match") == `"1"`:
		w.WriteHeader(http.StatusNotModified)
	default:
		if o.isPrivileged.Load() {
			w.Header().Set(taggingCount, "1")
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("content"))
	}
}

// TestAGetShowsTheTagsOrTheLockOfAWrite has a client that may not see them fill the cache after the write.
func TestAGetShowsTheTagsOrTheLockOfAWrite(t *testing.T) {
	for name, c := range map[string]struct {
		method, query string
		header        []string
		want          string
	}{
		"tags":                {method: "PUT", query: "tagging=", want: "1"},
		"a retention":         {method: "PUT", query: "retention=", want: "1"},
		"a legal hold":        {method: "PUT", query: "legal-hold=", want: "1"},
		"an upload with tags": {method: "PUT", header: []string{"X-Amz-Tagging", "a=b"}, want: "1"},
		"parts with a lock":   {method: "POST", query: "uploads=", header: []string{"X-Amz-Object-Lock-Legal-Hold", "ON"}, want: "1"},
		"a plain upload":      {method: "PUT"}, // its reads are still confirmed without a byte
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keys := strings.Replace(keysOfS3, "addressing: path", "addressing: path, trust_304: true", 1)
			stored := new(taggedObject)
			f := newForwarding(t, forwardingOptions{keys: keys}, stored.ServeHTTP)
			f.expect(http.StatusOK, "", c.method, c.query, c.header...)
			if c.method == http.MethodPost {
				f.expect(http.StatusOK, "", c.method, "uploadId=u")
			}
			f.expect(http.StatusOK, "content", http.MethodGet, "")
			stored.isPrivileged.Store(true)
			res := f.open(http.MethodGet, "", "", "Referer", "another-client") // so that no remembered permission applies
			defer res.Body.Close()
			if got := res.Header.Get(taggingCount); res.StatusCode != http.StatusOK || got != c.want {
				t.Errorf("got %d with %s: %q, want 200 with %q", res.StatusCode, taggingCount, got, c.want)
			}
		})
	}
}
