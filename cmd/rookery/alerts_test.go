package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// ruleFiles are the rules for Prometheus, from the root of the repository.
var ruleFiles = []string{"deploy/alerts.yaml", "deploy/prometheus/rules.yaml", "deploy/prometheus/savings.yaml"}

// ruleTests has a case for each alert.
const ruleTests = "deploy/prometheus/testdata/alerts.yaml"

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readRules(t *testing.T) (text string) {
	for _, file := range ruleFiles {
		text += readFile(t, file)
	}
	return text
}

// The rules and dashboards use existing metrics. With another name, an alert would never fire.
func TestAlertsNameMetricsThatExist(t *testing.T) {
	documented := names(readFile(t, "docs/reference/metrics.md"))
	text := readRules(t)
	dashboards, err := filepath.Glob("../../deploy/grafana/*.json")
	if err != nil || len(dashboards) == 0 {
		t.Errorf("%d dashboards: %v", len(dashboards), err)
	}
	for _, file := range dashboards {
		text += readFile(t, strings.TrimPrefix(file, "../../"))
	}
	for _, name := range regexp.MustCompile(`\brookery_[a-z0-9_]+`).FindAllString(text, -1) {
		if !documented[name] && !documented[regexp.MustCompile(`_(bucket|count|sum)$`).ReplaceAllString(name, "")] {
			t.Errorf("%s does not exist", name)
		}
	}
}

var heading = regexp.MustCompile(`(?m)^#+ (.*)$`)

// sections returns the text below each heading of a page, by the heading's anchor as GitHub makes it.
func sections(page string) map[string]string {
	all := map[string]string{}
	texts := heading.Split(page, -1)[1:]
	for i, found := range heading.FindAllStringSubmatch(page, -1) {
		anchor := regexp.MustCompile(`[^a-z0-9 _-]`).ReplaceAllString(strings.ToLower(found[1]), "")
		all[strings.ReplaceAll(anchor, " ", "-")] = texts[i]
	}
	return all
}

var alertName = regexp.MustCompile(`- alert: (\w+)`)

// Each alert has a summary, a severity, and a section of the documentation that says what to do.
func TestAlertsLeadToTheDocumentation(t *testing.T) {
	alerts := strings.Split(readRules(t), "- alert: ")[1:]
	if len(alerts) < 15 {
		t.Errorf("%d alerts", len(alerts))
	}
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		runbook := regexp.MustCompile(`runbook: (docs/[a-z/]+\.md)#([a-z0-9-]+)}`).FindStringSubmatch(alert)
		if runbook == nil || !strings.Contains(alert, "{summary: ") || !strings.Contains(alert, "{severity: ") {
			t.Errorf("%s has no summary, severity or runbook", name)
		} else if !strings.Contains(sections(readFile(t, runbook[1]))[runbook[2]], "`"+name+"`") {
			t.Errorf("%s: %s has no section #%s that names this alert", name, runbook[1], runbook[2])
		}
	}
}

// promtool checks the rules, and that each alert is raised by what it is for.
func TestAlertsAreRaised(t *testing.T) {
	var tested []string
	for _, found := range regexp.MustCompile(`alertname="(\w+)"`).FindAllStringSubmatch(readFile(t, ruleTests), -1) {
		tested = append(tested, found[1])
	}
	for _, found := range alertName.FindAllStringSubmatch(readRules(t), -1) {
		if !slices.Contains(tested, found[1]) {
			t.Errorf("%s has no test for %s", ruleTests, found[1])
		}
	}
	promtool(t, append([]string{"check", "rules"}, ruleFiles...)...)
	promtool(t, "test", "rules", ruleTests)
}

// The Prometheus Operator routes alerts by their namespace. This test repeats the cases of all alerts with that label in
// each series, and counts only the alerts that have it.
func TestEachAlertKeepsItsNamespace(t *testing.T) {
	deploy, err := filepath.Abs("../../deploy")
	testkit.Must(t, err)
	tests := regexp.MustCompile(`(series: '\w+\{)job=`).ReplaceAllString(readFile(t, ruleTests), `${1}namespace="shop",job=`)
	tests = strings.NewReplacer("ALERTS{", `ALERTS{namespace="shop",`,
		"../../alerts.yaml", deploy+"/alerts.yaml", "../rules.yaml", deploy+"/prometheus/rules.yaml").Replace(tests)
	file := filepath.Join(t.TempDir(), "tests.yaml")
	testkit.Must(t, os.WriteFile(file, []byte(tests), 0o600))
	promtool(t, "test", "rules", file)
}

// promtool runs that program in the root of the repository.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed: it is in Debian's package prometheus")
	}
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Dir = filepath.Join("..", "..")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
