package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// growthCase is a test for promtool. It evaluates a query in the 20th minute.
const growthCase = `
  - name: %q
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="j",instance="a"}', values: %q}
      - {series: 'rookery_requests_total{job="j",instance="a"}', values: %q}
    promql_expr_test: [{expr: %q, eval_time: 20m, exp_samples: [{value: %d}]}]`

func TestFirstBurstsCountOnce(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed: it is in Debian's package prometheus")
	}
	const total, rate = `increase(rookery_requests_total{node}[$__range])`, `rate(rookery_requests_total{node}[$__rate_interval])`
	variables := strings.NewReplacer("{node}", "", "$__range_s", "600", "$__range", "10m",
		"$__rate_interval", "4m", "$__interval_ms", "60000", "$__interval", "1m")
	tests := []byte("tests:")
	for name, c := range map[string]struct {
		expr, started, counter string
		want                   int
	}{
		"a new series":        {total, "0x20", "_x15 600 660x5", 660},
		"a new node":          {total, "_x15 890x5", "_x15 600x5", 600},
		"an old series":       {total, "0x20", "600+1x20", 10},
		"a new Prometheus":    {total, "_x15 0x5", "_x15 600x5", 0},
		"failed scrapes":      {total, "0x8 stale _ _ 0x9", "600x8 stale _ _ 600x9", 0},
		"the step of a burst": {rate, "0x20", "_x20 600", 10},
		"the step after it":   {rate, "0x20", "_x19 600 600", 0},
	} {
		expr := "round(sum(" + variables.Replace(withFirstBursts(c.expr)) + "))"
		tests = fmt.Appendf(tests, growthCase, name, c.started, c.counter, expr, c.want)
	}
	file := filepath.Join(t.TempDir(), "tests.yaml")
	testkit.Must(t, os.WriteFile(file, tests, 0o600))
	if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
