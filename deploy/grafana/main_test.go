package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestGeneratedFilesAreFresh(t *testing.T) {
	all, err := files()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range all {
		if got, err := os.ReadFile(filepath.Join("..", path)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("deploy/%s is out of date: go run ./deploy/grafana (%v)", path, err)
		}
	}
}

// Each panel says what it shows, and each of several lines has a name.
func TestPanelsAreExplained(t *testing.T) {
	for _, d := range []dashboard{costs(), reads(), clusterAndPurges(), s3(), oneNode()} {
		for _, p := range d.panels {
			if p.about == "" || p.unit == "" || p.width == 0 || len(p.queries) == 0 {
				t.Errorf("%s: %s has no description, unit, width or query", d.title, p.title)
			}
			for _, q := range p.queries {
				if p.kind != stat && q.legend == "" {
					t.Errorf("%s: %s has a line without a legend", d.title, p.title)
				}
			}
		}
	}
}
