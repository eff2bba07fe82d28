package object

import (
	"path"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestTheSecondReadingOfAName(t *testing.T) {
	for _, c := range []struct {
		name, want            string
		staysInside, isObject bool
	}{
		{"a/b.txt", "a/b.txt", true, true},
		{"a/", "a/", true, true},
		{"..a/b../...", "..a/b../...", true, true},
		{"up/../and/./down.bin", "and/down.bin", true, true},
		{"/a//b//", "a/b/", true, true},
		{`a\b\`, "a/b/", true, true},
		{"a/b/.", "a/b", true, true},
		{"a.versions/readme", "a.versions/readme", true, true},
		{".uploads/photo.jpg", ".uploads/photo.jpg", true, true},
		{`a.versions\v_1`, "a.versions/v_1", true, false},
		{"./.uploads/7/0001_x.part/", ".uploads/7/0001_x.part/", true, false},
		{"", "", true, false},
		{".", "", true, false},
		{"/", "", true, false},
		{"a/../", "", true, false},
		{"..", "", false, false},
		{"../priv/a", "priv/a", false, false},
		{"a/../../pub/a", "pub/a", false, false},
		{`a\b/../c`, "a/c", false, false},
		{`a/b\..\c`, "a/c", false, false},
	} {
		got, staysInside, isObject := Resolve(c.name), StaysInside(c.name), IsOfObject(c.name)
		if got != c.want || staysInside != c.staysInside || isObject != c.isObject {
			t.Errorf("%q: got %q, inside %t, object %t; want %q, %t, %t",
				c.name, got, staysInside, isObject, c.want, c.staysInside, c.isObject)
		}
	}
}

// A store may or may not take a backslash for a slash before it cleans the whole path.
func TestNoStoreReadsAnAcceptedNameOutsideOfItsBucket(t *testing.T) {
	part := rapid.SampledFrom([]string{"a", "bucket", ".", "..", "/", "/", `\`})
	rapid.Check(t, func(t *rapid.T) {
		name := strings.Join(rapid.SliceOfN(part, 1, 10).Draw(t, "parts"), "")
		if !IsOfObject(name) {
			return
		}
		if got := path.Clean("/bucket/" + name); !strings.HasPrefix(got, "/bucket/") {
			t.Fatalf("%q: a store reads %q, want a name in the bucket", name, got)
		}
		want := path.Clean("/bucket/" + strings.ReplaceAll(name, `\`, "/"))
		if got := "/bucket/" + strings.TrimSuffix(Resolve(name), "/"); got != want {
			t.Fatalf("%q: got %q, want %q", name, got, want)
		}
	})
}

func TestAPlainNameIsResolvedWithoutAnAllocation(t *testing.T) {
	if got := testing.AllocsPerRun(10, func() { _ = IsOfObject("photos/2026/.hidden/a.b.jpg") }); got != 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}
