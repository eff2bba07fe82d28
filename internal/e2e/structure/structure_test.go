package structure

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const root = "../../.."

// wholes are divided into parts by their fields. No type of their packages may hold them.
var wholes = []string{"node.Node", "store.Store", "internal/run.Node", "internal/serve.Exchange"}

func TestNoPartHoldsItsWhole(t *testing.T) {
	s := readSource(t, os.DirFS(root))
	for _, whole := range wholes {
		if s[whole] == nil {
			t.Errorf("there is no type %s", whole)
		}
	}
	for _, found := range s.pointersBack(wholes) {
		t.Errorf("%s: give the part what it needs in its constructor, or a callback", found)
	}
}

// pointersBack describes the types that hold the whole of their package, and the pairs that are fields of each other.
func (s source) pointersBack(wholes []string) (found []string) {
	for name, n := range s {
		for _, held := range n.holds {
			switch {
			case held == name:
			case slices.Contains(wholes, held) && folder(held) == folder(name):
				found = append(found, name+" holds "+held)
			case name < held && slices.Contains(n.parts, held) && s[held] != nil && slices.Contains(s[held].parts, name):
				found = append(found, name+" and "+held+" hold each other")
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func folder(typeName string) string { return strings.TrimSuffix(typeName, path.Ext(typeName)) }

func TestTheRulesFindEachWayAroundThem(t *testing.T) {
	module := fstest.MapFS{}
	for name, text := range map[string]string{
		"a/a.go": `import other "rookery/b"
			type Whole struct { *other.Embedded; part part }
			type part struct { callback func(*Whole) }
			type reader struct { all map[string]struct{ w *Whole } }`,
		"a/a_test.go": `type forTests struct { w *Whole }`,
		"b/b.go": `type Embedded struct { leaf *leaf; next *Embedded }
			type leaf struct { parent *Embedded }`,
	} {
		module[name] = &fstest.MapFile{Data: []byte("package p\n" + text)}
	}
	s := readSource(t, module)
	want := []string{"a.reader holds a.Whole", "b.Embedded and b.leaf hold each other"}
	if got := s.pointersBack([]string{"a.Whole"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
