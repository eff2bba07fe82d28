package s3client

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
)

// Ceph verifies only the last line of a header, so it takes a request with two lines for one with wrong keys.
func TestSignedRequestsHaveEachHeaderInOneLine(t *testing.T) {
	s3 := newWriteLog(t, func(w http.ResponseWriter, q *http.Request) bool {
		for name, lines := range q.Header {
			if len(lines) > 1 {
				t.Errorf("%s %s: got %s in the lines %q, want one line", q.Method, q.RequestURI, name, lines)
			}
		}
		w.Header().Set("Content-Length", "0") // or a GET would follow each HEAD
		return false
	})
	c := connect(t, s3.URL, func(o *Options) { o.RequesterPays = true })
	key := object.Key{Name: "k"}
	_, _ = c.Head(within(t), key, Call{}) // the empty responses do not matter
	if got, err := c.Get(within(t), object.Fetch{Key: key}, Call{}); err == nil {
		got.Body.Close()
	}
	_ = c.Probe(within(t), Call{})
	_, _ = c.listBuckets(within(t), Call{})
	for _, operation := range []object.Operation{
		object.ListObjectsV2, object.ListObjects, object.GetObjectTagging, object.GetObjectAttributes,
	} {
		_, _ = c.Query(within(t), object.Query{
			Operation: operation, Key: key, List: object.List{RestoreStatus: true}, Attributes: object.Attributes{Names: "ETag,ObjectSize"},
		}, Call{})
	}
	copied, forwarded := putOf(nil), putOf(nil)
	copied.Source, forwarded.Method, forwarded.Query = &object.Key{Bucket: "b", Name: "from"}, http.MethodGet, "acl="
	writes := []*object.Write{putOf([]byte("text")), withCRC32(putOf([]byte("text"))), copied, forwarded}
	for _, w := range writes {
		w.Header = []object.Field{
			{Name: "X-Amz-Meta-A", Value: "1\t2"},
			{Name: "x-amz-meta-a", Value: "3"},
			{Name: "Content-Encoding", Value: "gzip"},
			{Name: "Content-Encoding", Value: "br"},
		}
		_, _ = c.Write(within(t), w, Call{})
	}
	joined := map[string]int{}
	for _, q := range s3.stored() {
		meta := q.Header.Get("X-Amz-Meta-A")
		joined[meta+q.Header.Get("X-Amz-Object-Attributes")]++
		if meta != "" {
			q.Header.Set("X-Amz-Meta-A", strings.ReplaceAll(meta, "\t", " "))
		}
		if !signedBy(q.Request, "AKID", "SECRET") {
			t.Errorf("%s %s: the signature is not valid", q.Method, q.RequestURI)
		}
	}
	if joined["1\t2,3"] != len(writes) || joined["ETag,ObjectSize"] != 1 || joined[""] != 7 {
		t.Errorf("got the values %#v, want both values in each of %d writes, both attributes once, and 7 other requests", joined, len(writes))
	}
}
