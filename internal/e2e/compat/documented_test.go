package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documentedMetrics checks that both manuals list the metrics that only appear during failures, with their labels.
// Other tests compare the manual with the source.
func (l *lab) documentedMetrics(t *testing.T) {
	today := metricsOf(metricsPage(t, root))
	released := metricsOf(metricsPage(t, l.source))
	if len(released) < 80 {
		t.Errorf("only %d metrics are found in the release's manual", len(released))
	}
	for name, labels := range released {
		now, there := today[name]
		if !there {
			t.Errorf("gone: %s", name)
		}
		for _, label := range labels {
			if there && !strings.Contains(" "+strings.Join(now, " ")+" ", " "+label+" ") {
				t.Errorf("%s has lost its label %s: now %v", name, label, now)
			}
		}
	}
}

// metricsPage returns the manual's page on metrics from a source tree. Up to 0.10.0, it was not in docs/reference.
func metricsPage(t *testing.T, source string) string {
	path := filepath.Join(source, "docs/reference/metrics.md")
	if _, err := os.Stat(path); err != nil {
		path = filepath.Join(source, "docs/metrics.md")
	}
	return read(t, path)
}

var (
	metricName = regexp.MustCompile("`(rookery_[a-z0-9_]+)`")
	notLabels  = regexp.MustCompile(`\([^)]*\)|\band | for an .*`) // a label's values, and prose
)

// metricsOf returns the metrics in the manual's tables, with their labels.
func metricsOf(text string) map[string][]string {
	all := map[string][]string{}
	for line := range strings.Lines(text) {
		cells := strings.Split(line, "|")
		if len(cells) < 4 || !strings.HasPrefix(line, "| `rookery_") {
			continue
		}
		for _, name := range metricName.FindAllStringSubmatch(cells[1], -1) {
			all[name[1]] = strings.FieldsFunc(notLabels.ReplaceAllString(cells[2], ""), func(r rune) bool { return r == ',' || r == ' ' })
		}
	}
	return all
}

var route = regexp.MustCompile("(POST )?`(/admin/[a-z0-9/-]+)")

// documentedRoutes checks that the requests to both builds cover each route in the release's manual.
func (l *lab) documentedRoutes(t *testing.T) {
	count := 0
	for line := range strings.Lines(read(t, filepath.Join(l.source, "docs/reference/admin.md"))) {
		if !strings.HasPrefix(line, "| `/admin/") && !strings.HasPrefix(line, "| POST `/admin/") {
			continue
		}
		for _, found := range route.FindAllStringSubmatch(strings.Split(line, "|")[1], -1) {
			count++
			if !slices.ContainsFunc(append(adminRequests, drain), func(q request) bool { return strings.HasPrefix(q.path, found[2]) }) {
				t.Errorf("%s is not asked for", found[2])
			}
		}
	}
	if count < 13 {
		t.Errorf("only %d routes are found in the release's manual", count)
	}
}
