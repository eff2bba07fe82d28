package object

import (
	"slices"
	"strings"
)

// FreshnessRule is the policy for the objects of a bucket whose names match a pattern.
type FreshnessRule struct {
	Match string // a shape, or a pattern in which "*" stands for any text, slashes included
	Freshness
}

// FreshnessRules are a bucket's rules. The first that matches applies.
type FreshnessRules []FreshnessRule

// otherSpelling is the policy for a name such as a//b at a store that may take it for a/b. A write to a/b cannot purge
// all such names.
var otherSpelling = Freshness{Unstored: true}

// For returns the policy for an object's name; other is that of objects without a rule.
func (r FreshnessRules) For(name string, other *Freshness) *Freshness {
	if other.MayResolvePaths && !isPlain(name) {
		return &otherSpelling
	}
	for i := range r {
		if r[i].Matches(name) {
			return &r[i].Freshness
		}
	}
	return other
}

// Matches reports whether a name matches a pattern in which "*" stands for any text. It runs on each hit, so it does
// not allocate. It compares the ends first, where most names differ.
func Matches(pattern, name string) bool {
	last := strings.LastIndexByte(pattern, '*')
	if last < 0 {
		return name == pattern
	}
	name, ok := strings.CutSuffix(name, pattern[last+1:])
	if !ok {
		return false
	}
	part, inner, _ := strings.Cut(pattern[:last], "*")
	name, ok = strings.CutPrefix(name, part)
	for ok && inner != "" {
		part, inner, _ = strings.Cut(inner, "*")
		_, name, ok = strings.Cut(name, part)
	}
	return ok
}

// Unfollowed returns the rules with Freshness.Unfollowed as their policies.
func (r FreshnessRules) Unfollowed() FreshnessRules {
	r = slices.Clone(r)
	for i := range r {
		r[i].Freshness = r[i].Unfollowed()
	}
	return r
}
