package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// scalarOf declares a field that a scalar sets. For want and parse see scalars. print returns what
// `rookery check` prints, nil for a value that means "not set".
func scalarOf[T any](to *T, initial T, want string, parse func(scalar) (T, string), print func(T) any) value {
	v := value{
		field: to, reset: func() { *to = initial },
		shown: func() any { return print(*to) }, initial: "none", schema: schema{},
	}
	if text := print(initial); text != nil {
		v.initial = fmt.Sprintf("`%v`", text)
		v.schema["default"] = text
	}
	v.read = func(s *section, key string) {
		if parsed, _ := scalars(s, key, s.one(key), want, parse); len(parsed) == 1 {
			*to = parsed[0]
		}
	}
	return v
}

// described adds the type for the manual and for the schema.
func (v value) described(kind string, more schema) value {
	v.kind = kind
	maps.Copy(v.schema, more)
	return v
}

// text is a text of a form. The default "" means none.
func text(to *string, f form, initial string) value {
	print := func(text string) any {
		if text == "" {
			return nil
		}
		return escape(text)
	}
	return scalarOf(to, initial, "text", fromText(f.check), print).described(f.kind, schema{"type": "string"})
}

// secret is a text that is never printed. check returns what is wrong with it: see anyText.
func secret(to *Secret, check func(text string) (problem string)) value {
	parse := func(text string) (Secret, string) {
		if text == mask {
			return "", mask + " is the mask of a printed configuration: put the secret itself"
		}
		return Secret(text), check(text)
	}
	v := scalarOf(to, "", "text", fromText(parse), func(is Secret) any { return orMask(is != "") }).described("secret",
		schema{"type": "string"})
	v.fill = func(text string) (problem string) {
		if strings.ContainsFunc(text, isControl) {
			return controlCharacter
		}
		*to, problem = parse(text)
		return problem
	}
	return v
}

func boolean(to *bool, initial bool) value {
	return booleanOf(to, initial, parseBoolean, func(is bool) any { return is })
}

// optionalBoolean is nil unless its key is set.
func optionalBoolean(to **bool) value {
	parse := func(v scalar) (*bool, string) {
		is, problem := parseBoolean(v)
		return &is, problem
	}
	return booleanOf(to, nil, parse, func(is *bool) any {
		if is == nil {
			return nil
		}
		return *is
	})
}

func booleanOf[T any](to *T, initial T, parse func(scalar) (T, string), print func(T) any) value {
	return scalarOf(to, initial, "true or false", parse, print).
		described("true or false", orReference(schema{"type": "boolean"}))
}

func parseBoolean(v scalar) (is bool, problem string) {
	text := strings.ToLower(strings.TrimSpace(v.text))
	_, isBool := v.node.(*ast.BoolNode)
	if (isBool || v.filled) && (text == "true" || text == "false") {
		return text == "true", ""
	}
	return false, fmt.Sprintf("want true or false, got %q", v.source)
}

// isOn reads a switch that has no field.
func (s *section) isOn(key string, initial bool) bool {
	boolean(&initial, initial).read(s, key)
	return initial
}

// word is a text that stands for a value.
type word[T any] struct {
	text  string
	value T
}

// oneOf returns words that stand for themselves.
func oneOf(texts ...string) []word[string] {
	words := make([]word[string], len(texts))
	for i, text := range texts {
		words[i] = word[string]{text, text}
	}
	return words
}

// choice is one of a few words.
func choice[T comparable](to *T, initial T, words ...word[T]) value {
	texts := mapped(words, func(w word[T]) string { return w.text })
	parse := fromText(func(text string) (is T, problem string) {
		i := slices.Index(texts, text)
		if i < 0 {
			return is, fmt.Sprintf("want one of %s, got %q", strings.Join(texts, ", "), text)
		}
		return words[i].value, ""
	})
	print := func(is T) any {
		if i := slices.IndexFunc(words, func(w word[T]) bool { return w.value == is }); i >= 0 {
			return texts[i]
		}
		return nil
	}
	return scalarOf(to, initial, "text", parse, print).
		described(strings.Join(texts, ", "),
			schema{"type": "string", "anyOf": []schema{{"enum": texts}, {"pattern": referencePattern}}})
}
