package admin

import (
	"fmt"
	"slices"
	"strings"

	"rookery/internal/purge"
)

// blankWarnings returns a warning for the first of the keys or prefixes that begins or ends with white space. S3 allows
// such names, but the blanks usually come from copying the name.
func blankWarnings(isPrefix bool, names ...string) []string {
	i := slices.IndexFunc(names, func(name string) bool { return strings.TrimSpace(name) != name })
	if i < 0 {
		return nil
	}
	g, subject := guess{isPrefix: isPrefix}, "key"
	if isPrefix {
		subject = "prefix"
	}
	g.change(strings.TrimSpace(names[i]), "has blanks around it")
	return []string{fmt.Sprintf("the %s %q %s", subject, names[i], g)}
}

// blanksInScopes returns the blankWarnings for the scopes of a request, which are of one kind.
func blanksInScopes(scopes []purge.Scope) []string {
	var names []string
	for _, s := range scopes {
		if s.Kind == purge.Object || s.Kind == purge.Prefix {
			names = append(names, s.Name)
		}
	}
	return blankWarnings(scopes[0].Kind == purge.Prefix, names...)
}
