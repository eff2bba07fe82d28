package config

import (
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// scalar is one value after substitution.
type scalar struct {
	text   string
	source string // as in the file: errors show this, since a substituted value may be a secret
	node   ast.Node
	filled bool // it has a reference to the environment, so the text alone decides its type
}

// readScalar returns the value of a resolved node, or what is wrong with it.
func (d *document) readScalar(n ast.Node, want string) (v scalar, problem string) {
	var source string
	switch n := n.(type) {
	case *ast.StringNode:
		source = reveal(n.Value)
	case *ast.LiteralNode:
		source = reveal(n.Value.Value)
	case *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		source = n.GetToken().Value
	case *ast.NullNode:
		return v, "has no value: give it one or leave the key out"
	default:
		return v, "want " + want + ", got " + kindOf(n)
	}
	text, err := substitute(source, d.getenv)
	if err != nil {
		return v, err.Error()
	}
	if strings.TrimSpace(text) == "" {
		return v, "is empty: give it a value or leave the key out"
	}
	return scalar{text: text, source: source, node: n, filled: strings.Contains(source, "${")}, ""
}

// number returns the text of a value that may be a number: one without quotes, or from the
// environment.
func (v scalar) number() (text string, ok bool) {
	switch v.node.GetToken().Type {
	case token.SingleQuoteType, token.DoubleQuoteType, token.LiteralType, token.FoldedType:
		if !v.filled {
			return "", false
		}
	}
	return strings.TrimSpace(v.text), true
}

// isInteger reports whether the value is a whole number without a unit.
func (v scalar) isInteger() bool {
	_, is := v.node.(*ast.IntegerNode)
	return is || v.filled && strings.Trim(strings.TrimSpace(v.text), "0123456789") == ""
}

// asText refuses numbers and truth values without quotes, so that 0123 and no keep their
// meaning.
func (v scalar) asText() (text, problem string) {
	switch v.node.(type) {
	case *ast.StringNode, *ast.LiteralNode:
	default:
		if !v.filled {
			return "", "want text, got " + kindOf(v.node) + ": put it in quotes"
		}
	}
	if strings.ContainsFunc(v.text, isControl) {
		return "", controlCharacter
	}
	return v.text, ""
}

const controlCharacter = "contains a line break or another control character"

func isControl(r rune) bool { return r < ' ' || r == 0x7f }

// fromText makes a parser of texts accept scalars.
func fromText[T any](parse func(text string) (T, string)) func(scalar) (T, string) {
	return func(v scalar) (parsed T, problem string) {
		text, problem := v.asText()
		if problem != "" {
			return parsed, problem
		}
		return parse(text)
	}
}

// scalars parses scalars, and returns their positions too. want names the type in errors. parse
// returns the value or what is wrong with it.
func scalars[T any](
	s *section, key string, nodes []ast.Node, want string, parse func(scalar) (T, string),
) ([]T, []position) {
	return elements(s, key, nodes, func(n ast.Node) (parsed T, problem string) {
		v, problem := s.doc.readScalar(n, want)
		if problem != "" {
			return parsed, problem
		}
		return parse(v)
	})
}

// elements parses values with their aliases followed, and returns their positions too.
func elements[T any](
	s *section, key string, nodes []ast.Node, parse func(ast.Node) (T, string),
) (all []T, at []position) {
	for _, n := range nodes {
		here := positionOf(n)
		if n = s.doc.resolve(n); n == nil {
			continue
		}
		element, problem := parse(n)
		if problem != "" {
			s.doc.fail(here, "%s: %s", s.key(key), problem)
			continue
		}
		all, at = append(all, element), append(at, here)
	}
	return all, at
}
