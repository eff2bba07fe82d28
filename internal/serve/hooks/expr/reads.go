package expr

import (
	"net/textproto"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// Reads are the inputs of an expression.
type Reads struct {
	Headers         []string // of the request, in canonical form
	Claims, Address bool
	Issuer          bool // claims.iss
	Cookies         bool
	Upload          bool // content_type or content_length
	Others          bool // any but key and action
}

// Add adds the inputs of another expression; p may be nil.
func (r *Reads) Add(p *Program) {
	if p == nil {
		return
	}
	for _, name := range p.Reads.Headers {
		r.addHeader(name)
	}
	r.Claims, r.Address = r.Claims || p.Reads.Claims, r.Address || p.Reads.Address
	r.Issuer, r.Cookies = r.Issuer || p.Reads.Issuer, r.Cookies || p.Reads.Cookies
	r.Upload, r.Others = r.Upload || p.Reads.Upload, r.Others || p.Reads.Others
}

func (r *Reads) addHeader(name string) {
	if !slices.Contains(r.Headers, name) {
		r.Headers = append(r.Headers, name)
	}
}

// readsOf finds the inputs of an expression, and refuses those that its kind does not have. A loop's variable with the
// name of an input counts as that input.
func readsOf(tree *ast.AST, kind Kind) (r Reads, err error) {
	for _, ident := range ast.MatchDescendants(ast.NavigateAST(tree), ast.KindMatcher(ast.IdentKind)) {
		if problem := r.addVariable(ident, kind); problem != "" {
			at, _ := tree.SourceInfo().GetOffsetRange(ident.ID())
			return Reads{}, &Error{Offset: int(at.Start), Message: problem}
		}
	}
	return r, nil
}

func (r *Reads) addVariable(ident ast.NavigableExpr, kind Kind) (problem string) {
	name := strings.TrimPrefix(ident.AsIdent(), ".")
	r.Others = r.Others || name != "key" && name != "action"
	switch name {
	case "claims":
		r.Claims, r.Issuer = true, r.Issuer || fieldName(ident) == "iss"
	case "address":
		r.Address = true
	case "cookies":
		r.Cookies = true
		r.addHeader("Cookie")
	case "scheme":
		r.addHeader(forwardedProto)
	case "content_type", "content_length":
		if r.Upload = true; kind != DenyCondition {
			return "only hooks with deny have " + name
		}
	case "status", "object":
		if !kind.isOfResponse() {
			return "only response hooks have " + name
		}
		if name == "object" && fieldName(ident) == "" {
			return "want a constant name, as in object['content-type']"
		}
	case "headers":
		return r.addField(fieldName(ident))
	}
	return ""
}

func (k Kind) isOfResponse() bool { return k == ResponseCondition || k == HeaderValue }

func (r *Reads) addField(name string) (problem string) {
	switch name = textproto.CanonicalMIMEHeaderKey(name); name {
	case "":
		return "want a constant name, as in headers['accept'], since Vary must list it"
	case "Host":
		return "use the variable host"
	case "Content-Type", "Content-Length":
		return "forms, copies and chunked uploads have other values than this header: " +
			"use content_type or content_length"
	}
	r.addHeader(name)
	return ""
}

// fieldName returns the constant name with which an expression looks into a map of header fields; "" if it uses the map
// in another way.
func fieldName(fields ast.NavigableExpr) string {
	parent, ok := fields.Parent()
	if !ok {
		return ""
	}
	if parent.Kind() == ast.SelectKind {
		return parent.AsSelect().FieldName()
	}
	var constant ast.Expr
	switch call := parent.AsCall(); call.FunctionName() {
	case operators.Index, operators.OptIndex, operators.OptSelect:
		constant = call.Args()[1]
	case operators.In:
		constant = call.Args()[0]
	}
	if constant == nil || constant.Kind() != ast.LiteralKind {
		return ""
	}
	if name, _ := constant.AsLiteral().Value().(string); isFieldName(name) {
		return name
	}
	return ""
}
