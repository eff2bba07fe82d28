package config

import (
	"errors"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml/ast"

	"rookery/internal/serve/hooks/expr"
)

func always(kind expr.Kind) func() expr.Kind { return func() expr.Kind { return kind } }

// expression is a text in CEL, which may have several lines. kind is called when the key is read.
func (b *Bucket) expression(to *string, kind func() expr.Kind) value {
	v := text(to, plainText, "").as("expression", "")
	v.read = func(s *section, key string) {
		read, _ := scalars(s, key, s.one(key), "an expression", func(v scalar) (scalar, string) { return v, "" })
		if len(read) == 0 {
			return
		}
		*to = strings.TrimRightFunc(read[0].text, unicode.IsSpace)
		program, err := expr.Compile(*to, kind())
		if fault, ok := errors.AsType[*expr.Error](err); ok {
			s.doc.fail(s.doc.positionIn(read[0], fault.Offset), "%s: %s", s.key(key), fault.Message)
		} else if program.Reads.Claims && !b.Auth.hasClaims() {
			s.fail(key, "reads claims, but the bucket accepts no tokens: give auth.enabled: true and the jwt section")
		} else if program.Reads.Address && s.doc.addressUse == nil {
			s.doc.addressUse = &keyUse{s, key}
		}
	}
	return v
}

// positionIn returns the position in the file of a scalar's character. It follows the scalar through the file, past
// quotes, escapes and indentation. For a text from the environment it returns the scalar's own position.
func (d *document) positionIn(v scalar, offset int) position {
	at, text := positionOf(v.node), []rune(v.text)
	if v.filled {
		return at
	}
	line, column := at.line, at.column
	if _, isBlock := v.node.(*ast.LiteralNode); isBlock {
		line, column = line+1, 1
	} else if first := d.runeAt(line, column); first == '"' || first == '\'' {
		column++
	}
	for _, want := range text[:min(offset+1, len(text))] {
		if unicode.IsSpace(want) {
			continue
		}
		for got := d.runeAt(line, column); got != want; got = d.runeAt(line, column) {
			if column++; got == '\n' {
				line, column = line+1, 1
			}
			if line > len(d.lines) {
				return positionOf(v.node)
			}
		}
		at, column = position{line, column}, column+1
	}
	return at
}

// runeAt returns a character of the file, and a line feed beyond the end of a line.
func (d *document) runeAt(line, column int) rune {
	if line <= len(d.lines) {
		for _, r := range d.lines[line-1] {
			if column--; column == 0 {
				return r
			}
		}
	}
	return '\n'
}
