package s3client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// TestInconsistentAnswers has S3 contradict the request in all known ways. Answers that only differ
// in form are accepted.
func TestInconsistentAnswers(t *testing.T) {
	const size = 10_000
	etag := s3test.ETag(pattern.Object{Bucket: "b", Key: "dir/k", Size: size})
	whole, part := object.Fetch{}, object.Fetch{From: 1000, To: 2000, IfMatch: etag}
	head := func(field, value string) s3test.Stub { return s3test.Stub{Header: http.Header{field: {value}}} }
	copied := http.Header{"Content-Range": {"bytes 1000-1999/10000"}}
	cases := []struct {
		name  string
		stub  s3test.Stub
		fetch object.Fetch
		want  error
	}{
		{"right whole", s3test.Stub{}, whole, nil},
		{"right part", s3test.Stub{}, part, nil},
		{"200 to a part", s3test.Stub{IgnoreRange: true}, part, nil},
		{"200 to a beginning", s3test.Stub{IgnoreRange: true}, object.Fetch{To: 2000}, nil},
		{"200 to a part, without length", s3test.Stub{IgnoreRange: true, NoLength: true}, part, nil},
		{
			"200 to a part past its end",
			s3test.Stub{IgnoreRange: true},
			object.Fetch{From: 1000, To: size + 1, IfMatch: etag},
			object.ErrBroken,
		},
		{
			"200 to a part past its end, without length",
			s3test.Stub{IgnoreRange: true, NoLength: true},
			object.Fetch{From: 1000, To: size + 1, IfMatch: etag},
			object.ErrBroken,
		},
		{"200 with the range that it ignores", s3test.Stub{IgnoreRange: true, Header: copied}, part, nil},
		{"the same without length", s3test.Stub{IgnoreRange: true, NoLength: true, Header: copied}, part, object.ErrBroken},
		{"200 to a part that is everything", s3test.Stub{IgnoreRange: true}, object.Fetch{To: size}, nil},
		{"part is longer", s3test.Stub{Extra: 1}, part, object.ErrBroken},
		{"part is shorter", s3test.Stub{Extra: -1}, part, object.ErrBroken},
		{"part is elsewhere", head("Content-Range", "bytes 1001-2000/10000"), part, object.ErrBroken},
		{"part ends elsewhere", head("Content-Range", "bytes 1000-2000/10000"), part, object.ErrBroken},
		{"part of unknown size", head("Content-Range", "bytes 1000-1999/*"), part, nil},
		{"part past its size", head("Content-Range", "bytes 1000-1999/1999"), part, object.ErrBroken},
		{"part in signs", head("Content-Range", "bytes +1000-1999/10000"), part, object.ErrBroken},
		{"part in other units", head("Content-Range", "items 1000-1999/10000"), part, object.ErrBroken},
		{"part without place", s3test.Stub{Header: http.Header{"Content-Range": nil}}, part, object.ErrBroken},
		{
			"part with two places", s3test.Stub{
				Header: http.Header{"Content-Range": {"bytes 1000-1999/10000", "bytes 0-999/10000"}},
			}, part, object.ErrBroken,
		},
		{"part without length", s3test.Stub{NoLength: true}, part, nil},
		{"whole without length", s3test.Stub{NoLength: true}, whole, nil},
		{"another ETag", head("Etag", `"new"`), part, object.ErrGone},
		{"no ETag", s3test.Stub{Header: http.Header{"Etag": nil}}, part, object.ErrBroken},
		{"another ETag and everything", s3test.Stub{IgnoreRange: true, Header: http.Header{"Etag": {`"new"`}}}, part, object.ErrGone},
		{"412 with another ETag", s3test.Stub{Status: 412, Header: http.Header{"Etag": {`"new"`}}}, part, object.ErrGone},
		{"416 to a pinned part", s3test.Stub{Status: 416, Code: "InvalidRange"}, part, object.ErrGone},
		{"204", s3test.Stub{Status: 204}, whole, object.ErrBroken},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := script(t, size, s3test.Meta{}, nil)
			s.Script("b", "dir/k", c.stub)
			c.fetch.Key = s.key
			got, err := s.Get(within(t), c.fetch, Call{})
			if !errors.Is(err, c.want) {
				t.Fatalf("%v, want %v", err, c.want)
			}
			if err != nil {
				return
			}
			defer got.Body.Close()
			if to := cmp.Or(c.fetch.To, size); got.Offset != c.fetch.From || got.Offset+got.Length != to || got.Size != size {
				t.Errorf("%+v", got)
			}
			if _, err := s.object.CheckReader(got.Body, got.Offset, got.Offset+got.Length); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestPartToAWholeGet(t *testing.T) {
	s := script(t, 1000, s3test.Meta{}, nil)
	s.Script("b", "dir/k", s3test.Stub{Status: 206, Code: "x"})
	if _, err := s.Get(within(t), object.Fetch{Key: s.key}, Call{}); !errors.Is(err, object.ErrBroken) {
		t.Error(err)
	}
}

// If S3 never sends a length, the client finds it out. A body without a length is either complete
// or an error.
func TestWithoutLengths(t *testing.T) {
	unsized := s3test.Stub{NoLength: true}
	unplaced := s3test.Stub{NoLength: true, IgnoreRange: true}
	for _, c := range []struct {
		name string
		size int64
		etag string
		stub s3test.Stub
		get  error
		head error
	}{
		{"empty", 0, "", unsized, nil, nil},
		{"short", 1000, "", unsized, nil, nil},
		{"just buffered", maxBuffered, "", unsized, nil, nil},
		{"long", maxBuffered + 1, "", unsized, nil, nil},
		{"long without ranges", maxBuffered + 1, "", unplaced, object.ErrBroken, object.ErrBroken},
		{"short without ranges", 1000, "", unplaced, nil, object.ErrBroken},
		{"short and weak", 1000, `W/"1"`, unsized, nil, nil},
		{"long and weak", maxBuffered + 1, `W/"1"`, unsized, object.ErrBroken, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := script(t, c.size, s3test.Meta{ETag: c.etag}, nil)
			s.Everything(&c.stub)
			info, err := s.Head(within(t), s.key, Call{})
			if !errors.Is(err, c.head) || err == nil && info.Size != c.size {
				t.Errorf("HEAD: %+v, %v", info, err)
			}
			got, err := s.Get(within(t), object.Fetch{Key: s.key}, Call{})
			if !errors.Is(err, c.get) {
				t.Fatalf("%v, want %v", err, c.get)
			}
			if err != nil {
				return
			}
			defer got.Body.Close()
			if _, err := s.object.CheckReader(got.Body, 0, c.size); err != nil ||
				got.Size != c.size || got.Length != c.size || got.Info.Size != c.size {
				t.Errorf("%+v: %v", got, err)
			}
			if c.etag == "" && got.Info.Version != object.VersionOf(got.ETag, c.size) {
				t.Error("another version than with a length")
			}
		})
	}
}

// If a body ends with its connection, a truncated one looks complete.
func TestBodyWithoutAnEnd(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, text, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		fmt.Fprint(text, "HTTP/1.1 200 OK\r\nETag: \"e\"\r\nConnection: close\r\n\r\nhalf of it")
		text.Flush()
		conn.Close()
	}))
	defer s3.Close()
	c := connect(t, s3.URL, nil)
	if got, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{}); !errors.Is(err, object.ErrBroken) {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestOverwrite replaces a real object: If-Match detects it.
func TestOverwrite(t *testing.T) {
	s := script(t, 10_000, s3test.Meta{}, nil)
	info, err := s.Head(within(t), s.key, Call{})
	if err != nil {
		t.Fatal(err)
	}
	s.Put(pattern.Object{Bucket: "b", Key: "dir/k", Version: "2", Size: 5000}, s3test.Meta{})
	fetch := object.Fetch{Key: s.key, From: 4000, To: 6000, IfMatch: info.ETag}
	if _, err := s.Get(within(t), fetch, Call{}); !errors.Is(err, object.ErrGone) {
		t.Errorf("If-Match kept: %v", err)
	}
	s.Script("b", "dir/k", s3test.Stub{IgnoreIfMatch: true})
	if _, err := s.Get(within(t), fetch, Call{}); !errors.Is(err, object.ErrGone) {
		t.Errorf("If-Match ignored: %v", err)
	}
}

// TestA200WithAContentRangeIsAPart has a store that sends 200 in place of 206.
func TestA200WithAContentRangeIsAPart(t *testing.T) {
	const text = "0123456789"
	for name, c := range map[string]struct {
		fetch              object.Fetch
		contentRange, body string
		want               string // "" for an error
	}{
		"the first bytes":       {object.Fetch{To: 4}, "bytes 0-3/10", "0123", "0123"},
		"later bytes":           {object.Fetch{From: 2, To: 4}, "bytes 2-3/10", "23", "23"},
		"a cold range":          {object.Fetch{Range: object.Range{Kind: object.FromTo, Last: 3}}, "bytes 0-3/10", "0123", "0123"},
		"a cold suffix":         {object.Fetch{Range: object.Range{Kind: object.Suffix, Last: 2}}, "bytes 8-9/10", "89", "89"},
		"an ignored range":      {object.Fetch{From: 2, To: 4}, "bytes 0-9/10", text, "23"},
		"an echoed range":       {object.Fetch{From: 2, To: 4}, "bytes 2-3/10", text, "23"},
		"a part of a whole GET": {object.Fetch{}, "bytes 0-3/10", "0123", ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", `"1"`)
			w.Header().Set("Content-Range", c.contentRange)
			fmt.Fprint(w, c.body)
		}))
		t.Cleanup(server.Close)
		c.fetch.Key.Name = "k"
		got, err := connect(t, server.URL, nil).Get(within(t), c.fetch, Call{})
		if err != nil {
			if c.want != "" || !errors.Is(err, object.ErrBroken) {
				t.Errorf("%s: got %v, want %q", name, err, c.want)
			}
			continue
		}
		body, _ := io.ReadAll(got.Body)
		if got.Body.Close(); string(body) != c.want || got.Size != int64(len(text)) {
			t.Errorf("%s: got %q of %d bytes, want %q of %d", name, body, got.Size, c.want, len(text))
		}
	}
}
