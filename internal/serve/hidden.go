package serve

import (
	"slices"
	"strings"

	"rookery/internal/object"
)

// HiddenNames are the patterns of the names that a bucket leaves out of lists and events. A star stands for any text.
type HiddenNames []string

// HiddenNamesOf returns the names that a route's Hooks hide; nil for none.
func HiddenNamesOf(r *Route) HiddenNames {
	if h, ok := r.Hooks.(interface{ HiddenNames() HiddenNames }); ok {
		return h.HiddenNames()
	}
	return nil
}

// anyFits reports whether a test holds for any pattern, with the name or with the object that a store takes it for.
func (h HiddenNames) anyFits(name string, test func(pattern, name string) bool) bool {
	if len(h) == 0 {
		return false
	}
	short := object.WithoutVersionFile(object.Resolve(name))
	return slices.ContainsFunc(h, func(p string) bool { return test(p, name) || short != name && test(p, short) })
}

// Has reports whether a name is hidden.
func (h HiddenNames) Has(name string) bool { return h.anyFits(name, object.Matches) }

// HasAllBelow reports whether every name that begins with the prefix is hidden.
func (h HiddenNames) HasAllBelow(prefix string) bool {
	return slices.ContainsFunc(h, func(p string) bool { return strings.HasSuffix(p, "*") && object.Matches(p, prefix) })
}

// MayReveal reports whether a prefix may be a hidden name, or the beginning of one. A folder counts only if its own
// name is hidden: otherwise the pattern "*.bak" would cover every folder.
func (h HiddenNames) MayReveal(prefix string) bool {
	if prefix == "" || strings.HasSuffix(prefix, "/") {
		return h.Has(prefix)
	}
	return h.anyFits(prefix, func(pattern, prefix string) bool {
		start, _, hasStar := strings.Cut(pattern, "*")
		return strings.HasPrefix(start, prefix) || hasStar && strings.HasPrefix(prefix, start)
	})
}
