package dashboards

import (
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

// dashboard has the parts of a dashboard's JSON that the test needs.
type dashboard struct {
	Title  string
	Panels []struct {
		Title   string
		Targets []struct {
			Expr  string
			Range bool
		}
	}
}

func dashboards(t *testing.T) (all []dashboard) {
	t.Helper()
	files, err := filepath.Glob("../../../deploy/grafana/*.json")
	if err != nil || len(files) < 5 {
		t.Fatalf("%d dashboards: %v", len(files), err)
	}
	for _, file := range files {
		text := testkit.ReadFile(t, file)
		var d dashboard
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		all = append(all, d)
	}
	return all
}

// variables are what Grafana replaces in a query.
func variables(node, buckets string) *strings.Replacer {
	return strings.NewReplacer("$job", ".+", "$node", node, "$bucket", buckets, "$__range_s", "3600", "$__range", "1h",
		"$__rate_interval", "8s", "$__interval_ms", "1000", "$__interval", "1s")
}

func TestDashboardsAndRules(t *testing.T) {
	all := startNodes(t)
	stop := startLoad(t, all)
	p := startPrometheus(t, map[string][]*nodes.Process{"rookery": all}, time.Minute)
	for _, d := range dashboards(t) {
		node := ".+"
		if strings.Contains(d.Title, "one node") {
			node = all[0].Admin
		}
		for _, panel := range d.Panels {
			for _, target := range panel.Targets {
				for _, buckets := range []string{".*", bucket} {
					expr := variables(node, buckets).Replace(target.Expr)
					p.until(fmt.Sprintf("%s: %s has data", d.Title, panel.Title), func() string { return p.problem(expr, target.Range) })
				}
				isOfBuckets := strings.Contains(target.Expr, "$bucket") && panel.Title != "Unhealthy" // which is 0 without data
				if expr := variables(node, "another").Replace(target.Expr); isOfBuckets && p.problem(expr, target.Range) == "" {
					t.Errorf("%s: %s has data for a bucket that does not exist", d.Title, panel.Title)
				}
			}
		}
	}
	p.checkRules()
	stop()
	p.checkSavings(dashboards(t), func() admin.SavingsRow { return savings(t, all[0]) })
}

// problem says why a query returns no number.
func (p *prometheus) problem(expr string, overTime bool) string {
	path, query := "query", url.Values{"query": {expr}}
	if overTime {
		now := time.Now().Unix()
		path = "query_range"
		query.Set("start", strconv.FormatInt(now-10, 10))
		query.Set("end", strconv.FormatInt(now, 10))
		query.Set("step", "1")
	}
	var found struct{ Result []series }
	if problem := p.get(path, query, &found); problem != "" {
		return problem + " in " + expr
	}
	if !slices.ContainsFunc(found.Result, func(s series) bool { return !math.IsNaN(s.last()) }) {
		return fmt.Sprintf("%d series without a number for %s", len(found.Result), expr)
	}
	return ""
}

// checkRules checks that each rule works, that recorded rates have values, and that the nodes under this
// normal load raise no alert but that for their missing Redis.
func (p *prometheus) checkRules() {
	type rule struct{ Name, Type, Health, LastError, State string }
	var found struct{ Groups []struct{ Rules []rule } }
	p.until("all rules were evaluated", func() string {
		if problem := p.get("rules", nil, &found); problem != "" {
			return problem
		}
		count := 0
		for _, group := range found.Groups {
			for _, r := range group.Rules {
				count++
				if r.Health != "ok" {
					return fmt.Sprintf("%+v", r)
				}
				if r.Type == "alerting" && (r.State != "inactive") != (r.Name == "RookeryRedisFails") {
					return r.Name + " is " + r.State
				}
				if isRate := strings.Contains(r.Name, "rate"); r.Type == "recording" && isRate && p.problem(r.Name, false) != "" {
					return p.problem(r.Name, false)
				}
			}
		}
		if count < 20 {
			return fmt.Sprintf("%d rules", count)
		}
		return ""
	})
}

// growth matches the growth of a counter in a rule.
var growth = regexp.MustCompile(`rate\((.+?)\[5m\]\)`)

// checkSavings compares the dashboards and the recording rules with the nodes' ledgers. The load began before the
// first scrape, so the panels must count first bursts. In the rules, each counter's value replaces its growth.
func (p *prometheus) checkSavings(all []dashboard, ledger func() admin.SavingsRow) {
	queries := map[string]string{}
	for _, d := range all {
		for _, panel := range d.Panels {
			queries[panel.Title] = variables(".+", ".*").Replace(panel.Targets[0].Expr)
		}
	}
	var found struct {
		Groups []struct {
			Rules []struct{ Name, Query string }
		}
	}
	p.until("the rules are loaded", func() string { return p.get("rules", nil, &found) })
	for _, group := range found.Groups {
		for _, r := range group.Rules {
			queries[r.Name] = r.Query
		}
	}
	p.until("the hit ratio is that of rookery savings", func() string {
		total := ledger()
		want := 1 - float64(total.Requests.Origin+total.Confirmed)/float64(total.Requests.Objects())
		if got := p.query(queries["Hit ratio"]); len(got) != 1 || !(math.Abs(got[0].last()-want) < 1e-9) {
			return fmt.Sprintf("got %+v, want %g", got, want)
		}
		return ""
	})
	for name, isPaid := range map[string]bool{
		"S3 alone": false, "rookery:s3_alone_cost:rate5m": false, "Paid for S3 and transfers": true, "rookery:paid_cost:rate5m": true,
	} {
		p.until(name+" is what the ledgers say", func() string {
			cost := ledger().Cost
			want := cost.S3Alone
			if isPaid {
				want = cost.Paid
			}
			got := p.query(growth.ReplaceAllString(queries[name], "($1)"))
			if len(got) != 1 || got[0].Metric["currency"] != "EUR" || want <= 0 || math.Abs(got[0].last()-want) > want/1e6 {
				return fmt.Sprintf("%+v, want %g EUR", got, want)
			}
			return ""
		})
	}
}
