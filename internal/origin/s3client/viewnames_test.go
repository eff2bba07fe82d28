package s3client

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// A client of a bucket with a prefix reads and lists only what is below it, under names without it.
func TestReadsBelowAPrefix(t *testing.T) {
	var used []string
	s := script(t, 7, s3test.Meta{}, func(o *Options) {
		o.Prefix, o.Name = "team-a/", "team"
		o.Used = func(_, name string, _ Usage) { used = append(used, name) }
	})
	for _, key := range []string{"team-a/", "team-a/x", "team-a/y/1", "team-a/y/2", "team-ab/x", "team-b/x", "x"} {
		s.Put(pattern.Object{Bucket: "b", Key: key, Size: int64(len(key))}, s3test.Meta{})
	}
	info, err := s.Head(within(t), object.Key{Name: "x"}, Call{})
	if err != nil || info.Size != int64(len("team-a/x")) {
		t.Errorf("HEAD: %+v %v", info, err)
	}
	got, err := s.Get(within(t), object.Fetch{Key: object.Key{Name: "y/1"}}, Call{})
	if err != nil || got.Size != int64(len("team-a/y/1")) {
		t.Fatalf("GET: %+v %v", got, err)
	}
	got.Body.Close()
	if slices.Contains(used, "team-a/x") || !slices.Contains(used, "x") {
		t.Errorf("the ledger gets %q", used)
	}
	for _, name := range []string{"", "../x", "y/../../x", "team-b/x"} {
		_, err := s.Head(within(t), object.Key{Name: name}, Call{})
		_, getErr := s.Get(within(t), object.Fetch{Key: object.Key{Name: name}}, Call{})
		_, tagErr := s.Query(within(t), object.Query{Operation: object.GetObjectTagging, Key: object.Key{Name: name}}, Call{})
		for _, err := range []error{err, getErr, tagErr} {
			refused := asOriginError(err)
			if refused == nil || refused.Status != http.StatusNotFound && refused.Status != http.StatusBadRequest {
				t.Errorf("%q: %v", name, err)
			}
		}
	}
	for _, c := range []struct {
		list object.List
		want string // the listed names and prefixes; "" is a refusal
	}{
		{object.List{MaxKeys: -1}, "x y/1 y/2"},
		{object.List{MaxKeys: -1, URLEncoded: true}, "x y/1 y/2"},
		{object.List{MaxKeys: -1, Delimiter: "/"}, "x y/"},
		{object.List{MaxKeys: -1, Prefix: "y/"}, "y/ y/1 y/2"},
		{object.List{MaxKeys: -1, After: "y/1"}, "y/2"},
		{object.List{MaxKeys: -1, Prefix: "../"}, ""},
		{object.List{MaxKeys: -1, After: "../"}, ""},
	} {
		for _, operation := range []object.Operation{object.ListObjects, object.ListObjectsV2} {
			d, err := s.Query(within(t), object.Query{Operation: operation, List: c.list}, Call{})
			if c.want == "" {
				if asOriginError(err) == nil {
					t.Errorf("%+v: %v", c.list, err)
				}
				continue
			}
			if err != nil {
				t.Errorf("%+v: %v", c.list, err)
				continue
			}
			text := strings.ReplaceAll(string(d.Text), "%2F", "/")
			var names []string
			for _, kind := range []string{"Prefix", "Key"} {
				for rest := text; ; {
					name, after, ok := element(rest, kind)
					if !ok {
						break
					}
					if rest = after; name != "" {
						names = append(names, name)
					}
				}
			}
			slices.Sort(names)
			got := strings.Join(slices.Compact(names), " ")
			if got != c.want || strings.Contains(text, "team") != strings.Contains(text, "<Name>team</Name>") ||
				strings.Contains(text, "team-a") {
				t.Errorf("%+v: %s, want %s in %s", c.list, got, c.want, text)
			}
		}
	}
}
