package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// oldModule and newModule are two versions of a small module, by package.
var (
	oldModule = map[string]string{
		"pub": `import "example/internal/key"
			type Alias = key.Aliased
			type Request struct { Keys map[string][]*key.Key; Size int; hidden key.Hidden }
			type Open interface { Get(string) error }
			type OpenByAlias interface { Get(Alias) error }
			type Closed interface { Get(key.Key) error; Drop() }
			func Gone() {}
			type Array [2]int
			type Arrays struct { Longer key.Longer; Shorter key.Shorter; Retyped key.Retyped }
			func Changed(int) {}`,
		"pub/sub": `const Gone = 1`,
		"pub/uses": `import ("example/internal/old"; "example/internal/unlisted")
			type Options struct { Limit old.Limit; Gate *old.Turns; Log unlisted.Log; Longer old.Longer; Shorter old.Shorter }`,
		"internal/old": `type Limit struct { Kept, Lost int }; type Turns struct{}; func (*Turns) Take(func(before int)) {}
			type Longer [2]int; type Shorter [2]int`,
		"internal/unlisted": `type Log struct{}`,
		"tool":              `func Gone() {}`,
		"internal/key": `type Aliased int
			type Key struct { Name string; Action Action; Mode Mode }
			type Action int
			func (Action) Next() Action { return 0 }
			type Mode struct { Kept, Lost int }
			func (Mode) Gone() {}
			func (*Key) Part() Part { return Part{} }
			func (*Key) Hash() int { return 0 }
			type Part struct { Number int }
			type Former int
			func (Former) Same(before int) {}
			func (Former) Other(n int) {}
			func (*Key) Renamed(Action) Former { return 0 }
			func (*Key) Replaced(Action) Former { return 0 }
			type Hidden struct { Gone int }
			type Longer [2]int
			type Shorter [2]int
			type Retyped [2]int
			func Parse() {}`,
		"internal/gone": `func Gone() {}`,
	}
	newModule = map[string]string{
		"pub": `import "example/internal/key"
			type Alias = key.Aliased
			type Request struct { Keys map[string][]*key.Key; Added int; hidden key.Hidden }
			type Open interface { Get(string) error; Put() }
			type OpenByAlias interface { Get(Alias) error; Put() }
			type Closed interface { Get(key.Key) error; Put() }
			func Added() {}
			type Array [3]int
			type Arrays struct { Longer key.Longer; Shorter key.Shorter; Retyped key.Retyped }
			func Changed(string) {}`,
		"tool": ``,
		"pub/uses": `import "example/internal/lib/now"
			type Options struct { Limit now.Limit; Gate *now.Gate; Log now.Log; Longer now.Longer; Shorter now.Shorter }`,
		"internal/lib/now": `type Limit struct { Kept int }; type Gate struct{}; func (*Gate) Take(func(after int)) {}
			type Log struct{}; type Longer [3]int; type Shorter [1]int`,
		"internal/moved": `type Action int
			func (Action) Next() Action { return 0 }
			type Mode struct { Kept int }`,
		"internal/key": `import "example/internal/moved"
			type Aliased int
			type Action = moved.Action
			type Mode = moved.Mode
			type Key struct { Added string; Action Action; Mode Mode }
			func (*Key) Part() Part { return Part{} }
			type Part struct{}
			type Former = Present
			type Present int
			func (Present) Same(after int) {}
			func (Present) Other(n uint) {}
			func (*Key) Renamed(Action) Present { return 0 }
			func (*Key) Replaced(Action) Part { return Part{} }
			type Longer [3]int
			type Shorter [1]int
			type Retyped [3]uint
			type Hidden struct{}`,
	}
)

func TestBreakingChanges(t *testing.T) {
	table := map[string]string{"./internal/old": "./internal/lib/now", "./internal/old.Turns": "./internal/lib/now.Gate"}
	got := breakingChanges(t, writeModule(t, oldModule), writeModule(t, newModule), []string{"./pub/..."}, table)
	slices.Sort(got)
	want := []string{
		"./internal/key.(*Key).Hash: removed",
		"./internal/key.(*Key).Replaced: changed from func(Action) Former to func(Action) Part",
		"./internal/key.Former.Other: changed from func(int) to func(uint)",
		"./internal/key.Former: moved without the method Other func(int)",
		"./internal/key.Key.Name: removed",
		"./internal/key.Mode: moved without the field Lost int",
		"./internal/key.Mode: moved without the method Gone func()",
		"./internal/key.Part.Number: removed",
		"./internal/key.Retyped: changed from [2]int to [3]uint",
		"./internal/key.Shorter: changed from [2]int to [1]int",
		"./internal/old.Limit: moved without the field Lost int",
		"./internal/old.Shorter: moved without the underlying type [2]int",
		"./internal/unlisted.Log: not found as ./internal/unlisted.Log",
		"./pub.Array: changed from [2]int to [3]int",
		"./pub.Changed: changed from func(int) to func(string)",
		"./pub.Closed.Drop: removed",
		"./pub.Gone: removed",
		"./pub.Open.Put: added",
		"./pub.OpenByAlias.Put: added",
		"./pub.Request.Size: removed",
		"./pub/uses.Options.Log: changed from example/internal/unlisted.Log to example/internal/lib/now.Log",
		"package example/pub/sub: removed",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func writeModule(t *testing.T, packages map[string]string) string {
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module example\n\ngo 1.26\n"}
	for path, text := range packages {
		files[path+"/source.go"] = "package " + filepath.Base(path) + "\n" + text + "\n"
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}
