package object

import (
	"slices"
	"strings"
)

// Resolve returns the second reading of a name or of a list's prefix: the one that a store uses if it takes keys for
// paths. A backslash is a slash, the segments ".", ".." and "" are resolved, and a final slash is kept. A ".." at the
// top is dropped, so callers that send the name must also check StaysInside.
//
// A name without such parts is returned as it is, without an allocation.
func Resolve(name string) string {
	resolved, _ := resolve(name)
	return resolved
}

// StaysInside reports whether every store reads a list's prefix as one within its bucket. That is not known for a
// prefix with both a backslash and a ".." segment, because stores differ in which folder such a segment leaves.
func StaysInside(prefix string) bool {
	_, isInside := resolve(prefix)
	return isInside
}

// IsOfObject reports whether every store reads a name as that of an object within its bucket. A name such as "." is
// not: a request for it could list or delete the bucket. Nor are the files in which SeaweedFS keeps versions and the
// parts of uploads, because they have the bytes of other names.
func IsOfObject(name string) bool {
	resolved, isInside := resolve(name)
	resolved = strings.TrimSuffix(resolved, "/")
	isPart := strings.HasPrefix(resolved, ".uploads/") && strings.HasSuffix(resolved, ".part")
	return isInside && resolved != "" && !isPart && WithoutVersionFile(resolved) == resolved
}

// WithoutVersionFile returns the object's name if name is that of a file in which SeaweedFS keeps one of its versions.
// It returns other names as they are.
func WithoutVersionFile(name string) string {
	own, _, _ := strings.Cut(name, ".versions/v_")
	return own
}

func resolve(name string) (resolved string, isInside bool) {
	if isPlain(name) {
		return name, true
	}
	var kept []string
	isInside = true
	for segment := range strings.FieldsFuncSeq(name, isSeparator) {
		switch {
		case segment == ".":
		case segment != "..":
			kept = append(kept, segment)
		default:
			isInside = isInside && len(kept) > 0 && !strings.Contains(name, `\`)
			kept = kept[:max(len(kept)-1, 0)]
		}
	}
	if len(kept) > 0 && isSeparator(rune(name[len(name)-1])) {
		kept = append(kept, "")
	}
	return strings.Join(kept, "/"), isInside
}

// isPlain reports whether a name has only one reading.
func isPlain(name string) bool {
	if strings.Contains(name, `\`) {
		return false
	}
	for rest := name; rest != ""; {
		var segment string
		segment, rest, _ = strings.Cut(rest, "/")
		if segment == "" || segment == "." || segment == ".." {
			return false
		}
	}
	return true
}

func isSeparator(r rune) bool { return r == '/' || r == '\\' }

// HasParent reports whether a segment of a name is "..". A backslash ends a segment too, since some servers take it
// for a slash.
func HasParent(name string) bool {
	return strings.Contains(name, "..") && slices.Contains(strings.FieldsFunc(name, isSeparator), "..")
}
