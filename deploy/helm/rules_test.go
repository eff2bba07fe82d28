package helm

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/testkit"
)

type ruleFile struct {
	Groups []struct {
		Name  string
		Rules []map[string]any
	}
}

// renderedRules returns the spec of the PrometheusRule.
func renderedRules(t *testing.T, values ...string) ruleFile {
	t.Helper()
	objects := rendered(t, append([]string{"monitoring.rules=true"}, values...)...)["monitoring"]
	var o struct{ Spec ruleFile }
	testkit.Must(t, yaml.Unmarshal([]byte(objects[len(objects)-1]), &o))
	return o.Spec
}

// runRuleTests runs the text of a file for promtool test rules.
func runRuleTests(t *testing.T, rules ruleFile, tests string) {
	t.Helper()
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed: it is in Debian's package prometheus")
	}
	dir := t.TempDir()
	text, err := yaml.MarshalWithOptions(rules, yaml.JSON())
	testkit.Must(t, err)
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "rules.yaml"), text, 0o600))
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "tests.yaml"), []byte(tests), 0o600))
	cmd := exec.CommandContext(t.Context(), promtool, "test", "rules", filepath.Join(dir, "tests.yaml"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// The series that raise every alert do so for the release that scrapes them, and for no other.
func TestRulesIgnoreOtherReleases(t *testing.T) {
	all := string(read(t, "../prometheus/testdata/alerts.yaml"))
	_, broken, _ := strings.Cut(all, "  - name: everything is broken\n")
	broken, _, _ = strings.Cut(broken, "  - name: ")
	broken = "rule_files: [rules.yaml]\ntests:\n  - name: broken\n" + strings.ReplaceAll(broken, `job="rookery"`, `job="shop/rookery"`)
	runRuleTests(t, renderedRules(t, "monitoring.podMonitor=true", "--namespace=shop"), broken)
	runRuleTests(t, renderedRules(t, `monitoring.job="s.op/.+"`), broken)
	runRuleTests(t, renderedRules(t), broken)
	runRuleTests(t, renderedRules(t, "monitoring.podMonitor=true"), broken) // rendered without a namespace, and applied to shop

	series, _, _ := strings.Cut(broken, "    promql_expr_test:")
	silent := series + `    promql_expr_test: [{expr: '{__name__=~"ALERTS|rookery:.+"}', eval_time: 6h, exp_samples: []}]`
	runRuleTests(t, renderedRules(t, "monitoring.podMonitor=true", "--namespace=lake"), silent)
	runRuleTests(t, renderedRules(t, "monitoring.podMonitor=true", `fullnameOverride="other"`), silent)
}

func TestEachSelectorHasTheJob(t *testing.T) {
	selector := regexp.MustCompile(`(\bup\b|process_\w+|rookery[_:][\w:]+|\{__name__)(\{job=~"shop/rookery")?`)
	for _, group := range renderedRules(t, "monitoring.podMonitor=true", "--namespace=shop").Groups {
		for _, rule := range group.Rules {
			for _, found := range selector.FindAllStringSubmatch(rule["expr"].(string), -1) {
				if found[2] == "" {
					t.Errorf("%s has no job in %s", found[1], rule["expr"])
				}
			}
		}
	}
}

func TestAReleaseThatNeverStartsIsCritical(t *testing.T) {
	runRuleTests(t, renderedRules(t, "monitoring.podMonitor=true", `fullnameOverride="cache"`), `
rule_files: [rules.yaml]
tests:
  - interval: 1m
    input_series: [{series: 'up{job="default/cache",instance="a"}', values: 0x10}]
    promql_expr_test:
      - {expr: 'count(ALERTS{severity="critical",alertstate="firing"})', eval_time: 5m, exp_samples: [{value: 1}]}
`)
}

func TestAlertsLinkToTheirRunbooks(t *testing.T) {
	for _, base := range []string{"https://git.example.com/rookery", "https://git.example.com/rookery/"} {
		for _, group := range renderedRules(t, `monitoring.runbookBaseURL="`+base+`"`).Groups {
			for _, rule := range group.Rules {
				notes, isAlert := rule["annotations"].(map[string]any)
				if isAlert && notes["runbook_url"] != "https://git.example.com/rookery/"+notes["runbook"].(string) {
					t.Errorf("%s: got the annotations %v, want a runbook_url below %s", rule["alert"], notes, base)
				}
			}
		}
	}
}
