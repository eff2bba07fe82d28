package structure

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"strings"
	"testing"
)

// namedType is what the source says about one type. Types are named by their folder, as in internal/run.Node.
type namedType struct {
	parts []string // the types of fields, without those in maps, slices and channels
	holds []string // all types that fields mention, except in the signatures of functions
}

// source has the types of a module, without those of tests.
type source map[string]*namedType

func readSource(t *testing.T, module fs.FS) source {
	t.Helper()
	s := source{}
	for _, f := range parseFiles(t, module, ".", token.NewFileSet()) {
		s.add(f)
	}
	return s
}

// parseFiles returns the Go files in and below a folder, without tests.
func parseFiles(t *testing.T, module fs.FS, folder string, positions *token.FileSet) (files []file) {
	t.Helper()
	err := fs.WalkDir(module, folder, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name()[0] == '.' || entry.Name() == "testdata" || name == "bin"):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		syntax, err := parser.ParseFile(positions, name, text, parser.ParseComments|parser.SkipObjectResolution)
		files = append(files, file{name, syntax})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func (s source) add(f file) {
	for n := range ast.Preorder(f.syntax) {
		spec, isType := n.(*ast.TypeSpec)
		if !isType {
			continue
		}
		if fields, ok := spec.Type.(*ast.StructType); ok {
			name := f.typeName(spec.Name)
			s[name] = cmp.Or(s[name], new(namedType))
			s[name].addFields(f, fields)
		}
	}
}

func (n *namedType) addFields(f file, fields *ast.StructType) {
	for _, field := range fields.Fields.List {
		n.parts = append(n.parts, f.typeName(field.Type))
		n.holds = append(n.holds, f.typesIn(field.Type)...)
	}
}

type file struct {
	name   string
	syntax *ast.File
}

// typeName returns the name of a type or of the type that it points to, or "" if that has no name.
func (f file) typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return path.Dir(f.name) + "." + e.Name
	case *ast.StarExpr:
		return f.typeName(e.X)
	case *ast.IndexExpr:
		return f.typeName(e.X)
	case *ast.IndexListExpr:
		return f.typeName(e.X)
	case *ast.SelectorExpr:
		return f.folderOf(e.X.(*ast.Ident).Name) + "." + e.Sel.Name
	}
	return ""
}

// typesIn returns the names of all types in a type expression, except in the signatures of functions.
func (f file) typesIn(e ast.Expr) (names []string) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			names = append(names, f.typesIn(n.Type)...)
		case *ast.Ident, *ast.SelectorExpr:
			names = append(names, f.typeName(n.(ast.Expr)))
		case *ast.FuncType:
		default:
			return true
		}
		return false
	})
	return names
}

// folderOf returns the folder of an imported package.
func (f file) folderOf(pkg string) string {
	for _, spec := range f.syntax.Imports {
		imported := strings.Trim(spec.Path.Value, `"`)
		if spec.Name == nil && path.Base(imported) == pkg || spec.Name != nil && spec.Name.Name == pkg {
			return strings.TrimPrefix(imported, "rookery/")
		}
	}
	return pkg
}
