package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

const shopSource = `package shop

func Price(n int) int { return n * 3 }

func Tax(n int) int { return n / 10 }
`

const shopTests = `package shop

import (
	"os"
	"testing"
)

func TestPrice(t *testing.T) {
	log, _ := os.OpenFile("runs", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	log.Write([]byte{byte('0' + Price(1))})
	t.Run("of one", func(t *testing.T) {
		if Price(1) != 3 {
			t.Fatal("wrong price")
		}
	})
	t.Run("of none", func(t *testing.T) {
		if Price(0) != 0 {
			t.Fatal("wrong price")
		}
	})
}

func TestExits(t *testing.T) {
	if Price(1) != 3 {
		os.Exit(3)
	}
}

func TestBroken(t *testing.T) { t.Fatal("always") }

func TestSkipped(t *testing.T) { t.Skip() }
`

// newModule returns the root of a small module with these plants.
func newModule(t *testing.T, plants map[string]string) string {
	root := t.TempDir()
	files := map[string]string{"go.mod": "module example\n\ngo 1.27\n", "shop/shop.go": shopSource, "shop/shop_test.go": shopTests}
	for name, text := range plants {
		files[filepath.Join(plantsDir, name)] = text
	}
	for name, text := range files {
		path := filepath.Join(root, name)
		testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return root
}

// shopPlant returns a plant that edits shop.go.
func shopPlant(test, texts string) string {
	return "bug: a bug\ntest: ./shop " + test + "\n\nfile: shop/shop.go\n" + texts + "\n"
}

func expectRun(t *testing.T, root string, args []string, wantCode int, wants ...string) {
	t.Helper()
	var out strings.Builder
	if code := run(t.Context(), root, args, &out); code != wantCode {
		t.Errorf("%v: exit code %d, want %d:\n%s", args, code, wantCode, &out)
	}
	for _, want := range wants {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%v: the output lacks %q:\n%s", args, want, &out)
		}
	}
}

func TestCaughtPlants(t *testing.T) {
	root := newModule(t, map[string]string{
		"one.plant": shopPlant("TestPrice", "-* 3\n+* 4"),
		"two.plant": shopPlant("TestPrice", "-n * 3\n+five\nfile: shop/shop.go\n-func Tax\n+const five = 5\n+\n+func Tax"),
	})
	expectRun(t, root, []string{"-jobs", "1"}, 0, "caught  one", "caught  two", "2 plants, 0 not caught")

	if runs, _ := os.ReadFile(filepath.Join(root, "shop/runs")); string(runs) != "345" {
		t.Errorf("the test saw the prices %q, want one run without a bug and one with each bug", runs)
	}
	if source, _ := os.ReadFile(filepath.Join(root, "shop/shop.go")); string(source) != shopSource {
		t.Errorf("the source has changed:\n%s", source)
	}
}

func TestPlantsThatAreNotCaught(t *testing.T) {
	const dearer = "-* 3\n+* 4"
	root := newModule(t, map[string]string{
		"broken.plant":     shopPlant("TestBroken", dearer),
		"caught.plant":     shopPlant("TestPrice/of_one", dearer),
		"exits.plant":      shopPlant("TestExits", dearer),
		"no-subtest.plant": shopPlant("TestPrice/of_two", dearer),
		"second.plant":     shopPlant("TestPrice/of_one TestPrice/of_none", dearer),
		"skipped.plant":    shopPlant("TestSkipped", dearer),
		"stale.plant":      shopPlant("TestPrice", "-* 7"),
		"syntax.plant":     shopPlant("TestPrice", "- 3"),
	})
	expectRun(t, root, nil, 1,
		"broken (a bug): without the bug, ./shop TestBroken does not pass",
		"caught  caught",
		"exits (a bug): ./shop TestExits does not fail in 3 runs",
		"no-subtest (a bug): without the bug, ./shop TestPrice/of_two does not pass",
		"second (a bug): ./shop TestPrice/of_none does not fail in 3 runs",
		"skipped (a bug): without the bug, ./shop TestSkipped does not pass",
		"INVALID  stale",
		"syntax (a bug): ./shop does not build",
		"8 plants, 7 not caught")
}

func TestCheck(t *testing.T) {
	for want, text := range map[string]string{
		`does not contain "* 7"`:               shopPlant("TestPrice", "-* 7"),
		`contains "return n" more than once`:   shopPlant("TestPrice", "-return n"),
		"./shop has no test TestPri":           shopPlant("TestPri", "-* 3"),
		"want an old text":                     shopPlant("TestPrice", "+* 3"),
		"a new text that differs":              shopPlant("TestPrice", "-* 3\n+* 3"),
		`line 7: want "file:" before the next`: shopPlant("TestPrice", "-* 3\n+* 4\n-/ 10"),
		`line 6: want "bug:", "test:"`:         shopPlant("TestPrice", "-* 3\n context"),
		`line 2: want "test: ./PACKAGE`:        shopPlant("", "-* 3"),
		"not a path inside the module":         shopPlant("TestPrice", "-* 3\nfile: ../x.go\n-a"),
		"gone.go: no such file":                shopPlant("TestPrice", "-* 3\nfile: gone.go\n-a"),
		`line 1: want "file:" before a text`:   "-* 3\n",
		"want the lines":                       "bug: a bug\nfile: shop/shop.go\n-* 3\n",
	} {
		root := newModule(t, map[string]string{"bad.plant": text})
		expectRun(t, root, []string{"-check"}, 1, want, "1 plants, 1 invalid")
	}
}

func TestSelection(t *testing.T) {
	good := "# a comment\n" + shopPlant("TestBroken", "-3 }\n-\n-func Tax\n+4 }\n+func Tax")
	root := newModule(t, map[string]string{"a-1.plant": good, "a-2.plant": good, "b.patch": good})
	expectRun(t, root, []string{"-check"}, 1, "INVALID  b.patch", "3 plants, 1 invalid")
	expectRun(t, root, []string{"-check", "a-*", "a-1"}, 0, "2 plants, 0 invalid")
	expectRun(t, root, []string{"-check", ".ci/plants.d/a-2.plant"}, 0, "1 plants, 0 invalid")
	expectRun(t, root, []string{"a-1", "c"}, 2, `matches "c"`)
	expectRun(t, root, []string{"-quick"}, 2, "usage:")
}
