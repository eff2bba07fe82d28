package neighbours

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/testkit/nodes/inproc"
)

// pair is the bucket of two features, or of one alone.
type pair struct {
	name, bucket string
	features     []feature
	entries      []any // in the configuration: the bucket, and then its siblings
	siblings     []sibling
	objects      []stored // of the folders "open" and "ann", and of those that the features have rules for
}

// sibling is a further bucket that shows one folder of a pair's bucket.
type sibling struct{ bucket, folder string }

// newPair builds the configuration of a pair. Each has a bucket of its own at S3.
func newPair(t *testing.T, bucket string, features ...feature) *pair {
	t.Helper()
	p := &pair{name: features[0].name, bucket: bucket, features: features}
	if len(features) > 1 {
		p.name += " and " + features[1].name
	}
	entry := func(name string) any {
		return parse(t, fmt.Sprintf(`name: %s, s3: {bucket: %s, region: %s, endpoint: STORE, access_key: NODE, secret_key: %s},
			auth: {enabled: false}, anonymous_versions: true`, name, bucket, region, secret))
	}
	p.entries = []any{merge(entry(bucket), parse(t, "anonymous_lists: true"))}
	folders := []string{"open", "ann"}
	for _, f := range features {
		folders = append(folders, f.denies, f.withholds, f.hides)
		p.entries[0] = merge(p.entries[0], parse(t, f.keys))
	}
	chooseIssuer(p.entries[0])
	p.objects = objectsIn(folders...)
	for _, f := range features {
		for _, o := range p.objects {
			if f.siblings != "" && o.file == text {
				name := bucket + "-" + o.folder
				p.siblings = append(p.siblings, sibling{name, o.folder})
				p.entries = append(p.entries, merge(entry(name), parse(t, "s3: {prefix: dir-"+o.folder+"/}, "+f.siblings)))
			}
		}
	}
	return p
}

func (p *pair) ways(patterns ...string) []way { return expand(p.bucket, p.objects, patterns) }

var spaces = regexp.MustCompile(`\s+`)

func parse(t *testing.T, keys string) (section any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte("{"+spaces.ReplaceAllString(keys, " ")+"}"), &section); err != nil {
		t.Fatalf("%s: %v", keys, err)
	}
	return section
}

// merge merges sections and joins lists. Of other values the later one counts.
func merge(earlier, later any) any {
	switch earlier := earlier.(type) {
	case map[string]any:
		for key, value := range later.(map[string]any) {
			if value == nil {
				delete(earlier, key)
			} else {
				earlier[key] = merge(earlier[key], value)
			}
		}
		return earlier
	case []any:
		for _, item := range later.([]any) {
			if !slices.ContainsFunc(earlier, func(other any) bool { return reflect.DeepEqual(item, other) }) {
				earlier = append(earlier, item)
			}
		}
		return earlier
	}
	return later
}

// allPairs returns each feature alone, and each pair that a configuration may have.
func (w *world) allPairs(t *testing.T) (all []*pair) {
	t.Helper()
	for i, one := range features {
		all = append(all, newPair(t, fmt.Sprintf("b%02d", i), one))
		for j, other := range features[i+1:] {
			p := newPair(t, fmt.Sprintf("b%02d-%02d", i, i+1+j), one, other)
			switch _, _, err := inproc.Parse(w.configuration(p), inproc.NoEnv); {
			case slices.Contains(one.excludes, other.name) != (err != nil):
				t.Errorf("%s: the row's excludes do not agree with the configuration, which says: %v", p.name, err)
			case err == nil:
				all = append(all, p)
			}
		}
	}
	return all
}

// bucketsOf returns the list of buckets for a configuration.
func bucketsOf(pairs []*pair) string {
	var entries []any
	for _, p := range pairs {
		entries = append(entries, p.entries...)
	}
	list, _ := json.Marshal(entries) // YAML's values cannot fail
	return string(list)
}

// clients returns the clients of both features. Those that only send a header are also combined with each other client.
func (p *pair) clients() []client {
	all := []client{anonymous}
	add := func(c client) {
		if !slices.ContainsFunc(all, func(other client) bool { return other.name == c.name }) {
			all = append(all, c)
		}
	}
	for _, f := range p.features {
		for _, c := range f.clients {
			add(c)
		}
	}
	single := slices.Clone(all[1:])
	for _, c := range single {
		for _, other := range single {
			if other.isHeader && other.name != c.name && (!c.isHeader || c.name < other.name) {
				add(c.and(other))
			}
		}
	}
	return all
}
