package admin

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// S3 allows nearly any text as a name, so purges and prewarming take names as they are. A name that is more
// likely a pattern or a URL would match nothing, and a purge of it would still be complete. It gets a warning.

// maxWarnings is how many names of a request get a warning of their own.
const maxWarnings = 5

// afterBucket are the characters between a bucket and a name in paths, in bucket:name and in tables.
const afterBucket = "/:,;\t"

// parameters matches a query such as w=200 or hls, and not the rest of a name such as "why?.txt".
var parameters = regexp.MustCompile(`^[\w-]+(=|&|$)`)

// addressing has the other ways in which people write the names of one bucket's objects.
type addressing struct {
	bucket   string
	path     string      // the bucket's path_prefix; "" if it is unknown
	view     object.View // zero if it is unknown
	isMirror bool
}

// addressing leaves out the bucket's settings unless the sender of the request may list the bucket.
func (h *handler) addressing(ctx context.Context, bucket string) addressing {
	a := addressing{bucket: bucket}
	if sight(ctx)(bucket) {
		s := h.Settings()
		a.path = s.paths[bucket]
		a.view, _ = s.views.Of(bucket)
		a.isMirror = slices.Contains(s.mirrors, bucket)
	}
	return a
}

// purgeWarnings returns the warnings for the scopes of a request, which are of one kind and in one bucket.
func (h *handler) purgeWarnings(ctx context.Context, scopes []purge.Scope) []string {
	first := scopes[0]
	if first.Kind != purge.Prefix && first.Kind != purge.Object {
		return nil
	}
	a := h.addressing(ctx, first.Bucket)
	if first.Kind == purge.Prefix {
		return a.prefixWarnings(first.Name)
	}
	keys := make([]string, len(scopes))
	for i, s := range scopes {
		keys[i] = s.Name
	}
	return a.keyWarnings(keys)
}

// prewarmWarnings returns the warnings for the prefix or the first keys of a request.
func (h *handler) prewarmWarnings(ctx context.Context, q *prewarmRequest) []string {
	a := h.addressing(ctx, q.order.Bucket)
	return append(a.prefixWarnings(q.order.Prefix), a.keyWarnings(q.firstKeys)...)
}

// keyWarnings returns the warnings for the names of objects.
func (a *addressing) keyWarnings(keys []string) (warnings []string) {
	if len(keys) > 1 && strings.EqualFold(keys[0], "key") {
		warnings = append(warnings, fmt.Sprintf("the first key, %q, is taken literally; "+
			"if it is a header, remove it or use a .csv file", keys[0]))
	}
	more := 0
	for _, key := range keys {
		switch g := a.guess(key, false); {
		case len(g.reasons) == 0:
		case len(warnings) < maxWarnings:
			warnings = append(warnings, fmt.Sprintf("the key %q %s", key, g))
		default:
			more++
		}
	}
	if more > 0 {
		warnings = append(warnings, fmt.Sprintf("%d more keys look like mistakes", more))
	}
	return warnings
}

// prefixWarnings returns the warnings for a prefix.
func (a *addressing) prefixWarnings(prefix string) []string {
	if g := a.guess(prefix, true); len(g.reasons) > 0 {
		return []string{fmt.Sprintf("the prefix %q %s", prefix, g)}
	}
	return nil
}

// guess is the likely meaning of a name.
type guess struct {
	name     string
	isPrefix bool
	reasons  []string // why the name looks like a mistake; none if it does not
}

func (g *guess) change(name, reason string) {
	g.name, g.reasons = name, append(g.reasons, reason)
}

// String returns the warning without its subject.
func (g guess) String() string {
	meant := fmt.Sprintf("the key %q", g.name)
	switch {
	case g.name == "":
		meant = "the whole bucket"
	case g.isPrefix:
		meant = fmt.Sprintf("the prefix %q", g.name)
	}
	return fmt.Sprintf("is taken literally, but %s: did you mean %s?", strings.Join(g.reasons, " and "), meant)
}

func (a *addressing) guess(name string, isPrefix bool) guess {
	g := guess{name: name, isPrefix: isPrefix}
	a.removeLocation(&g)
	if a.isMirror {
		guessRepo(&g)
		return g
	}
	if key, ok := strings.CutPrefix(g.name, a.view.Prefix); ok && a.view.Prefix != "" {
		g.change(key, "has the bucket's s3.prefix")
	}
	if before, query, _ := strings.Cut(g.name, "?"); before != "" && parameters.MatchString(query) {
		g.change(before, "has a query, and a purge of the object covers all its variants")
	}
	if before, _, ok := strings.Cut(g.name, "*"); ok {
		g.change(before, "has a wildcard")
		g.isPrefix = true
	}
	if decoded, err := url.PathUnescape(g.name); err == nil && decoded != g.name && utf8.ValidString(decoded) {
		g.change(decoded, "is percent-encoded")
	}
	if !g.isPrefix && strings.HasSuffix(g.name, "/") {
		g.change(g.name, "ends like a prefix")
		g.isPrefix = true
	}
	return g
}

// guessRepo is the rest of guess for a mirror, whose names may have queries and escapes.
func guessRepo(g *guess) {
	if before, _, ok := strings.Cut(g.name, "*"); ok {
		g.change(before, "has a wildcard")
		g.isPrefix = true
	}
	kind, _, _ := strings.Cut(g.name, "/")
	if g.name != "" && !hubname.IsKind(kind) {
		g.change(hubname.Models+"/"+g.name, "does not begin with models/, datasets/ or spaces/")
	}
	if repo, ok := hubname.ParseRepo(strings.TrimSuffix(g.name, "/")); ok && !strings.Contains(repo.ID, "/") {
		g.change(repo.Prefix(), "covers the repositories of an owner, and none that has no owner")
	}
}

// removeLocation removes what comes before the name in a URL, a path or a row of a table.
func (a *addressing) removeLocation(g *guess) {
	scheme, rest, hasScheme := strings.Cut(g.name, "://")
	_, path, _ := strings.Cut(rest, "/")
	switch scheme = strings.ToLower(scheme); {
	case hasScheme && (scheme == "s3" || scheme == "s3a"):
		g.change(path, "is an address at S3")
	case hasScheme && (scheme == "http" || scheme == "https"):
		g.change(a.withoutBucket(withoutQuery(path)), "is a URL")
	case strings.HasPrefix(g.name, "/"), strings.HasPrefix(g.name, "./"):
		path = strings.TrimLeft(strings.TrimPrefix(g.name, "."), "/")
		g.change(a.withoutBucket(withoutQuery(path)), "begins like a path")
	case strings.ContainsAny(g.name, afterBucket): // the bucket's name alone is a likely name or prefix
		if name := a.withoutBucket(g.name); name != g.name {
			g.change(name, "begins with the bucket's name or path")
		}
	}
}

func withoutQuery(path string) string {
	path, _, _ = strings.Cut(path, "?")
	return path
}

// withoutBucket removes the bucket's path, its name or its name at S3 from the beginning of a path.
func (a *addressing) withoutBucket(path string) string {
	for _, start := range []string{strings.TrimPrefix(a.path, "/"), a.bucket, a.view.Bucket} {
		rest, ok := strings.CutPrefix(path, start)
		switch {
		case !ok || start == "":
		case rest == "":
			return ""
		case strings.ContainsAny(rest[:1], afterBucket):
			return rest[1:]
		}
	}
	return path
}
