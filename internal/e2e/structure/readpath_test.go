package structure

import (
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// These rules apply to the read path: package node and those below it.

const (
	readPath = "node"
	// durations is the only package of the read path that may define a duration.
	durations = "node/internal/timing"
)

// fetches are the shared requests of the read path. Only their own methods may assign their fields.
var fetches = []string{"node/version.fetch", "node/flight.ChunkFetch", "node/internal/lists.queryFetch"}

func TestOnlyAFetchAssignsItsFields(t *testing.T) {
	all := readPackages(t, os.DirFS(root), readPath)
	for _, name := range fetches {
		for _, found := range all.foreignAssignments(t, name) {
			t.Errorf("%s: call a method of %s instead", found, name)
		}
	}
}

func TestDurationsOfTheReadPathStandInOneFile(t *testing.T) {
	for _, found := range readPackages(t, os.DirFS(root), readPath).durationsOutside(durations) {
		t.Errorf("%s: define it in %s, with its reason", found, durations)
	}
}

// typedPackage is a package with the types of its own declarations. Those of other packages are unknown, which makes
// reading fast.
type typedPackage struct {
	files []file
	scope *types.Scope
	info  types.Info
}

// packages are by folder.
type packages map[string]*typedPackage

type noImports struct{}

func (noImports) Import(string) (*types.Package, error) { return nil, errors.ErrUnsupported }

func readPackages(t *testing.T, module fs.FS, folder string) packages {
	t.Helper()
	all, positions := packages{}, token.NewFileSet()
	for _, f := range parseFiles(t, module, folder, positions) {
		if all[path.Dir(f.name)] == nil {
			all[path.Dir(f.name)] = new(typedPackage)
		}
		p := all[path.Dir(f.name)]
		p.files = append(p.files, f)
	}
	for name, p := range all {
		var syntax []*ast.File
		for _, f := range p.files {
			syntax = append(syntax, f.syntax)
		}
		p.info.Uses = map[*ast.Ident]types.Object{}
		config := types.Config{Importer: noImports{}, Error: func(error) {}}
		checked, _ := config.Check(name, positions, syntax, &p.info) // the errors are about imports
		p.scope = checked.Scope()
	}
	return all
}

// foreignAssignments describes the assignments to a type's fields outside its methods. The fields of a struct that it
// has as a value count too.
func (all packages) foreignAssignments(t *testing.T, typeName string) (found []string) {
	t.Helper()
	p := all[folder(typeName)]
	declared := p.scope.Lookup(strings.TrimPrefix(path.Ext(typeName), "."))
	if declared == nil {
		t.Fatalf("there is no type %s", typeName)
	}
	for _, f := range p.files {
		for _, decl := range f.syntax.Decls {
			fn, isFunction := decl.(*ast.FuncDecl)
			if !isFunction || fn.Recv != nil && f.typeName(fn.Recv.List[0].Type) == typeName {
				continue
			}
			for _, target := range assignedIn(fn) {
				if p.isFieldOf(target, declared.Type()) {
					found = append(found, fmt.Sprintf("%s in %s assigns %s", fn.Name, f.name, types.ExprString(target)))
				}
			}
		}
	}
	return found
}

func assignedIn(fn *ast.FuncDecl) (targets []ast.Expr) {
	for n := range ast.Preorder(fn) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			targets = append(targets, n.Lhs...)
		case *ast.IncDecStmt:
			targets = append(targets, n.X)
		}
	}
	return targets
}

// isFieldOf reports whether an expression is a field of owner, or a part of one. The field may be promoted.
func (p *typedPackage) isFieldOf(e ast.Expr, owner types.Type) bool {
	selector, isSelector := e.(*ast.SelectorExpr)
	if !isSelector {
		return false
	}
	if inner, ok := selector.X.(*ast.SelectorExpr); ok && p.isValue(inner.Sel) && p.isFieldOf(inner, owner) {
		return true
	}
	base, isName := selector.X.(*ast.Ident)
	if inner, ok := selector.X.(*ast.SelectorExpr); ok {
		base, isName = inner.Sel, true
	}
	field := p.info.Uses[selector.Sel]
	if field == nil {
		return false
	}
	own, steps, _ := types.LookupFieldOrMethod(owner, true, field.Pkg(), field.Name())
	// The type of an embedded struct has uses of its own, so for its fields the base must be an owner.
	return own == field && (len(steps) == 1 || !isName || embeds(p.info.Uses[base].Type(), owner))
}

// isValue reports whether a field is no pointer.
func (p *typedPackage) isValue(field *ast.Ident) bool {
	used := p.info.Uses[field]
	if used == nil {
		return false
	}
	_, isStruct := used.Type().Underlying().(*types.Struct)
	return isStruct
}

// embeds reports whether a type is owner, points to it, or embeds it.
func embeds(outer, owner types.Type) bool {
	if pointer, ok := outer.(*types.Pointer); ok {
		outer = pointer.Elem()
	}
	s, isStruct := outer.Underlying().(*types.Struct)
	return outer == owner || isStruct && slices.ContainsFunc(slices.Collect(s.Fields()), func(v *types.Var) bool {
		return v.Embedded() && embeds(v.Type(), owner)
	})
}

// durationsOutside describes the uses of time.Second and its kin outside one package. A unit for rounding, or for a
// conversion such as time.Duration(n) * time.Second, defines no duration.
func (all packages) durationsOutside(allowed string) (found []string) {
	units := []string{"Nanosecond", "Microsecond", "Millisecond", "Second", "Minute", "Hour"}
	for name, p := range all {
		for _, f := range p.files {
			ast.Inspect(f.syntax, func(n ast.Node) bool {
				e, _ := n.(ast.Expr)
				if s, ok := e.(*ast.SelectorExpr); ok && types.ExprString(s.X) == "time" && slices.Contains(units, s.Sel.Name) {
					found = append(found, f.name+" uses time."+s.Sel.Name)
				}
				return name != allowed && !usesAUnit(e)
			})
		}
	}
	slices.Sort(found)
	return found
}

func usesAUnit(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.CallExpr:
		return strings.HasSuffix(types.ExprString(e.Fun), ".Round")
	case *ast.BinaryExpr:
		return e.Op == token.MUL && strings.HasPrefix(types.ExprString(e.X), "time.Duration(")
	}
	return false
}

func TestTheRulesOfTheReadPathFindEachWayAroundThem(t *testing.T) {
	all := readPackages(t, fstest.MapFS{
		"a/times/times.go": {Data: []byte("package times\nimport \"time\"\nconst Wait = time.Second")},
		"a/a.go": {Data: []byte(`package a
			import "time"
			type need struct { isExact bool }
			type demand struct { readers int }
			type other struct { count int; held *fetch }
			type fetch struct { need; demand demand; end int; other *other }
			type share struct { *fetch; joined bool }
			func (f *fetch) own() { f.end++; f.demand.readers = 1; f.isExact = true }
			func (o *other) allowed(f *fetch, s share, n *need, d demand) {
				f.other.count, s.joined, n.isExact, d.readers, o.held = 1, true, true, 1, f
				_, _ = time.Duration(o.count)*time.Second, time.Since(time.Now()).Round(time.Millisecond)
			}
			func (o *other) foreign(f *fetch, s share) {
				f.end++
				f.demand.readers, f.isExact, s.end, s.isExact, o.held.isExact = 1, true, 1, true, true
				func() { o.held.end = int(2 * time.Minute) }()
			}`)},
	}, "a")
	got := slices.Concat(all.foreignAssignments(t, "a.fetch"), all.durationsOutside("a/times"))
	var want []string
	for target := range strings.FieldsSeq("f.end f.demand.readers f.isExact s.end s.isExact o.held.isExact o.held.end") {
		want = append(want, "foreign in a/a.go assigns "+target)
	}
	if want = append(want, "a/a.go uses time.Minute"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
