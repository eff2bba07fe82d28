package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var testName = regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w+`)

// testPattern finds a test's name in a document, or a pattern for -run in which ".*" stands for a part of the name.
var testPattern = regexp.MustCompile(`\b(?:Test|Fuzz)(?:[A-Z]|\.\*)(?:\w|\.\*)+`)

// Each name or pattern in the maintainers' pages matches the whole name of a test.
func TestTestsNamedInDocumentsExist(t *testing.T) {
	root := filepath.Join("..", "..")
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)[A-Z]\w+)\(`)
	var tests []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, name := range declaration.FindAllStringSubmatch(string(source), -1) {
			tests = append(tests, name[1])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{"architecture", "formats", "heuristics", "invariants", "purge", "testing"} {
		for _, pattern := range testPattern.FindAllString(readFile(t, "docs/dev/"+page+".md"), -1) {
			if !slices.ContainsFunc(tests, regexp.MustCompile("^"+pattern+"$").MatchString) {
				t.Errorf("docs/dev/%s.md names %s, which matches no test", page, pattern)
			}
		}
	}
}

// Every rule of docs/dev/invariants.md names a test, a pattern for -run, or a suite.
func TestEveryInvariantNamesATest(t *testing.T) {
	rules := 0
	for line := range strings.Lines(readFile(t, "docs/dev/invariants.md")) {
		if !strings.HasPrefix(line, "- ") {
			continue
		}
		rules++
		if !testPattern.MatchString(line) && !strings.Contains(line, "`make test-") {
			t.Errorf("got no test for this rule, want one: %s", line)
		}
	}
	if rules < 250 {
		t.Errorf("got %d rules, want at least 250: is this the right pattern?", rules)
	}
}

// Every row of docs/dev/heuristics.md has a planted bug, which names the row in a comment. The command .ci/plants
// checks that the bug's tests exist and catch it.
func TestEveryRuleThatGuessesHasAPlantedBug(t *testing.T) {
	plants, err := filepath.Glob(filepath.Join("..", "..", ".ci", "plants.d", "*.plant"))
	if err != nil {
		t.Fatal(err)
	}
	unmatched := make(map[string]string) // a rule's name, and a plant that names it
	for _, plant := range plants {
		plant = ".ci/plants.d/" + filepath.Base(plant)
		for line := range strings.Lines(readFile(t, plant)) {
			if rule, ok := strings.CutPrefix(line, "# heuristic: "); ok {
				unmatched[strings.TrimSpace(rule)] = plant
			}
		}
	}
	rows := regexp.MustCompile(`(?m)^\| \[(.+?)\]\(`).FindAllStringSubmatch(readFile(t, "docs/dev/heuristics.md"), -1)
	if len(rows) < 40 {
		t.Errorf("got %d rules, want at least 40: is this the right pattern?", len(rows))
	}
	for _, row := range rows {
		rule := row[1]
		if unmatched[rule] == "" {
			t.Errorf("got no file in .ci/plants.d with the line %q, want one that removes the rule's bound", "# heuristic: "+rule)
		}
		delete(unmatched, rule) // so a second row of this name fails
	}
	for rule, plant := range unmatched {
		t.Errorf("%s names the heuristic %q, want the name of a row in docs/dev/heuristics.md", plant, rule)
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
