package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/bench/harness"
)

func TestEachCommandHasHelpAndAMakeTarget(t *testing.T) {
	targets, err := os.ReadFile("targets.mk")
	if err != nil {
		t.Fatal(err)
	}
	var inTargets []string
	for _, match := range regexp.MustCompile(`\$\(BENCH\) (\w+)`).FindAllStringSubmatch(string(targets), -1) {
		inTargets = append(inTargets, match[1])
	}
	for _, c := range commands() {
		var out strings.Builder
		code := harness.Main(t.Context(), commands(), []string{c.Name, "-h"}, &out)
		if code != 0 || !strings.Contains(out.String(), c.Summary) {
			t.Errorf("%s -h: exit code %d\n%s", c.Name, code, &out)
		}
		if !slices.Contains(inTargets, c.Name) {
			t.Errorf("no make target runs %s", c.Name)
		}
	}
}
