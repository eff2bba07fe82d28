package config

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"rookery/internal/lib/savedtext"
)

// document is one parsed file with its errors and warnings.
type document struct {
	findings
	getenv   Getenv
	hostname func() (string, error)
	// readsFiles makes the checks open the files that the configuration names, so that errors
	// in them are reported at the line with the name.
	readsFiles bool
	// readSecret reads a file with secrets; nil leaves the secrets empty.
	readSecret func(path string) secretFile
	// readZone reads node.zone_file; nil leaves the zone empty.
	readZone   func(path string) secretFile
	unusable   SecretFiles // the files with secrets that cause errors
	watched    SecretFiles // the contents that a running node has found; nil at a start
	anchors    map[string]ast.Node
	sections   []*section
	lines      []string // of the text
	old        bool     // it is a file of Yatagarasu, whatever it says
	addressUse *keyUse  // the first expression that reads the client's address; nil for none
	hasEmptied bool     // the file of a credential is empty
	translated bool     // the text is the translation of an old file
}

// start is the position of errors about the whole file.
var start = position{1, 1}

// open parses the file and returns its top section, or nil after an error.
func (d *document) open(text []byte) *section {
	if !d.checkText(savedtext.UTF8(text)) {
		return nil
	}
	text = []byte(savedtext.Text(text)) // the parser counts a CRLF after a comment as two lines
	d.lines = strings.Split(string(text), "\n")
	tokens := lexer.Tokenize(string(protect(text)))
	if !d.checkSize(tokens) || !d.checkSpaces(tokens) {
		return nil
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		d.failSyntax(err)
		return nil
	}
	var body ast.Node
	for _, one := range file.Docs {
		if one.Body == nil {
			continue
		}
		if body != nil {
			d.fail(positionOf(one.Body), "a second YAML document: one file configures one node")
			return nil
		}
		body = one.Body
	}
	d.anchors = map[string]ast.Node{}
	if body != nil {
		ast.Walk(checker{d}, body)
		if !d.checkAliases(body) {
			return nil
		}
	}
	return d.newSection("", start, body)
}

// close reports all unknown keys.
func (d *document) close() {
	for _, s := range d.sections {
		s.failUnknown()
	}
}

func (d *document) checkText(text []byte) bool {
	switch {
	case len(text) > MaxFileBytes:
		d.fail(start, "larger than %d bytes", MaxFileBytes)
	case !utf8.Valid(text):
		d.fail(start, "not UTF-8 text")
	case bytes.ContainsAny(text, hidden):
		d.fail(start, "contains a Unicode noncharacter (U+FDD0 to U+FDD2)")
	default:
		return true
	}
	return false
}

func (d *document) failSyntax(err error) {
	var syntax yaml.Error
	if !errors.As(err, &syntax) {
		d.fail(start, "not YAML: %s", reveal(err.Error()))
		return
	}
	d.fail(tokenPosition(syntax.GetToken()), "not YAML: %s", reveal(syntax.GetMessage()))
}

// checker refuses what YAML allows and a configuration does not. It also visits sections that
// are switched off.
type checker struct{ doc *document }

func (c checker) Visit(n ast.Node) ast.Visitor {
	switch n := n.(type) {
	case *ast.MappingNode:
		c.doc.checkKeys(n)
	case *ast.MergeKeyNode:
		c.doc.fail(positionOf(n), "merge keys (<<) are not supported: write the keys out")
	case *ast.TagNode:
		c.doc.fail(positionOf(n), "tags (%s) are not supported", n.Start.Value)
	case *ast.AnchorNode:
		name := n.Name.GetToken().Value
		if _, twice := c.doc.anchors[name]; twice {
			c.doc.fail(positionOf(n), "the anchor &%s is defined twice", name)
		}
		c.doc.anchors[name] = n.Value
	}
	return c
}

func (d *document) checkKeys(n *ast.MappingNode) {
	seen := map[string]position{}
	for _, entry := range n.Values {
		key, at := keyName(entry), positionOf(entry.Key)
		if first, twice := seen[key]; twice {
			d.fail(at, "%s: the key is given twice (first on line %d)", key, first.line)
			continue
		}
		seen[key] = at
	}
}

// resolve follows anchors and aliases to the value. It reports an alias without a value, and
// returns nil.
func (d *document) resolve(n ast.Node) ast.Node {
	for range len(d.anchors) + 2 {
		switch at := n.(type) {
		case *ast.AnchorNode:
			n = at.Value
		case *ast.AliasNode:
			name := at.Value.GetToken().Value
			value, ok := d.anchors[name]
			if !ok {
				// The name may be a secret.
				d.fail(positionOf(at), "there is no anchor for this alias: put a text that begins with * in quotes")
				return nil
			}
			n = value
		case *ast.TagNode: // the checker has refused it
			n = at.Value
		default:
			return n
		}
	}
	d.fail(positionOf(n), "the alias refers to itself")
	return nil
}

func keyName(entry *ast.MappingValueNode) string {
	return reveal(entry.Key.GetToken().Value)
}

func positionOf(n ast.Node) position {
	if m, ok := n.(*ast.MappingNode); ok && !m.IsFlowStyle && len(m.Values) > 0 {
		return positionOf(m.Values[0].Key) // the node's own token is its first colon
	}
	return tokenPosition(n.GetToken())
}

func tokenPosition(t *token.Token) position {
	if t == nil || t.Position == nil {
		return start
	}
	return position{line: t.Position.Line, column: t.Position.Column}
}
