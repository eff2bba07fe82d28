package config

import (
	"slices"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml/ast"
)

// Template is a text with values of a request, such as "user:${sub}".
type Template []TemplatePart

// TemplatePart is a text, followed by a value unless it is the last part.
type TemplatePart struct {
	Text  string
	Value []string // the value's name, or the path of a claim; nil for none
}

// template is a text in which ${…} is one of the names, or a claim if there are no names. Nothing comes from
// the environment. check returns what is wrong with the text around the values.
func template(to *Template, initial string, check func(around string) (problem string), names ...string) value {
	first, problem := parseTemplate(initial, names)
	if problem != "" {
		panic(initial + ": " + problem) // a mistake in the declaration
	}
	return value{
		field: to, kind: "text", initial: "`" + initial + "`", schema: schema{"type": "string", "default": initial},
		reset: func() { *to = first },
		shown: func() any { return to.String() },
		read: func(s *section, key string) {
			all, _ := elements(s, key, s.one(key), func(n ast.Node) (Template, string) {
				text, ok := n.(*ast.StringNode)
				if !ok {
					return nil, "want a text such as \"" + initial + "\""
				}
				t, problem := parseTemplate(reveal(text.Value), names)
				if problem == "" {
					problem = check(t.around())
				}
				return t, problem
			})
			if len(all) == 1 {
				*to = all[0]
			}
		},
	}
}

func parseTemplate(text string, names []string) (t Template, problem string) {
	for {
		before, rest, more := strings.Cut(text, "${")
		if !more {
			return append(t, TemplatePart{Text: text}), ""
		}
		name, after, closed := strings.Cut(rest, "}")
		value := claimPath(name)
		switch {
		case !closed || slices.Contains(value, ""):
			return nil, "want ${…} around a name"
		case len(names) > 0 && !slices.Contains(names, name):
			return nil, "${" + name + "} is unknown: want one of ${" + strings.Join(names, "}, ${") + "}"
		case len(t) > 0 && !strings.ContainsAny(before, "/:"):
			return nil, "want a slash between two values: \"a\" and \"bc\" would be read like \"ab\" and \"c\""
		}
		t = append(t, TemplatePart{Text: before, Value: value})
		text = after
	}
}

// String returns the template as in the file.
func (t Template) String() string {
	var b strings.Builder
	for _, part := range t {
		b.WriteString(part.Text)
		if part.Value != nil {
			b.WriteString(claimReference(part.Value))
		}
	}
	return b.String()
}

// around returns the template with an x for each value.
func (t Template) around() string {
	var b strings.Builder
	for _, part := range t {
		b.WriteString(part.Text)
		if part.Value != nil {
			b.WriteByte('x')
		}
	}
	return b.String()
}

// checkOpenFGAName accepts a type and an id, as OpenFGA does.
func checkOpenFGAName(text string) (problem string) {
	kind, id, _ := strings.Cut(text, ":")
	if kind == "" || id == "" || strings.Contains(id, ":") || strings.ContainsFunc(text, isBlank) {
		return "want a type, a colon and an id without blanks and further colons"
	}
	return ""
}

func checkOpenFGAObject(text string) (problem string) {
	if strings.Contains(text, "#") {
		return "want an object, which has no #"
	}
	return checkOpenFGAName(text)
}

func checkRelation(text string) (problem string) {
	if text == "" || len(text) > 50 || strings.ContainsAny(text, ":#@") || strings.ContainsFunc(text, isBlank) {
		return "want the name of a relation, without blanks, colons, # and @"
	}
	return ""
}

func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
