package config

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// texts is a list of texts of a form.
func texts(to *[]string, f form) value {
	return listOfTexts(to, (*section).items, f.check, escape).described("list of "+f.kind,
		listOf(schema{"type": "string"}))
}

// oneOrMore is a text of a form, or a list of them.
func oneOrMore(to *[]string, f form) value {
	return listOfTexts(to, (*section).oneOrMore, f.check, escape).described(f.kind+", or a list", oneOrList())
}

// someOf is a list of different words, at least one. The default is all of them.
func someOf(to *[]string, words ...string) value {
	all := strings.Join(words, ", ")
	v := texts(to, matching(all, func(w string) bool { return slices.Contains(words, w) }, "%q: want one of "+all))
	read := v.read
	v.reset = func() { *to = slices.Clone(words) }
	v.read = func(s *section, key string) {
		if s.has(key) {
			*to = nil
			s.wantOne(key)
		}
		read(s, key)
		if len(slices.Compact(slices.Sorted(slices.Values(*to)))) < len(*to) {
			s.fail(key, "has a word twice")
		}
	}
	return v.as("", "`["+all+"]`")
}

// networks is a list of networks in CIDR notation, or of single addresses.
func networks(to *[]netip.Prefix) value {
	return listOfTexts(to, (*section).items, parseNetwork, netip.Prefix.String).described("list of networks",
		listOf(schema{"type": "string"}))
}

// mayBeEmpty makes the list v tell `[]` from a missing key: the field is nil only if the file says nothing.
func mayBeEmpty[T any](to *[]T, v value) value {
	read, shown := v.read, v.shown
	v.read = func(s *section, key string) {
		if read(s, key); *to == nil && s.isList(key) {
			*to = []T{}
		}
	}
	v.shown = func() any {
		if *to != nil && len(*to) == 0 {
			return []string{}
		}
		return shown()
	}
	return v
}

// listOfTexts declares a field that a list of texts sets. nodes returns the texts of a key.
func listOfTexts[T any](
	to *[]T, nodes func(*section, string) []ast.Node, parse func(string) (T, string), print func(T) string,
) value {
	return value{
		field: to, initial: "none", schema: schema{},
		read: func(s *section, key string) {
			all, _ := scalars(s, key, nodes(s, key), "text", fromText(parse))
			*to = append(*to, all...)
		},
		shown: func() any { return orNil(mapped(*to, print)) },
	}
}

// orNil leaves out a list without elements.
func orNil(texts []string) any {
	if len(texts) == 0 {
		return nil
	}
	return texts
}

func mapped[T any](all []T, print func(T) string) []string {
	texts := make([]string, len(all))
	for i, one := range all {
		texts[i] = print(one)
	}
	return texts
}
