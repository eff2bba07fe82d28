package s3client

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
)

func TestS3GetsExactlyTheQuery(t *testing.T) {
	for query, sent := range map[string]bool{
		"partNumber=1&uploadId=a%20b%2B": true, "uploads": true, "z=1&a=2&a=1": true, "": true,
		"uploadId=;": false, "uploadId=%zz": false, "retention&a;b": false, "a=1#&uploadId=u": false, "a= b": false, "a=é": false,
	} {
		s3 := newWriteLog(t, nil)
		w := putOf([]byte("text"))
		w.Query = query
		_, err := connect(t, s3.URL, nil).Write(within(t), w, Call{})
		switch stored := s3.stored(); {
		case !sent && (!errors.Is(err, errQuery) || len(stored) > 0):
			t.Errorf("%q: %v, and S3 got %d requests", query, err, len(stored))
		case sent && (err != nil || stored[0].URL.RawQuery != query):
			t.Errorf("%q: %v, S3 got %v", query, err, stored)
		}
	}
}

func TestRequesterPays(t *testing.T) {
	for _, pays := range []bool{true, false} {
		s3 := newWriteLog(t, func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Length", "0") // or a GET would follow each HEAD
			return false
		})
		c := connect(t, s3.URL, func(o *Options) { o.RequesterPays = pays })
		key := object.Key{Name: "k"}
		_, _ = c.Head(within(t), key, Call{}) // the empty answers do not matter
		if got, err := c.Get(within(t), object.Fetch{Key: key}, Call{}); err == nil {
			got.Body.Close()
		}
		for _, operation := range []object.Operation{
			object.ListObjectsV2, object.ListObjects, object.GetObjectTagging, object.GetObjectAttributes,
		} {
			_, _ = c.Query(within(t), object.Query{Operation: operation, Key: key, Attributes: object.Attributes{Names: "ETag"}}, Call{})
		}
		_ = c.Probe(within(t), Call{})
		c.fetchCORS(within(t), object.CORSQuery{Origin: "https://app.test", Method: http.MethodGet}, "k")
		w := putOf([]byte("text"))
		w.Header = []object.Field{{Name: "x-amz-request-payer", Value: "the client's"}}
		_, _ = c.Write(within(t), w, Call{})
		const own = 9
		_, _ = c.Write(within(t), signedWrite(http.MethodDelete), Call{})
		_, _ = c.Permit(within(t), signedWrite(http.MethodGet), Call{})
		_, _ = c.listBuckets(within(t), Call{})
		stored := s3.stored()
		if len(stored) != own+3 {
			t.Fatalf("%d requests", len(stored))
		}
		for i, r := range stored {
			want := ""
			if pays && i < own {
				want = "requester"
			}
			signed := strings.Contains(r.Header.Get("Authorization"), "x-amz-request-payer")
			if got := strings.Join(r.Header[requestPayer], ","); got != want || signed != (want != "") {
				t.Errorf("requester pays: %t; %s %s has %q, signed: %t", pays, r.Method, r.RequestURI, got, signed)
			}
		}
	}
}

func TestATabIsSentUnchangedAndSignedAsASpace(t *testing.T) {
	s3 := newWriteLog(t, func(_ http.ResponseWriter, q *http.Request) bool {
		seen := q.Clone(q.Context())
		if got := seen.Header.Get("X-Amz-Meta-A"); got != "a\tb \tc" {
			t.Errorf("S3 got the value %q, want it unchanged", got)
		}
		seen.Header.Set("X-Amz-Meta-A", "a b c")
		if !signedBy(seen, "AKID", "SECRET") {
			t.Error("the signature is not valid for the value with spaces")
		}
		return false
	})
	w := putOf([]byte("text"))
	w.Header = append(w.Header, object.Field{Name: "X-Amz-Meta-A", Value: "a\tb \tc"})
	if _, err := connect(t, s3.URL, nil).Write(within(t), w, Call{}); err != nil || len(s3.stored()) != 1 {
		t.Errorf("got %v and %d uploads, want one upload", err, len(s3.stored()))
	}
}
