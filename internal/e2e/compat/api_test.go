package compat

import (
	"go/importer"
	gotoken "go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// publicPackages are the packages that other modules import, with those below them.
var publicPackages = []string{"./admin/...", "./cluster/...", "./gateway/...", "./node/...", "./ring/...", "./store/..."}

// api checks that a program in another module that compiles with the release still compiles.
func (l *lab) api(t *testing.T) {
	for _, change := range breakingChanges(t, l.source, root, publicPackages, movedPackages) {
		t.Error(change)
	}
}

// breakingChanges returns the incompatible changes between two versions of a module that can
// affect a program that imports the public packages.
//
// By itself apidiff compares types of other packages only by their names. But a program can use the
// fields and methods of an internal type that a public package exposes, although it cannot name
// the type. So apidiff compares all packages, and the usable names select among its reports.
func breakingChanges(t *testing.T, oldSource, newSource string, public []string, table map[string]string) []string {
	t.Helper()
	apidiff, dir := programFrom(t, "ROOKERY_APIDIFF"), t.TempDir()
	module := strings.TrimSpace(inSource(t, oldSource, "go", "list", "-m"))
	oldData, newData := filepath.Join(dir, "old"), filepath.Join(dir, "new")
	inSource(t, oldSource, apidiff, "-m", "-allow-internal", "-w", oldData, module)
	inSource(t, newSource, apidiff, "-m", "-allow-internal", "-w", newData, module)
	report := inSource(t, dir, apidiff, "-m", "-allow-internal", "-incompatible", oldData, newData)

	oldPackages, _ := loadPackages(t, oldSource, public)
	_, importNew := loadPackages(t, newSource, public)
	usable := usableAPI(module, oldPackages)
	moved, missing := usable.findMoves(importNew, table)
	changes := slices.Concat(missing, moved.losses(usable.aliased))
	for line := range strings.Lines(report) {
		change := strings.TrimSpace(strings.TrimPrefix(line, "- "))
		if usable.isBrokenBy(change) && !moved.explains(usable.withNewTypeNames(change, table)) {
			changes = append(changes, change)
		}
	}
	return changes
}

// loadPackages returns the types of the importable packages that match the patterns, and an
// importer for their dependencies.
func loadPackages(t *testing.T, source string, patterns []string) ([]*types.Package, types.Importer) {
	t.Helper()
	list := []string{"go", "list", "-export", "-deps", "-f", "{{.ImportPath}}\t{{.Export}}\t{{.DepOnly}}"}
	exports := map[string]string{}
	imports := importer.ForCompiler(gotoken.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var packages []*types.Package
	for line := range strings.Lines(inSource(t, source, append(list, patterns...)...)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		exports[fields[0]] = fields[1]
		if fields[2] == "true" || isInternal(fields[0]) {
			continue
		}
		pkg, err := imports.Import(fields[0])
		testkit.Must(t, err)
		packages = append(packages, pkg)
	}
	if len(packages) < len(patterns) {
		t.Fatalf("%v match only the packages %v", patterns, packages)
	}
	return packages, imports
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// api is what a program in another module can use. Its keys are those of apidiff's reports, such
// as ./node and ./internal/object.Key.
type api struct {
	module   string
	packages map[string]bool
	types    map[string]*types.Named
	// aliased are the types for which a public package has an alias.
	aliased map[*types.TypeName]bool
}

func usableAPI(module string, public []*types.Package) *api {
	a := &api{module: module, packages: map[string]bool{}, types: map[string]*types.Named{}, aliased: map[*types.TypeName]bool{}}
	for _, pkg := range public {
		a.packages[a.relative(pkg.Path())] = true
		for _, name := range pkg.Scope().Names() {
			object := pkg.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			a.add(object.Type())
			if alias, ok := object.(*types.TypeName); ok && alias.IsAlias() {
				for _, named := range namedIn(alias.Type()) {
					a.aliased[named.Obj()] = true
				}
			}
		}
	}
	return a
}

func (a *api) relative(path string) string { return "." + strings.TrimPrefix(path, a.module) }

// add adds the module's types that a value of type t gives access to.
func (a *api) add(t types.Type) {
	for _, named := range namedIn(t) {
		pkg := named.Obj().Pkg()
		if pkg == nil || !strings.HasPrefix(pkg.Path(), a.module+"/") {
			continue
		}
		key := a.relative(pkg.Path()) + "." + named.Obj().Name()
		if a.types[key] != nil {
			continue
		}
		a.types[key] = named
		a.add(named.Origin().Underlying())
		for method := range named.Origin().Methods() {
			if method.Exported() {
				a.add(method.Type())
			}
		}
	}
}

// namedIn returns the named types that the exported parts of t mention.
func namedIn(t types.Type) (found []*types.Named) {
	var parts []types.Type
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		found, parts = []*types.Named{t}, slices.Collect(t.TypeArgs().Types())
	case *types.Map:
		parts = []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }: // pointer, slice, array, channel
		parts = []types.Type{t.Elem()}
	case *types.Signature:
		parts = []types.Type{t.Params(), t.Results()}
	case *types.Tuple:
		for variable := range t.Variables() {
			parts = append(parts, variable.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() || field.Embedded() {
				parts = append(parts, field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			if method.Exported() {
				parts = append(parts, method.Type())
			}
		}
	}
	for _, part := range parts {
		found = append(found, namedIn(part)...)
	}
	return found
}

var (
	// changedName matches "./node.Ask.Key: removed" and "./node.(*Node).Read: changed from …".
	changedName    = regexp.MustCompile(`^(\./[^.]+)\.(?:\(\*)?(\w+)`)
	removedPackage = regexp.MustCompile(`^package (\S+): removed$`)
)

// isBrokenBy reports whether a change that apidiff calls incompatible affects this API.
func (a *api) isBrokenBy(change string) bool {
	if found := removedPackage.FindStringSubmatch(change); found != nil {
		return a.packages[a.relative(found[1])]
	}
	found := changedName.FindStringSubmatch(change)
	if found == nil {
		return true // a report in an unknown format must not be ignored
	}
	named := a.types[found[1]+"."+found[2]]
	if named != nil && types.IsInterface(named) &&
		(strings.HasSuffix(change, ": added") || strings.HasSuffix(change, ": added unexported method")) {
		return a.canImplement(named)
	}
	if named != nil && isInternal(found[1]) && !a.aliased[named.Obj()] && hasGrown(change) {
		return false
	}
	return named != nil || a.packages[found[1]]
}

var changedArray = regexp.MustCompile(`^[^.]*\.[^.]+\.\w+: changed from \[(\d+)\](\S+) to \[(\d+)\](\S+)$`)

// hasGrown reports whether a change only adds elements to an array type. For a type that other modules
// cannot name, that is like a new field of a struct: all that they could read and write is still there.
func hasGrown(change string) bool {
	found := changedArray.FindStringSubmatch(change)
	if found == nil {
		return false
	}
	before, _ := strconv.Atoi(found[1]) // the pattern allows only digits
	after, _ := strconv.Atoi(found[3])
	return after > before && found[2] == found[4]
}

// canImplement reports whether another module can write the methods of an interface. It cannot if
// they mention an internal type. Such an interface may get more methods.
func (a *api) canImplement(named *types.Named) bool {
	return !slices.ContainsFunc(namedIn(named.Underlying()), func(n *types.Named) bool {
		return n.Obj().Pkg() != nil && isInternal(n.Obj().Pkg().Path()) && !a.aliased[n.Obj()]
	})
}
