package soak

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
)

func saved(t *testing.T, r *Run, name string) string {
	t.Helper()
	dir := t.TempDir()
	testkit.Must(t, r.Save(dir))
	text, err := os.ReadFile(filepath.Join(dir, name))
	testkit.Must(t, err)
	return string(text)
}

func TestReport(t *testing.T) {
	r := passing()
	r.Failures = append(r.Failures, Failure{2 * time.Minute, "writes", "503"})
	text := saved(t, r, "report.md")
	for _, want := range []string{
		"| bytes moved | at least 115.0 GB | 115.0 GB | ok |",
		"| errors later than 30s after a fault | none | 1 | MISSED |",
		"| memory of a, second and last quarter | at most +10 % | 100 MiB and 110 MiB: +10.0 % | ok |",
		"| reads | 1 | 2 | 115.00 | 1.0 ms | 1.0 ms | 1.0 ms | 0.0 ms |",
		"| writes | 1 | 1 | 0.00 | 0.0 ms | 0.0 ms | 0.0 ms | 1000.0 ms |",
		"| kill | b | 1m0s | 20s | 2 | 50.0 s | +30.0 s |",
		"| goroutines | b | 10 | 100 | 500 | 110 |",
		"- 2m0s, writes: 503",
		"(memory.svg)", "(goroutines.svg)", "(descriptors.svg)", "(disk.svg)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestPlot(t *testing.T) {
	r := passing()
	r.Samples = slices.DeleteFunc(r.Samples, func(s Sample) bool { return s.Node == "b" && r.IsExcused(s.At) })
	var svg struct {
		Paths []struct {
			Class string `xml:"class,attr"`
			D     string `xml:"d,attr"`
		} `xml:"path"`
	}
	testkit.Must(t, xml.Unmarshal([]byte(saved(t, r, "goroutines.svg")), &svg))
	paths := map[string]string{}
	for _, p := range svg.Paths {
		paths[p.Class] = p.D
	}
	// The scale ends at 800, so 10 is at the height 277.5 and 110 at 252.5.
	if a := paths["n0"]; !strings.HasPrefix(a, "M70.0 277.5L") || !strings.HasSuffix(a, "L869.6 252.5") || strings.Count(a, "M") != 1 {
		t.Errorf("the line of a is %.30s…%s", a, a[max(0, len(a)-30):])
	}
	if parts := strings.Count(paths["n1"], "M"); parts != 2 {
		t.Errorf("the line of a node that was down has %d parts", parts)
	}
	if limit := paths["limit"]; limit != "M70 252.5h800" {
		t.Errorf("the limit is %s", limit)
	}
}
