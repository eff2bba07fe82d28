package main

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// metricName finds a metric's name at the start of a string, or of a cell in the documentation's
// tables.
var metricName = regexp.MustCompile("[\"`](rookery_[a-z0-9_]+)")

// docs/reference/metrics.md lists exactly the metrics that are in the code.
func TestMetricsPageListsEveryMetric(t *testing.T) {
	root := filepath.Join("..", "..")
	text, err := os.ReadFile(filepath.Join(root, "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	documented := names(string(text))
	made := make(map[string]bool)
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && strings.HasPrefix(d.Name(), ".") && path != root, path == filepath.Join(root, "deploy"):
			return fs.SkipDir // the dashboards in deploy only read metrics
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(path)
		maps.Copy(made, names(string(source)))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range made {
		if !documented[name] {
			t.Errorf("%s is not in docs/reference/metrics.md: add a row to a table", name)
		}
	}
	for name := range documented {
		if !made[name] {
			t.Errorf("docs/reference/metrics.md lists %s, which is not in the code: remove or rename it there", name)
		}
	}
}

// The functions that docs/dev/architecture.md names are in the files that it names.
func TestFunctionsNamedInArchitectureExist(t *testing.T) {
	root := filepath.Join("..", "..")
	text, err := os.ReadFile(filepath.Join(root, "docs", "dev", "architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("\\| `(\\w+)\\.(\\w+)` \\| `([\\w/]+\\.go)` \\|").FindAllStringSubmatch(string(text), -1)
	if len(rows) < 10 {
		t.Errorf("the document names only %d functions: is this the right pattern?", len(rows))
	}
	for _, row := range rows {
		source, err := os.ReadFile(filepath.Join(root, row[3]))
		if err != nil {
			t.Error(err)
			continue
		}
		if !regexp.MustCompile(`(?m)^func \((\w+ )?\*?` + row[1] + `\) ` + row[2] + `\(`).Match(source) {
			t.Errorf("%s has no method %s of %s", row[3], row[2], row[1])
		}
	}
}

func names(text string) map[string]bool {
	found := make(map[string]bool)
	for _, m := range metricName.FindAllStringSubmatch(text, -1) {
		found[m[1]] = true
	}
	return found
}
