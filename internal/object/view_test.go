package object

import (
	"slices"
	"testing"
)

func TestViewOfAPrefix(t *testing.T) {
	whole, part := View{"all", "acme", "", false}, View{"team", "acme", "team-a/", false}
	for _, c := range []struct {
		view      View
		name, key string
		isInside  bool
	}{
		{whole, "a/../b", "a/../b", true},
		{part, "x/y", "team-a/x/y", true},
		{part, "/x", "team-a//x", true},
		{part, "x..y", "team-a/x..y", true},
		{part, "../team-b/x", "team-a/../team-b/x", false},
		{part, "x/..", "team-a/x/..", false},
		{part, `x\..\..\y`, `team-a/x\..\..\y`, false},
	} {
		key, ok := c.view.Key(c.name)
		if key != c.key || ok != c.isInside {
			t.Errorf("%s %q: %q %t", c.view.Name, c.name, key, ok)
		}
		if name, ok := c.view.ShownAs(key); name != c.name || !ok {
			t.Errorf("%s %q comes back as %q %t", c.view.Name, c.name, name, ok)
		}
	}
	for _, key := range []string{"team-a/", "team-ab/x", "team-a", "other/team-a/x"} {
		if name, ok := part.ShownAs(key); ok {
			t.Errorf("%q is shown as %q", key, name)
		}
	}
}

func TestObjectsThatSeveralBucketsShow(t *testing.T) {
	all := Views{
		{"all", "acme", "", false},
		{"all", "copy", "", false},
		{"team", "acme", "team-a/", false},
		{"team", "acme", "team-a/", false},
		{"part", "acme", "team-a/x/", false},
		{"else", "other", "", false},
	}
	for _, c := range []struct {
		of   Key
		want []Key
	}{
		{
			Key{Bucket: "all", Name: "team-a/x/y"},
			[]Key{{Bucket: "all", Name: "team-a/x/y"}, {Bucket: "team", Name: "x/y"}, {Bucket: "part", Name: "y"}},
		},
		{
			Key{Bucket: "part", Name: "y"},
			[]Key{{Bucket: "all", Name: "team-a/x/y"}, {Bucket: "team", Name: "x/y"}, {Bucket: "part", Name: "y"}},
		},
		{Key{Bucket: "team", Name: "y"}, []Key{{Bucket: "all", Name: "team-a/y"}, {Bucket: "team", Name: "y"}}},
		{Key{Bucket: "all", Name: "y"}, []Key{{Bucket: "all", Name: "y"}}},
		{Key{Bucket: "else", Name: "team-a/y"}, []Key{{Bucket: "else", Name: "team-a/y"}}},
		{Key{Bucket: "gone", Name: "y"}, []Key{{Bucket: "gone", Name: "y"}}},
	} {
		if got := all.Twins(c.of); !slices.Equal(got, c.want) {
			t.Errorf("%v: %v, want %v", c.of, got, c.want)
		}
	}
	if got := all.Shown("copy", "a"); !slices.Equal(got, []Key{{Bucket: "all", Name: "a"}}) {
		t.Errorf("a replica's object: %v", got)
	}
}

func TestEveryBucket(t *testing.T) {
	all := Views{{"products", "acme", "", false}, {Every, Every, "x/", false}, {"other", "far", "", false}}
	for _, c := range []struct {
		bucket, key string
		want        []Key
	}{
		{"news", "x/a", []Key{{Bucket: "news", Name: "a"}}},
		{"news", "a", nil},
		{"acme", "x/a", []Key{{Bucket: "products", Name: "x/a"}, {Bucket: "acme", Name: "a"}}},
		{"products", "x/a", nil}, // the configured bucket shows acme
		{"far", "x/a", []Key{{Bucket: "far", Name: "a"}, {Bucket: "other", Name: "x/a"}}},
		{"No Bucket", "x/a", nil},
	} {
		if got := all.Shown(c.bucket, c.key); !slices.Equal(got, c.want) {
			t.Errorf("%s/%s: %v, want %v", c.bucket, c.key, got, c.want)
		}
	}
	if got := all.Twins(Key{Bucket: "acme", Name: "a"}); !slices.Equal(got, []Key{
		{Bucket: "products", Name: "x/a"}, {Bucket: "acme", Name: "a"},
	}) {
		t.Errorf("%v", got)
	}
	for name, want := range map[string]bool{
		"abc": true, "a.b-c0": true, "ab": false, "": false, "Abc": false, "a_b": false, "a..b": false,
		"-abc": false, "abc.": false, "a/b": false, "a@b": false, "abc:80": false, "*": false,
	} {
		if IsBucketName(name) != want {
			t.Errorf("%q", name)
		}
	}
}

func TestForTwinsLeavesOutOnlyIrrelevantViews(t *testing.T) {
	named := Views{
		{Name: "all", Bucket: "acme"},
		{Name: "all", Bucket: "copy"},
		{Name: "team", Bucket: "acme", Prefix: "a/"},
		{Name: "copy", Bucket: "far"},
		{Name: "mirror", Bucket: "copy"},
		{Name: "far", Bucket: "far"},
	}
	for _, all := range []Views{named, append(Views{{Name: Every, Bucket: Every, Prefix: "a/"}}, named...)} {
		byName := all.ForTwins()
		for _, v := range named {
			for _, name := range []string{"x", "a/x"} {
				key := Key{Bucket: v.Name, Name: name}
				if got, want := byName[v.Name].Twins(key), all.Twins(key); !slices.Equal(got, want) {
					t.Errorf("%v has the twins %v, want %v", key, got, want)
				}
			}
		}
	}
}
