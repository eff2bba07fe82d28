package config

import (
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// PathPattern is a pattern of object names, segment by segment.
type PathPattern struct {
	Segments []PathSegment
	Below    bool // the pattern ends with /**: more segments must follow
}

// PathSegment is a text between two slashes. It may contain the value of a claim.
type PathSegment struct {
	Any           bool
	Before, After string
	Claim         []string // its path; nil for none
}

// path is one pattern or a list. In patterns ${…} names a claim, not a variable of the environment.
func (c *Condition) path() value {
	return value{
		kind: "text or list", schema: oneOrList(),
		shown: func() any { return orNil(mapped(c.Paths, PathPattern.String)) },
		read: func(s *section, key string) {
			if s.isList(key) && s.isEmpty(key) {
				s.fail(key, "want at least one pattern")
			}
			c.Paths, _ = elements(s, key, s.oneOrMore(key), func(n ast.Node) (PathPattern, string) {
				text, ok := n.(*ast.StringNode)
				if !ok {
					return PathPattern{}, "want a text such as \"/users/${sub}/**\""
				}
				return parsePath(reveal(text.Value))
			})
		},
	}
}

func parsePath(text string) (p PathPattern, problem string) {
	rest, ok := strings.CutPrefix(text, "/")
	if !ok || rest == "" {
		return p, "want a slash and a name, such as /users/${sub}/**"
	}
	if rest, p.Below = strings.CutSuffix(rest, "/**"); rest == "**" {
		return PathPattern{Below: true}, ""
	}
	for _, one := range splitSegments(rest) {
		segment, problem := parseSegment(one)
		if problem != "" {
			return p, problem
		}
		p.Segments = append(p.Segments, segment)
	}
	return p, ""
}

// splitSegments splits at slashes outside of ${…}, since the name of a claim may be a URL.
func splitSegments(text string) (all []string) {
	begin := 0
	for i := 0; i < len(text); i++ {
		switch {
		case strings.HasPrefix(text[i:], "${"):
			if end := strings.IndexByte(text[i:], '}'); end > 0 {
				i += end
			}
		case text[i] == '/':
			all, begin = append(all, text[begin:i]), i+1
		}
	}
	return append(all, text[begin:])
}

func parseSegment(text string) (s PathSegment, problem string) {
	if text == "*" {
		return PathSegment{Any: true}, ""
	}
	before, rest, claimed := strings.Cut(text, "${")
	s.Before = before
	if claimed {
		name, after, closed := strings.Cut(rest, "}")
		if !closed || name == "" {
			return s, "want ${…} around the name of a claim"
		}
		s.Claim, s.After = claimPath(name), after
		if slices.Contains(s.Claim, "") {
			return s, "the claim in ${…} has an empty name"
		}
	}
	switch {
	case strings.Contains(s.After, "${"):
		return s, "two claims between two slashes: \"a\" and \"bc\" would be read like \"ab\" and \"c\""
	case strings.Contains(s.Before+s.After, "*"):
		return s, "* stands alone for one segment, ** alone at the end for everything below"
	case s.Before+s.After == "." || s.Before+s.After == "..":
		return s, "has a . or .. segment"
	}
	return s, ""
}

// String returns the pattern as in the file.
func (p PathPattern) String() string {
	var b strings.Builder
	for _, s := range p.Segments {
		b.WriteString("/" + s.String())
	}
	if p.Below {
		b.WriteString("/**")
	}
	return b.String()
}

func (s PathSegment) String() string {
	switch {
	case s.Any:
		return "*"
	case s.Claim == nil:
		return s.Before
	}
	return s.Before + claimReference(s.Claim) + s.After
}
