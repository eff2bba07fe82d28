package dashboards

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// prometheus is a running Prometheus.
type prometheus struct {
	t      *testing.T
	url    string
	dir    string
	client *http.Client
	late   time.Time // the deadline of all waits
}

// startPrometheus runs a Prometheus that scrapes each job every two seconds, with the rules in deploy/. minute
// is how long a minute of the rules lasts. It ends with the test.
func startPrometheus(t *testing.T, jobs map[string][]*nodes.Process, minute time.Duration) *prometheus {
	t.Helper()
	program, err := exec.LookPath("prometheus")
	if err != nil {
		t.Skip("Debian's package prometheus is not installed")
	}
	dir := t.TempDir()
	copyRules(t, dir, minute)
	file, targets := filepath.Join(dir, "prometheus.yml"), 0
	text := []byte(`
global: {scrape_interval: 2s, scrape_timeout: 2s, evaluation_interval: 2s}
rule_files: ["*.yaml"]
scrape_configs:
`)
	p := &prometheus{t: t, dir: dir, client: &http.Client{Timeout: 10 * time.Second}}
	for job, all := range jobs {
		text = fmt.Appendf(text, "  - {job_name: %q, file_sd_configs: [{files: [%q], refresh_interval: 1s}]}\n", job, p.targetsFile(job))
		p.setTargets(job, targetsOf(all))
		targets += len(all)
	}
	testkit.Must(t, os.WriteFile(file, text, 0o600))
	address := ports.Address(t)
	cmd := exec.Command(program, "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	nodes.Background(t, cmd)
	p.url, p.late = "http://"+address, time.Now().Add(limit)
	p.until("Prometheus has scraped all nodes", func() string {
		up := p.query(`count(rookery_build_info)`)
		if len(up) != 1 || up[0].last() != float64(targets) {
			return fmt.Sprint(up)
		}
		return ""
	})
	if t.Failed() {
		t.FailNow()
	}
	return p
}

// target is a pod. In Kubernetes its instance is its address, which a new pod does not share with the one before.
type target struct{ address, instance string }

func targetsOf(all []*nodes.Process) (targets []target) {
	for _, n := range all {
		targets = append(targets, target{n.Admin, n.Admin})
	}
	return targets
}

func (p *prometheus) targetsFile(job string) string { return filepath.Join(p.dir, job+".json") }

// setTargets replaces a job's targets, as the discovery of Kubernetes does.
func (p *prometheus) setTargets(job string, targets []target) {
	groups := []map[string]any{}
	for _, one := range targets {
		labels := map[string]string{"instance": one.instance, "namespace": "storage"}
		groups = append(groups, map[string]any{"targets": []string{one.address}, "labels": labels})
	}
	text, _ := json.Marshal(groups) // it has only texts
	file := p.targetsFile(job)
	if err := errors.Join(os.WriteFile(file+".new", text, 0o600), os.Rename(file+".new", file)); err != nil {
		p.t.Error(err)
	}
}

// ruleDuration matches a window or a "for" in minutes or hours.
var ruleDuration = regexp.MustCompile(`\b\d+[mh]\b`)

// copyRules writes the rules into dir, with another length of a minute.
func copyRules(t *testing.T, dir string, minute time.Duration) {
	t.Helper()
	files, err := filepath.Glob("../../../deploy/prometheus/*.yaml")
	testkit.Must(t, err)
	for _, file := range append(files, "../../../deploy/alerts.yaml") {
		text := testkit.ReadFile(t, file)
		text = ruleDuration.ReplaceAllFunc(text, func(found []byte) []byte {
			d, err := time.ParseDuration(string(found))
			testkit.Must(t, err)
			return fmt.Appendf(nil, "%.0fs", d.Minutes()*minute.Seconds())
		})
		testkit.Must(t, os.WriteFile(filepath.Join(dir, filepath.Base(file)), text, 0o600))
	}
}

// limit is the total time allowed for everything that waits for scrapes.
const limit = 4 * time.Minute

// until waits until problem returns "". After the deadline of the whole test, it tries only once.
func (p *prometheus) until(what string, problem func() string) {
	p.t.Helper()
	var left string
	wait := testkit.Wait{Patience: time.Until(p.late), Every: 250 * time.Millisecond}
	if wait.Poll(p.t.Context(), what, func() bool { left = problem(); return left == "" }) != nil {
		p.t.Errorf("not within %s: %s: %s", limit, what, left)
	}
}

// awaitScrape waits until all targets of a job have been scraped after the call.
func (p *prometheus) awaitScrape(job string) {
	query := fmt.Sprintf(`min(timestamp(up{job=%q})) > %f`, job, float64(time.Now().UnixMilli())/1000)
	p.until("the next scrape of "+job, func() string {
		if len(p.query(query)) == 0 {
			return "got none"
		}
		return ""
	})
}

// series is a series of an answer.
type series struct {
	Metric map[string]string `json:"metric"`
	Value  []any             `json:"value"`
	Values [][]any           `json:"values"`
}

// last returns the latest value.
func (s *series) last() (value float64) {
	pair := s.Value
	if len(s.Values) > 0 {
		pair = s.Values[len(s.Values)-1]
	}
	_, _ = fmt.Sscan(pair[1].(string), &value)
	return value
}

// get requests a path of the API. It returns Prometheus's error message, or "".
func (p *prometheus) get(path string, query url.Values, data any) (problem string) {
	response, err := p.client.Get(p.url + "/api/v1/" + path + "?" + query.Encode())
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	answer := struct {
		Error string `json:"error"`
		Data  any    `json:"data"`
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return response.Status + ": " + err.Error()
	}
	return answer.Error
}

// query returns the current values; none after an error, because Prometheus may still be starting.
func (p *prometheus) query(expr string) []series {
	var found struct {
		Result []series `json:"result"`
	}
	p.get("query", url.Values{"query": {expr}}, &found)
	return found.Result
}
