package s3client

import (
	"errors"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// TestAnObjectWhoseOwnETagIsRefused scripts the responses that follow a 412 without an ETag.
func TestAnObjectWhoseOwnETagIsRefused(t *testing.T) {
	const size = 10_000
	o := pattern.Object{Bucket: "b", Key: "dir/k", Size: size}
	with := func(field, value string) s3test.Stub { return s3test.Stub{Header: http.Header{field: {value}}} }
	fromZero := with("Content-Range", "bytes 0-1999/10000")
	for name, c := range map[string]struct {
		head, get s3test.Stub
		want      error
		requests  int
	}{
		"a right range":              {requests: 3},
		"a range that begins at 0":   {get: fromZero, requests: 3},
		"another end":                {get: with("Content-Range", "bytes 0-999/10000"), want: object.ErrBroken, requests: 3},
		"another total":              {get: with("Content-Range", "bytes 0-1999/20000"), want: object.ErrBroken, requests: 3},
		"a body that begins at 0":    {get: s3test.Stub{Header: fromZero.Header, Extra: 1000}, want: object.ErrBroken, requests: 3},
		"no length":                  {get: s3test.Stub{Header: fromZero.Header, NoLength: true}, want: object.ErrBroken, requests: 3},
		"overwritten before":         {head: with("Etag", `"new"`), want: object.ErrGone, requests: 2},
		"deleted before":             {head: s3test.Stub{Status: 404}, want: object.ErrGone, requests: 2},
		"overwritten after the HEAD": {get: with("Etag", `"new"`), want: object.ErrGone, requests: 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := script(t, size, s3test.Meta{}, nil)
			s.Script("b", o.Key, s3test.Stub{Status: 412}, c.head, c.get, c.get)
			fetch := object.Fetch{Key: s.key, From: 1000, To: 2000, IfMatch: s3test.ETag(o)}
			for more := range 2 { // the second GET needs neither the 412 nor the HEAD
				got, err := s.Get(within(t), fetch, Call{})
				if requests := s.Count("", "b", o.Key); !errors.Is(err, c.want) || requests != c.requests+more {
					t.Fatalf("got %v after %d requests, want %v after %d", err, requests, c.want, c.requests+more)
				}
				if err != nil {
					return
				}
				_, err = o.CheckReader(got.Body, fetch.From, fetch.To)
				if got.Body.Close(); err != nil || got.Offset != fetch.From || got.Size != size {
					t.Errorf("got %+v and %v, want the requested range", got, err)
				}
			}
		})
	}
}

func TestOnlyARefusedETagExcusesARangeThatBeginsAt0(t *testing.T) {
	o := pattern.Object{Bucket: "b", Key: "dir/k", Size: 10_000}
	s := script(t, o.Size, s3test.Meta{}, nil)
	s.Script("b", o.Key, s3test.Stub{Header: http.Header{"Content-Range": {"bytes 0-1999/10000"}}})
	_, err := s.Get(within(t), object.Fetch{Key: s.key, From: 1000, To: 2000, IfMatch: s3test.ETag(o)}, Call{})
	if !errors.Is(err, object.ErrBroken) {
		t.Errorf("got %v, want %v", err, object.ErrBroken)
	}
}
