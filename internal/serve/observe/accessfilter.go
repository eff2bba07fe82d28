package observe

import (
	"math/rand/v2"
	"slices"
	"strings"

	"rookery/internal/serve"
)

// selects reports whether a finished request is logged.
func selects(f *serve.AccessFilter, e *serve.Event) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(e.Path, prefix) }
	hasStatus := func(r [2]int) bool { return r[0] <= e.Status && e.Status <= r[1] }
	switch {
	case f == nil:
		return true
	case f.Buckets != nil && !slices.Contains(f.Buckets, e.Bucket),
		f.Paths != nil && !slices.ContainsFunc(f.Paths, begins),
		slices.ContainsFunc(f.Except, begins),
		f.Statuses != nil && !slices.ContainsFunc(f.Statuses, hasStatus),
		e.Took < f.Slower:
		return false
	}
	return f.Share == 1 || e.Status >= 400 || e.Failure != "" || rand.Float64() < f.Share
}
