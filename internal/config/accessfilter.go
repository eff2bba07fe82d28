package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// AccessFilter selects the requests that are logged.
type AccessFilter struct {
	Buckets  []string
	Paths    []string // prefixes
	Except   []string // prefixes
	Statuses []Statuses
	Slower   time.Duration
	Ratio    float64 // of the requests that succeed and fit the other conditions; 1: all
}

// Statuses is a range of HTTP status codes.
type Statuses struct{ First, Last int }

func (r Statuses) String() string {
	if r.First == r.Last {
		return strconv.Itoa(r.First)
	}
	return strconv.Itoa(r.First/100) + "xx"
}

func (f *AccessFilter) keys() keys {
	return keys{
		key("buckets", oneOrMore(&f.Buckets, named).as("", "all"), "[public, thumbnails]",
			"Only requests to these buckets"),
		key("paths", oneOrMore(&f.Paths, pathStart).as("", "all"), "/public/images/",
			"Prefixes of decoded paths to log"),
		key("except_paths", oneOrMore(&f.Except, pathStart), "[/public/icons/]",
			"Prefixes to leave out"),
		key("statuses", statuses(&f.Statuses).as("", "all"), "[404, 5xx]",
			"Only responses with these statuses"),
		key("slower_than", duration(&f.Slower, 0, 0, time.Hour), "200ms",
			"Only requests that took longer in total"),
		key("sampling_ratio", ratio(&f.Ratio, 1), "0.01",
			"Share of requests to log. Statuses from 400 and aborted bodies bypass sampling"),
	}
}

var pathStart = matching("path", func(path string) bool { return strings.HasPrefix(path, "/") },
	"%q does not start with a slash")

// statuses is one status code or class, or a list of them.
func statuses(to *[]Statuses) value {
	return value{
		field: to, initial: "none", schema: schema{
			"type": []string{"string", "integer", "array"}, "items": schema{"type": []string{"string", "integer"}},
		},
		kind: "code or class, or a list",
		read: func(s *section, key string) {
			all, _ := scalars(s, key, s.oneOrMore(key), "a status such as 404 or 5xx", parseStatuses)
			*to = append(*to, all...)
		},
		shown: func() any { return orNil(mapped(*to, Statuses.String)) },
	}
}

func parseStatuses(v scalar) (Statuses, string) {
	text := strings.TrimSpace(v.text)
	if class, isClass := strings.CutSuffix(text, "xx"); isClass && len(class) == 1 && class >= "1" && class <= "5" {
		first := int(class[0]-'0') * 100
		return Statuses{first, first + 99}, ""
	}
	code, err := strconv.Atoi(text)
	if err != nil || code < 100 || code > 599 {
		return Statuses{}, fmt.Sprintf("want a status such as 404 or 5xx, got %q", v.source)
	}
	return Statuses{code, code}, ""
}
