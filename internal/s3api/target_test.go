package s3api

import (
	"errors"
	"strings"
	"testing"
)

func TestParseTarget(t *testing.T) {
	cases := []struct {
		raw, host         string
		path, query, from string // from is the resulting host
	}{
		{"/a/b", "h", "/a/b", "", "h"},
		{"/", "h", "/", "", "h"},
		{"//a", "h", "//a", "", "h"},
		{"/a//b/../c/./d/", "h", "/a//b/../c/./d/", "", "h"},
		{"/a%2Fb", "h", "/a/b", "", "h"},
		{"/a%2fb", "h", "/a/b", "", "h"},
		{"/a%252Fb", "h", "/a%2Fb", "", "h"},
		{"/a+b%2Bc%20d", "h", "/a+b+c d", "", "h"},
		{"/%E2%82%AC/\u20ac", "h", "/\u20ac/\u20ac", "", "h"},
		{"/nul%00", "h", "/nul\x00", "", "h"},
		{"/a?b=c?d", "h", "/a", "b=c?d", "h"},
		{"/a%3Fb", "h", "/a?b", "", "h"},
		{"/a#b", "h", "/a#b", "", "h"},
		{"http://other:81/a%20b?q", "h", "/a b", "q", "other:81"},
		{"HTTPS://other", "h", "/", "", "other"},
		{"http://other?q=1", "h", "/", "q=1", "other"},
		{"http://other//a", "h", "//a", "", "other"},
	}
	for _, c := range cases {
		got, err := ParseTarget(c.raw, c.host)
		raw, _, _ := strings.Cut(c.raw, "?")
		if _, after, isAbsolute := strings.Cut(raw, "://"); isAbsolute {
			_, after, _ = strings.Cut(after, "/")
			raw = "/" + after
		}
		if want := (Target{Host: c.from, RawPath: raw, Path: c.path, Query: c.query}); err != nil || got != want {
			t.Errorf("%q: %+v, %v, want %+v", c.raw, got, err, want)
		}
	}
	for _, raw := range []string{
		"", "*", "a/b", "host:443", "/%", "/%2", "/%zz", "/%2z",
		"/%z2", "/%ff", "/\xff", "/%C0%AF", "http:///a", "http://u:p@h/a", "ftp://h/a",
	} {
		if got, err := ParseTarget(raw, "h"); !errors.Is(err, ErrInvalidURI) {
			t.Errorf("%q: %+v, %v, want InvalidURI", raw, got, err)
		}
	}
}

func TestWithSpaces(t *testing.T) {
	for _, c := range []struct{ raw, name, want string }{
		{"/b/a+b", "a+b", "a b"},
		{"/b/a%2Bb+%20c", "a+b+ c", "a+b  c"},
		{"/b+/a", "a", "a"},
		{"/b+", "", ""},
	} {
		target, err := ParseTarget(c.raw, "h")
		if got := target.WithSpaces(c.name); err != nil || got != c.want {
			t.Errorf("%s: %q, %v, want %q", c.raw, got, err, c.want)
		}
	}
}

func TestUnambiguous(t *testing.T) {
	for _, c := range []struct {
		raw         string
		plusIsSpace bool
		want        string
	}{
		{"/b/%7Ea!?z&a=%7e", false, "/b/%7Ea!?z&a=%7e"},
		{"/b/a+b?x=1", false, "/b/a%2Bb?x=1"},
		{"/b/a+b?x=1", true, "/b/a%20b?x=1"},
		{"/b/k?uploadId=a;b&z", false, "/b/k?uploadId=a%3Bb&z="},
		{"/b/k?versionId=a+b&prefix=a+b", false, "/b/k?versionId=a%2Bb&prefix=a%20b"},
		{"/b/k?x=#&tagging", false, "/b/k?x=%23&tagging="},
	} {
		target, err := ParseTarget(c.raw, "h")
		if path, query := target.Unambiguous(c.plusIsSpace); err != nil || path+"?"+query != c.want {
			t.Errorf("%s: %s?%s, %v, want %s", c.raw, path, query, err, c.want)
		}
	}
}
