package yatagarasu

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// node is a key of the new file: a scalar, a section, or a list of sections. The order of the keys is that
// in which they were added.
type node struct {
	name     string
	text     string // of a scalar or a list of scalars, as YAML
	from     Position
	comments []string
	inner    []*node
	isList   bool // inner are its elements
}

// at returns the section or key at a path such as "server.port". It adds what is missing.
func (n *node) at(path string, from Position) *node {
	for name := range strings.SplitSeq(path, ".") {
		n = n.child(name, from)
	}
	return n
}

func (n *node) child(name string, from Position) *node {
	for _, one := range n.inner {
		if one.name == name {
			return one
		}
	}
	one := &node{name: name, from: from}
	n.inner = append(n.inner, one)
	return one
}

func (n *node) has(name string) bool {
	return slices.ContainsFunc(n.inner, func(one *node) bool { return one.name == name })
}

// set adds a key with a value, which is YAML.
func (n *node) set(path, yaml string, from Position) *node {
	key := n.at(path, from)
	key.text, key.from = yaml, from
	return key
}

// add adds a section to a list.
func (n *node) add(path string, from Position) *node {
	list := n.at(path, from)
	list.isList = true
	element := &node{from: from}
	list.inner = append(list.inner, element)
	return element
}

// copy copies a key with its value as it is. It returns nil if the old file does not have the key.
func (s *section) copy(name string, to *node, path string) *node {
	return s.copyWith(name, "", to, path)
}

// copyWith copies a number and appends its unit.
func (s *section) copyWith(name, unit string, to *node, path string) *node {
	f := s.take(name)
	if f == nil {
		return nil
	}
	text, ok := s.t.yaml(f.Value, unit)
	if !ok {
		s.t.refuse(f.Value.At, "%s: want one value", s.key(name))
		return nil
	}
	if text == `""` || text == "[]" {
		return nil // as if the key were missing
	}
	return to.set(path, text, f.Value.At)
}

// yaml writes a scalar or a list of scalars.
func (t *translator) yaml(v *Value, unit string) (text string, ok bool) {
	switch v.Kind {
	case Text:
		return quote(v.Text + unit), true
	case Plain:
		return v.Text + unit, true
	case List:
		all := make([]string, len(v.Items))
		for i, one := range v.Items {
			if all[i], ok = t.yaml(one, unit); !ok || one.Kind == List {
				return "", false
			}
		}
		return "[" + strings.Join(all, ", ") + "]", true
	}
	return "", false
}

// bare is a text that needs no quotes. It does not begin like a number.
var bare = regexp.MustCompile(`^[A-Za-z/][A-Za-z0-9_./-]*$`)

// quote writes a text as YAML, in which JSON's texts are valid.
func quote(text string) string {
	switch strings.ToLower(text) {
	case "true", "false", "yes", "no", "on", "off", "null", "y", "n":
	default:
		if bare.MatchString(text) {
			return text
		}
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if err := e.Encode(text); err != nil {
		panic(err) // texts can always be written
	}
	return strings.TrimSuffix(out.String(), "\n")
}
