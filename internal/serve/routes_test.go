package serve

import (
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

func TestRoutes(t *testing.T) {
	routes, err := newRoutes([]Route{
		{Bucket: "public", PathPrefix: "/public"},
		{Bucket: "deep", PathPrefix: "/public/deep/"},
		{Bucket: "named", PathPrefix: "/other"},
		{Bucket: "bare"},
		{Bucket: "hidden", PathPrefix: "/shown", PrefixOnly: true},
	}, "S3.Example.test")
	if err != nil {
		t.Fatal(err)
	}
	paths := []struct{ path, bucket, name string }{
		{"/public/a", "public", "a"},
		{"/public", "public", ""},
		{"/public/", "public", ""},
		{"/public//a", "public", "/a"},
		{"/public/a/", "public", "a/"},
		{"/publicfoo/a", "", "publicfoo/a"},
		{"/publi", "", "publi"},
		{"/public/dee", "public", "dee"},
		{"/public/deep", "deep", ""},
		{"/public/deep/x", "deep", "x"},
		{"/public/deeper/x", "public", "deeper/x"},
		{"/public//deep/x", "public", "/deep/x"},
		{"/public/../named/x", "public", "../named/x"},
		{"/other/a/b", "named", "a/b"},
		{"/named/a/b", "named", "a/b"}, // S3's path style
		{"/deep/x", "deep", "x"},
		{"/bare/x", "bare", "x"},
		{"/shown/x", "hidden", "x"},
		{"/hidden/x", "", "hidden/x"},
		{"//public/x", "", "/public/x"},
		{"/", "", ""},
	}
	for _, c := range paths {
		b, name := routes.byPath(c.path)
		if got := nameOf(b); got != c.bucket || name != c.name && b != nil {
			t.Errorf("%q: bucket %q key %q, want %q %q", c.path, got, name, c.bucket, c.name)
		}
	}
	hosts := []struct {
		host, bucket string
		virtual      bool
	}{
		{"public.s3.example.test", "public", true},
		{"PUBLIC.s3.EXAMPLE.test:8080", "public", true},
		{"public.s3.example.test.", "public", true},
		{"nobody.s3.example.test", "", true},
		{"s3.example.test", "", false},
		{".s3.example.test", "", false},
		{"publics3.example.test", "", false},
		{"[::1]:8080", "", false},
		{"", "", false},
	}
	for _, c := range hosts {
		b, virtual := routes.virtual(c.host)
		if nameOf(b) != c.bucket || virtual != c.virtual {
			t.Errorf("host %q: %q %t, want %q %t", c.host, nameOf(b), virtual, c.bucket, c.virtual)
		}
	}
}

func nameOf(b *Bucket) string {
	if b == nil {
		return ""
	}
	return b.name
}

func TestRootPrefixMatchesOtherPaths(t *testing.T) {
	routes, err := newRoutes([]Route{{Bucket: "all", PathPrefix: "/"}, {Bucket: "some", PathPrefix: "/a/b"}}, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ path, bucket, name string }{
		{"/x/y", "all", "x/y"},
		{"//x", "all", "/x"},
		{"/a/b/c", "some", "c"},
		{"/a/bc", "all", "a/bc"},
		{"/all/x", "all", "x"},
		{"/", "all", ""},
	} {
		if b, name := routes.byPath(c.path); nameOf(b) != c.bucket || name != c.name {
			t.Errorf("%q: %q %q, want %q %q", c.path, nameOf(b), name, c.bucket, c.name)
		}
	}
}

func TestParentSegments(t *testing.T) {
	for path, want := range map[string]bool{
		"/a/../b": true, "/..": true, "/a/..": true, `/a\..\b`: true, "/a/..b": false,
		"/a../b": false, "/a/.../b": false, "/a/./b": false, "/a": false,
	} {
		if got := object.HasParent(path); got != want {
			t.Errorf("%s: %t", path, got)
		}
	}
}

func TestRoutesThatSelectTwoBuckets(t *testing.T) {
	cases := []struct {
		name   string
		routes []Route
		domain string
		want   string // part of the error; "" is none
	}{
		{
			"one prefix twice",
			[]Route{{Bucket: "a", PathPrefix: "/p"}, {Bucket: "b", PathPrefix: "/p/"}},
			"", `bucket "b": the path "/p/" already selects bucket "a"`,
		},
		{
			"a prefix that is another's name",
			[]Route{{Bucket: "a", PathPrefix: "/b"}, {Bucket: "b", PathPrefix: "/x"}},
			"", `already selects bucket "a"`,
		},
		{
			"the same name twice",
			[]Route{{Bucket: "a", PathPrefix: "/x"}, {Bucket: "a", PathPrefix: "/y"}},
			"", `already selects bucket "a"`,
		},
		{"the same name twice, in no path", []Route{
			{Bucket: "a", PathPrefix: "/x", PrefixOnly: true}, {Bucket: "a", PathPrefix: "/y", PrefixOnly: true},
		}, "", "the name is given twice"},
		{
			"a prefix that is another's name, but in no path",
			[]Route{{Bucket: "a", PathPrefix: "/b"}, {Bucket: "b", PathPrefix: "/x", PrefixOnly: true}},
			"", "",
		},
		{
			"names that make one host",
			[]Route{{Bucket: "a", PathPrefix: "/x"}, {Bucket: "A", PathPrefix: "/y"}},
			"d.test", `the host "a.d.test" already selects`,
		},
		{"the same without a domain", []Route{{Bucket: "a", PathPrefix: "/x"}, {Bucket: "A", PathPrefix: "/y"}}, "", ""},
		{"a prefix without its slash", []Route{{Bucket: "a", PathPrefix: "x"}}, "", "does not begin with a slash"},
		{"a name with a slash", []Route{{Bucket: "a/b", PathPrefix: "/x"}}, "", "no slash"},
		{"no name", []Route{{Bucket: "", PathPrefix: "/x"}}, "", "not empty"},
		{"prefix and name the same", []Route{{Bucket: "a", PathPrefix: "/a"}}, "", ""},
	}
	for _, c := range cases {
		_, err := newRoutes(c.routes, c.domain)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", c.name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// FuzzPath compares the path with net/url's decoder, and checks that each encoding of a name gives
// the same key. S3 decodes once, so two targets are the same key exactly if they decode to the same
// bytes.
func FuzzPath(f *testing.F) {
	for _, seed := range []string{
		"/public/a", "/public//a/", "/public/%2e%2e/x", "/public/a%252Fb", "/public/%zz",
		"/public/+%20", "http://h/public/x", "*", "/publicfoo", "/public/%ff", "/public?versionId=%",
	} {
		f.Add(seed, uint64(3))
	}
	routes, err := newRoutes([]Route{{Bucket: "public", PathPrefix: "/public"}, {Bucket: "all", PathPrefix: "/"}}, "")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, raw string, which uint64) {
		got, err := s3api.ParseTarget(raw, "h")
		if err != nil {
			checkRefused(t, raw)
			return
		}
		if !strings.HasPrefix(got.Path, "/") || !utf8.ValidString(got.Path) {
			t.Fatalf("%q: path %q", raw, got.Path)
		}
		if strings.HasPrefix(raw, "/") {
			rawPath, _, _ := strings.Cut(raw, "?")
			if want, err := url.PathUnescape(rawPath); err != nil || want != got.Path {
				t.Fatalf("%q: %q, net/url: %q, %v", raw, got.Path, want, err)
			}
		}
		again, err := s3api.ParseTarget(encode(got.Path, which), "h")
		if err != nil || again.Path != got.Path {
			t.Fatalf("%q written as %q: %q, %v", got.Path, encode(got.Path, which), again.Path, err)
		}
		b, name := routes.byPath(got.Path)
		whole := "/" + name
		if b.name == "public" {
			whole = "/public" + whole
		}
		if whole != got.Path && whole != got.Path+"/" {
			t.Fatalf("%q: bucket %q and key %q do not make the path again", got.Path, b.name, name)
		}
	})
}

// checkRefused fails unless there is a reason to refuse the target.
func checkRefused(t *testing.T, raw string) {
	path, _, _ := strings.Cut(raw, "?")
	if plain, err := url.PathUnescape(path); strings.HasPrefix(raw, "/") && err == nil && utf8.ValidString(plain) {
		t.Fatalf("%q refused", raw)
	}
}

// encode writes a path with escapes. The bits of which select the bytes that are escaped without need.
func encode(path string, which uint64) string {
	const digits = "0123456789ABCDEF0123456789abcdef"
	var b strings.Builder
	for i := range len(path) {
		c := path[i]
		chosen := which>>(uint(i)%64)&1 == 1 && i > 0
		if chosen || c == '%' || c == '?' {
			set := digits[16*(i%2):]
			b.Write([]byte{'%', set[c>>4], set[c&15]})
			continue
		}
		b.WriteByte(c)
	}
	return b.String()
}
