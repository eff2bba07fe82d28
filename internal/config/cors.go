package config

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// CORSRule allows pages of other origins to read a bucket. The first rule that fits counts.
type CORSRule struct {
	AllowedOrigins []string // each with at most one "*"
	AllowedMethods []string // GET and HEAD
	AllowedHeaders []string // each with at most one "*"
	ExposeHeaders  []string
	MaxAge         time.Duration // of a preflight; 0 sends no limit
}

// longestCORS is longer than any browser caches a preflight.
const longestCORS = 24 * time.Hour

func (r *CORSRule) keys() keys {
	return keys{
		key("allowed_origins", oneOrMore(&r.AllowedOrigins, quoted("text", originProblem)).as("", "required"),
			`["https://app.example.com", "https://*.example.org"]`,
			"Origins that may read. Each may have one `*`"),
		key("allowed_methods", oneOrMore(&r.AllowedMethods, quoted("GET, HEAD", methodProblem)).as("", "required"),
			"[GET, HEAD]", "Methods that pages may use"),
		key("allowed_headers", oneOrMore(&r.AllowedHeaders, quoted("header name", headerPatternProblem)),
			`[Authorization, "x-amz-*"]`,
			"Extra headers that pages may send. Each may have one `*`"),
		key("expose_headers", oneOrMore(&r.ExposeHeaders, quoted("header name", headerProblem)),
			"[ETag, x-amz-meta-colour]",
			"Extra headers that pages may read"),
		key("max_age", seconds(&r.MaxAge, 0, 0, longestCORS), "10m",
			"How long browsers cache a preflight. With `0s` they choose 5 s"),
	}
}

func (r *CORSRule) check(s *section) {
	if len(r.AllowedOrigins) == 0 {
		s.wantOne("allowed_origins")
	}
	if len(r.AllowedMethods) == 0 {
		s.wantOne("allowed_methods")
	}
}

// quoted is a form whose errors begin with the text.
func quoted(kind string, problemOf func(string) string) form {
	return checked(kind, func(text string) string {
		if problem := problemOf(text); problem != "" {
			return strconv.Quote(text) + " " + problem
		}
		return ""
	})
}

// wantOne reports a missing or empty list.
func (s *section) wantOne(key string) {
	s.missing(key)
	if s.has(key) && s.isEmpty(key) {
		s.fail(key, "want at least one")
	}
}

func originProblem(origin string) string {
	scheme, host, found := strings.Cut(origin, "://")
	switch {
	case strings.Count(origin, "*") > 1:
		return "has more than one *"
	case origin == "*" || origin == "null":
		return ""
	case strings.Contains(origin, "*") && !found:
		return "" // the * may include ://
	case !found || scheme == "" || host == "" || strings.ContainsAny(host, "/?#@ "):
		return "is no origin: want a scheme, a host and perhaps a port, as in https://app.example.com, and no path"
	}
	return ""
}

func methodProblem(method string) string {
	if !slices.Contains([]string{"GET", "HEAD"}, method) {
		return "is not a method that clients of Rookery have: want GET or HEAD"
	}
	return ""
}

func headerPatternProblem(name string) string {
	if strings.Count(name, "*") > 1 {
		return "has more than one *"
	}
	return headerProblem(name)
}

func headerProblem(name string) string {
	if !headerName.MatchString(name) {
		return "is not a header's name"
	}
	return ""
}
