package config

import (
	"slices"
	"strings"
)

// claimPath splits the path of a nested claim at its dots. A name that is a URL, as RFC 7519 recommends for private
// claims, is one name. A list, such as [kubernetes.io, namespace], gives the names as they are.
//
// The file alone decides where a name ends. If tokens did, a claim named "a.b" could stand in for the member b of a.
func claimPath(text string) []string {
	if names := listedNames(text); names != nil {
		return names
	}
	if strings.ContainsAny(text, "/:") {
		return []string{text}
	}
	return strings.Split(text, ".")
}

// listedNames returns the names in a list, without quotes around them; nil if the text is no list of names.
func listedNames(text string) (names []string) {
	inner, opens := strings.CutPrefix(text, "[")
	inner, closes := strings.CutSuffix(inner, "]")
	if !opens || !closes {
		return nil
	}
	for name := range strings.SplitSeq(inner, ",") {
		if name = strings.Trim(name, ` "'`); name == "" {
			return nil
		}
		names = append(names, name)
	}
	return names
}

// claimReference returns the ${…} for a path that claimPath has returned.
func claimReference(path []string) string {
	text := strings.Join(path, ".")
	if !slices.Equal(claimPath(text), path) {
		text = "[" + strings.Join(path, ", ") + "]"
	}
	return "${" + text + "}"
}
