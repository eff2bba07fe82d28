package image

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

func described(t testing.TB, query string) *description {
	t.Helper()
	parsed, _, err := spec.Parse(valuesOf(query), spec.Defaults{})
	if err != nil {
		t.Fatal(err)
	}
	return &description{
		engine: worker.Engine{Name: "go", Version: spec.GoVersion}, limits: Limits{1, 2, 3, 4}, maxVariants: 1, spec: parsed,
	}
}

const oneMark = `[{"position":"center","opacity":1,"text":"a;b"}]`

func TestDescriptionsOfOtherReleasesAreLeftToOtherNodes(t *testing.T) {
	own := described(t, "w=5").beforeMarks()
	if d, err := parseDescription(own + oneMark); err != nil || d.marks[0].Text != "a;b" || d.limits != (Limits{1, 2, 3, 4}) {
		t.Fatalf("%+v, %v", d, err)
	}
	for _, text := range []string{
		strings.Replace(own, "go/"+spec.GoVersion, "go/0", 1), strings.Replace(own, "go/", "other/", 1),
		strings.Replace(own, "w=5", "w=5&new=1", 1), strings.Replace(own, "4,1;", "4,1,9;", 1), own + "[]", own + "[{}]", "image:",
	} {
		if _, err := parseDescription(text); !errors.Is(err, object.ErrCannotDerive) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzQueries checks that the maker gets the very spec that the handler has permitted.
func FuzzQueries(f *testing.F) {
	f.Add("w=50%&fmt=auto&preset=thumb&f=png")
	f.Add("w=1;2&bg=%3B")
	own := described(f, "")
	parser, err := newRequests(&Settings{Engine: own.engine, Limits: own.limits, Presets: map[string]string{"thumb": "w=9&r=90"}})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, query string) {
		r, err := parser.of(query)
		if err != nil {
			return
		}
		want := r.spec.Negotiate("image/webp")
		if d, err := parseDescription(r.counted[formatsIndex(&want)]); err != nil || d.spec != want || len(d.marks) > 0 {
			t.Errorf("%+v, %v, want %+v", d, err, want)
		}
	})
}

func TestCountsOfVariantsEnd(t *testing.T) {
	counts, now := newVariantCounts(), time.Now()
	for i, step := range []struct {
		etag, query string
		after       time.Duration
		fits        bool
	}{
		{"a", "w=1", 0, true},
		{"a", "w=2", 0, false},
		{"a", "w=1", 0, true}, // made again after an eviction
		{"b", "w=2", 0, true},
		{"b", "w=3", countFor - time.Second, false},
		{"b", "w=3", countFor, true},
	} {
		_, err := counts.reserve(&object.Original{Info: &object.Info{ETag: step.etag}}, described(t, step.query), now.Add(step.after))
		if (err == nil) != step.fits {
			t.Errorf("step %d: %v", i, err)
		}
	}
}
