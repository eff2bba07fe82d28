package config

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/goccy/go-yaml/ast"
)

// section is one mapping of the file. Each key that is read from it becomes known; keys that
// stay unknown are errors.
type section struct {
	doc    *document
	body   ast.Node // nil if the file does not have it
	path   string   // "buckets[0].s3"; "" at the top
	at     position // of the section, for errors about missing keys
	given  bool     // the file has it
	off    bool     // switched off: its values are not checked
	fields map[string]field
	order  []string // the keys in the file's order
	known  []string
	// children and lists keep the sections read from this one, so that rules can read them again.
	children map[string]*section
	lists    map[string][]*section
}

type field struct {
	key   position
	value ast.Node
}

// newSection reads the mapping n. A missing or empty one has no fields.
func (d *document) newSection(path string, at position, n ast.Node) *section {
	s := &section{
		doc: d, path: path, at: at, fields: map[string]field{},
		children: map[string]*section{}, lists: map[string][]*section{},
	}
	d.sections = append(d.sections, s)
	if n != nil {
		n = d.resolve(n)
	}
	if n == nil {
		return s
	}
	s.given, s.body = true, n
	var entries []*ast.MappingValueNode
	switch n := n.(type) {
	case *ast.MappingNode:
		entries = n.Values
	case *ast.MappingValueNode:
		entries = []*ast.MappingValueNode{n}
	case *ast.NullNode:
		s.given = false
	default:
		d.fail(positionOf(n), "%s: want a section of keys and values, got %s", s.name(), kindOf(n))
		s.off = true
	}
	for _, entry := range entries {
		if _, merge := entry.Key.(*ast.MergeKeyNode); merge {
			continue // the checker has refused it
		}
		key := keyName(entry)
		if _, twice := s.fields[key]; !twice {
			s.fields[key] = field{key: positionOf(entry.Key), value: entry.Value}
			s.order = append(s.order, key)
		}
	}
	return s
}

func (s *section) name() string {
	if s.path == "" {
		return "the file"
	}
	return s.path
}

// key returns the full name of a key, as errors show it.
func (s *section) key(key string) string {
	if s.path == "" {
		return key
	}
	return s.path + "." + key
}

// take returns a key's field and makes the key known.
func (s *section) take(key string) (field, bool) {
	s.known = append(s.known, key)
	f, ok := s.fields[key]
	return f, ok && !s.off
}

// has reports whether the file gives the key.
func (s *section) has(key string) bool {
	_, ok := s.fields[key]
	return ok
}

// where returns the position of a key's value, or of the section if the key is missing.
func (s *section) where(key string) position {
	f, ok := s.fields[key]
	if !ok {
		return s.at
	}
	return positionOf(f.value)
}

// keyAt returns the position of a key, or of the section if the key is missing.
func (s *section) keyAt(key string) position {
	if f, ok := s.fields[key]; ok {
		return f.key
	}
	return s.at
}

// fail reports an error about a key, at its value.
func (s *section) fail(key, format string, args ...any) {
	s.doc.fail(s.where(key), "%s: %s", s.key(key), fmt.Sprintf(format, args...))
}

// missing reports a required key that the file does not have.
func (s *section) missing(key string) {
	if !s.has(key) && !s.off {
		s.doc.fail(s.at, "%s: is missing", s.key(key))
	}
}

// section returns the section under a key, or an empty one.
func (s *section) section(key string) *section {
	if child, ok := s.children[key]; ok {
		return child
	}
	f, ok := s.take(key)
	if !ok {
		f.key = s.at
	}
	child := s.doc.newSection(s.key(key), f.key, f.value)
	child.off = child.off || s.off
	s.children[key] = child
	return child
}

// node returns a key's value with aliases followed, or nil.
func (s *section) node(key string) ast.Node {
	f, ok := s.fields[key]
	if !ok {
		return nil
	}
	return s.doc.resolve(f.value)
}

// isSection reports whether the key has a section, where a scalar is possible too.
func (s *section) isSection(key string) bool { return isMapping(s.node(key)) }

func isMapping(n ast.Node) bool {
	switch n.(type) {
	case *ast.MappingNode, *ast.MappingValueNode:
		return true
	}
	return false
}

func (s *section) isList(key string) bool {
	_, is := s.node(key).(*ast.SequenceNode)
	return is
}

// isEmpty reports whether the key is missing, or has no value or an empty list.
func (s *section) isEmpty(key string) bool {
	switch n := s.node(key).(type) {
	case *ast.NullNode:
		return true
	case *ast.SequenceNode:
		return len(n.Values) == 0
	}
	return !s.has(key)
}

// items returns the elements of a list. It reports a value that is not a list.
func (s *section) items(key string) []ast.Node {
	if _, ok := s.take(key); !ok || s.isEmpty(key) {
		return nil
	}
	switch n := s.node(key).(type) {
	case *ast.SequenceNode:
		return n.Values
	case nil: // resolve has reported it
	default:
		s.fail(key, "want a list, got %s", kindOf(n))
	}
	return nil
}

// oneOrMore returns the elements of a list, or a value that is not in a list.
func (s *section) oneOrMore(key string) []ast.Node {
	if s.isList(key) {
		return s.items(key)
	}
	return s.one(key)
}

// one returns the value, or nothing if the key is missing.
func (s *section) one(key string) []ast.Node {
	if f, ok := s.take(key); ok {
		return []ast.Node{f.value}
	}
	return nil
}

// list returns the sections of a list.
func (s *section) list(key string) []*section {
	if all, read := s.lists[key]; read {
		return all
	}
	var all []*section
	for i, n := range s.items(key) {
		all = append(all, s.doc.newSection(fmt.Sprintf("%s[%d]", s.key(key), i), positionOf(n), n))
	}
	s.lists[key] = all
	return all
}

// failUnknown reports the keys that were not read.
func (s *section) failUnknown() {
	if s.off {
		return
	}
	for _, key := range s.order {
		if slices.Contains(s.known, key) {
			continue
		}
		hint := ""
		if near := nearest(key, s.known); near != "" {
			hint = "; did you mean " + near + "?"
		}
		if guessedTTL.MatchString(s.key(key)) {
			hint = "; write ttl directly in the section cache, at the top or in a bucket, or beside a rule's match"
		}
		s.doc.fail(s.fields[key].key, "%s: unknown key%s", s.key(key), hint)
	}
}

// guessedTTL matches the keys under which people look for the TTL of objects.
var guessedTTL = regexp.MustCompile(
	`^(buckets\[\d+]\.)?(cache\.(rules\[\d+]\.)?)?(freshness\.(\w+\.)?)?(default_)?ttl(_seconds)?$`)

// kindOf names the type of a value, for errors.
func kindOf(n ast.Node) string {
	switch n.(type) {
	case *ast.MappingNode, *ast.MappingValueNode:
		return "a section"
	case *ast.SequenceNode:
		return "a list"
	case *ast.NullNode:
		return "nothing"
	case *ast.StringNode, *ast.LiteralNode:
		return "text"
	case *ast.BoolNode:
		return "true or false"
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return "a number"
	}
	return "something else"
}
