package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var testName = regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w+`)

// The tests that documents refer to exist.
func TestTestsNamedInDocumentsExist(t *testing.T) {
	root := filepath.Join("..", "..")
	there := make(map[string]bool)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, name := range regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)[A-Z]\w+)\(`).FindAllStringSubmatch(string(source), -1) {
			there[name[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for document, least := range map[string]int{
		"invariants.md": 40, "freshness.md": 60, "purge.md": 25, "yatagarasu.md": 25, "security.md": 20, "heuristics.md": 40,
	} {
		text, err := os.ReadFile(filepath.Join(root, "docs", "dev", document))
		if err != nil {
			t.Fatal(err)
		}
		named := testName.FindAllString(string(text), -1)
		if len(named) < least {
			t.Errorf("%s names only %d tests: is this the right document?", document, len(named))
		}
		for _, name := range named {
			if !there[name] {
				t.Errorf("docs/dev/%s names %s, which does not exist", document, name)
			}
		}
	}
}

// Every row of docs/dev/freshness.md names a test.
func TestEveryRowOfFreshnessNamesATest(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "dev", "freshness.md"))
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "| ") || strings.HasSuffix(strings.TrimSpace(line), "| test |") {
			continue
		}
		if rows++; !strings.Contains(line, "`Test") {
			t.Errorf("no test for %s", line)
		}
	}
	if rows < 50 {
		t.Errorf("only %d rows", rows)
	}
}

// Every row of docs/dev/heuristics.md names a test, and a planted bug shows that each of them can fail.
func TestEveryRuleThatGuessesHasAPlantedBug(t *testing.T) {
	plants, err := filepath.Glob(filepath.Join("..", "..", ".ci", "plants.d", "*.plant"))
	if err != nil {
		t.Fatal(err)
	}
	planted := make(map[string]bool)
	for _, plant := range plants {
		for _, name := range testName.FindAllString(readFile(t, ".ci/plants.d/"+filepath.Base(plant)), -1) {
			planted[name] = true
		}
	}
	for line := range strings.Lines(readFile(t, "docs/dev/heuristics.md")) {
		named := testName.FindAllString(line, -1)
		if strings.HasPrefix(line, "| [") && len(named) == 0 {
			t.Errorf("got no test in this row, want one: %s", line)
		}
		for _, name := range named {
			if !planted[name] {
				t.Errorf("no file in .ci/plants.d names %s, want one that removes its rule's bound", name)
			}
		}
	}
}

// Pages for users name no tests. Those belong in docs/dev.
func TestUsersPagesNameNoTests(t *testing.T) {
	for _, folder := range []string{"docs", "docs/start", "docs/guide", "docs/features", "docs/reference"} {
		pages, err := filepath.Glob(filepath.Join("..", "..", folder, "*.md"))
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages in %s: %v", folder, err)
		}
		for _, page := range pages {
			page = folder + "/" + filepath.Base(page)
			if name := testName.FindString(readFile(t, page)); name != "" {
				t.Errorf("%s names %s: move that to a page in docs/dev", page, name)
			}
		}
	}
}
