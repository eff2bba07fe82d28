package auth_test

import (
	"sync"
	"testing"

	"pgregory.net/rapid"

	"rookery/internal/auth"
)

// One token is used with many conditions and names, in any order and by concurrent requests. Each decision must
// be the same as for a token that was never used. There are more conditions than results are cached for.
func TestCachedResultsChangeNoDecision(t *testing.T) {
	var conditions []auth.Condition
	for _, path := range [][]string{{"sub"}, {"role"}, {"roles"}, {"empty"}, {"nested", "role"}, {"missing"}} {
		for _, c := range []auth.Condition{ // these share the slice with the path
			newClaim(t, path, "equals", "admin"),
			newClaim(t, path, "contains", "reader"),
			&auth.PathPattern{Segments: []auth.PathSegment{{Claim: path}}, Below: true},
			&auth.PathPattern{Segments: []auth.PathSegment{{Before: "of-", Claim: path}, {Claim: []string{"sub"}, After: ".txt"}}},
		} {
			conditions = append(conditions, c, auth.Not{Condition: c})
		}
	}
	claims := decoded(t, sample)
	names := []string{"7/a", "8/a", "admin/a", "reader/", "of-7/7.txt", "of-admin/7.txt", "of-admin/8.txt", "of-/7.txt", ""}
	rapid.Check(t, func(t *rapid.T) {
		used := &auth.Identity{Scheme: "jwt", Claims: claims}
		var requests sync.WaitGroup
		defer requests.Wait()
		some := rapid.SliceOfN(rapid.SampledFrom(conditions), 1, 20).Draw(t, "conditions")
		for range 60 {
			rule := auth.Claims{rapid.SampledFrom(some).Draw(t, "condition")}
			r := &auth.Request{
				Name:   rapid.SampledFrom(names).Draw(t, "name"),
				Action: rapid.SampledFrom([]auth.Action{auth.Read, auth.List, auth.Buckets}).Draw(t, "action"),
			}
			ctx := t.Context()
			requests.Go(func() { _ = rule.Allow(ctx, r, used) })
			got, want := rule.Allow(ctx, r, used), rule.Allow(ctx, r, &auth.Identity{Scheme: "jwt", Claims: claims})
			if (got == nil) != (want == nil) {
				t.Fatalf("%s %q: %v, want %v", r.Action, r.Name, got, want)
			}
		}
	})
}
