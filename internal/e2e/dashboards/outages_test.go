package dashboards

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	deniesAccess       = "RookeryOriginDeniesAccess"
	refusesCredentials = "RookeryOriginRefusesCredentials"
	clusterDown        = "RookeryClusterDown"
	slowHits           = "RookerySlowHitsFast"
	restarts           = "RookeryNodeRestarts"

	withClientKey = `writes: true, auth: {enabled: true, sigv4: {keys: [{access_key: CLIENT, secret_key: ` + clientSecret +
		`, actions: [read, write]}]}}`

	// ruleUnit is how long a minute of the rules lasts.
	ruleUnit = 5 * time.Second
	// leastScrapes cover twelve such minutes.
	leastScrapes = 30
)

func outages(slowPolicyURL string) map[string]*scene {
	return map[string]*scene{
		"the node loses its policy": {
			load: readNew("GET"), fault: s3Refuses(403, "AccessDenied"),
			status: 403, alerts: []string{deniesAccess}, page: "S3 denies the nodes' own requests",
		},
		"the node may not write": {
			keys: withClientKey, load: sendSigned(clientSecret, "PUT"), fault: s3Refuses(403, "AccessDenied"),
			status: 403, alerts: []string{deniesAccess}, page: "S3 denies the nodes' own requests",
		},
		"the node's key is deleted": {
			load: readNew("HEAD"), fault: s3Refuses(403, "InvalidAccessKeyId"),
			status: 502, alerts: []string{refusesCredentials}, page: "S3 refuses the credentials of rook-0",
		},
		"the node starts with an expired token": {
			load: readNew("GET"), fromStart: &s3test.Stub{Status: 400, Code: "ExpiredToken"},
			status: 502, alerts: []string{refusesCredentials, "RookeryErrorsFast"}, page: "with ExpiredToken",
		},
		"S3 fails from the start": {
			load: readNew("GET"), fromStart: &s3test.Stub{Status: 500, Code: "InternalError"},
			status: 503, alerts: []string{"RookeryOriginUnhealthy", "RookeryErrorsFast"},
		},
		"the connections to S3 break": {
			load: readNew("GET"), fault: func(s *scene) { s.s3.Everything(&s3test.Stub{Drop: true}) },
			status: 503, alerts: []string{"RookeryOriginUnhealthy"},
		},
		"hits wait for a slow policy server": {
			keys: fmt.Sprintf(`authorization: {type: opa, opa_url: %q, opa_policy_path: a/allow, opa_timeout_ms: 60000, `+
				`opa_cache_ttl_seconds: 0}`, slowPolicyURL),
			load: readCached, status: 200, alerts: []string{slowHits},
		},
		"the new configuration is wrong": {
			load: readCached, fault: func(s *scene) { _ = s.nodes[0].ReloadBuckets(s.t.Context(), "  - {nmae: typo}\n") },
			status: 200, alerts: []string{"RookeryReloadFailed"},
		},
		"the node crashes":      {load: readCached, fault: kill(1), status: 200, alerts: []string{"RookeryNodeDown", clusterDown}},
		"a node keeps crashing": {size: 3, load: readCached, fault: crash(5), status: 200, alerts: []string{restarts}},
		"a team's token file is lost": {
			hasTeam: true, load: readCached, fault: loseTeamToken, status: 200, alerts: []string{"RookeryTokenFileUnusable"},
		},
		"all nodes crash": {size: 3, load: readCached, fault: kill(3), status: 200, alerts: []string{clusterDown}},
		"all pods vanish": {
			load: readCached, fault: uninstall, vanishes: true, status: 200, alerts: []string{clusterDown, "RookeryNodeGone"},
		},
		"a replaced pod never starts": {
			size: 3, load: readCached, fault: replaceByBrokenPods(1), status: 200, alerts: []string{"RookeryNodeDown"},
		},
		"no replaced pod starts": {
			load: readCached, fault: replaceByBrokenPods(1), status: 200, alerts: []string{clusterDown, "RookeryNodeDown"},
		},
		"most voters crash": {
			size: 3, load: readCached, fault: kill(2), status: 200, alerts: []string{"RookeryNoLeader", "RookeryNoLease"},
		},
	}
}

func healthyLoads() map[string]*scene {
	return map[string]*scene{
		"reads and writes":      {keys: withClientKey, load: sendSigned(clientSecret, "GET", "HEAD", "PUT"), status: 200},
		"slow downloads":        {load: readSlowly, status: 200},
		"a rollout":             {size: 3, load: readCached, fault: rollOut, status: 200, warns: true},
		"two rollouts in place": {size: 3, load: readCached, fault: restartAllTwice, status: 200, warns: true},
		"a single restart":      {size: 3, load: readCached, fault: crash(1), status: 200, warns: true},
		"scaling down":          {size: 4, load: readCached, fault: scaleDown, status: 200, warns: true},
		"missing objects":       {load: readMissing, status: 404},
		"clients with a wrong key for the node": {
			keys: withClientKey, load: sendSigned("wrong", "GET", "HEAD", "PUT"),
			status: 403, page: "the nodes refuse these clients",
		},
		"clients with a wrong key for S3": {
			keys: `writes: true, auth: {enabled: true, s3: {enabled: true, hosts: ` + s3Host + `}}`,
			load: sendSigned("wrong", "GET", "HEAD", "PUT"), fault: refuseClients,
			status: 403, page: "S3 refuses the clients' own credentials",
		},
	}
}

// refuseClients makes S3 accept only the node's signature.
func refuseClients(s *scene) {
	s.s3.Choose(func(r s3test.Request) s3test.Stub {
		if strings.Contains(r.Header.Get("Authorization"), "=CLIENT/") {
			return s3test.Stub{Status: 403, Code: "SignatureDoesNotMatch"}
		}
		return s3test.Stub{}
	})
}

// All scenes run at the same time, each as a scrape job of one Prometheus.
func TestOutagesRaiseAlertsAndHealthyLoadsDoNot(t *testing.T) {
	program := nodeProgram(t)
	slowPolicy := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = nodes.Pause(r.Context(), slowTime)
		fmt.Fprint(w, `{"result": true}`)
	}))
	scenes, jobs := outages(slowPolicy.URL), map[string][]*nodes.Process{}
	maps.Copy(scenes, healthyLoads())
	for name, s := range scenes {
		s.start(t, program)
		jobs[name] = s.nodes
	}
	p := startPrometheus(t, jobs, ruleUnit)
	for name, s := range scenes {
		s.discover = func(targets []target) { p.setTargets(name, targets) }
		s.awaitScrape = func() { p.awaitScrape(name) }
		s.play()
	}
	for name, s := range scenes {
		p.until(name, func() string { return p.lacking(name, s) })
	}
	if lost := p.query(`last_over_time(ALERTS{namespace=""}[1h])`); len(lost) > 0 {
		t.Errorf("got alerts without a namespace, want none: %v", lost)
	}
	for name, s := range scenes {
		fired := p.fired(name, ".+")
		t.Logf("%s: %v", name, fired)
		if s.warns && !slices.Contains(fired, restarts) {
			fired = p.fired(name, "critical")
		}
		if p.wasStarved(name) {
			t.Logf("%s: scrapes have timed out, so alerts on a stalled node are ignored", name)
			fired = slices.DeleteFunc(fired, func(alert string) bool { return slices.Contains(ofStalls, alert) })
		}
		for _, alert := range fired {
			// An outage may have further effects, but must not be blamed on another cause.
			isWrong := slices.Contains([]string{deniesAccess, refusesCredentials, slowHits, clusterDown}, alert) &&
				!slices.Contains(s.alerts, alert)
			if len(s.alerts) == 0 || isWrong {
				t.Errorf("%s: got %s, want %v", name, alert, s.alerts)
			}
		}
	}
}

// ofStalls are the alerts that rightly fire if a busy machine stalls a node.
var ofStalls = []string{"RookeryNodeDown", "RookeryNoLease", "RookeryNoLeader", "RookeryWritesRefused", clusterDown}

// wasStarved reports whether a scrape of a job has timed out.
func (p *prometheus) wasStarved(job string) bool {
	return len(p.query(fmt.Sprintf(`max_over_time(scrape_duration_seconds{job=%q}[1h]) >= 2`, job))) > 0
}

// fired returns the alerts that have ever fired for a job. severity is a regular expression.
func (p *prometheus) fired(job, severity string) (names []string) {
	const query = `count by (alertname) (last_over_time(ALERTS{job=%q,severity=~%q,alertstate="firing"}[1h]))`
	for _, s := range p.query(fmt.Sprintf(query, job, severity)) {
		names = append(names, s.Metric["alertname"])
	}
	return names
}

// lacking says what a scene has not shown yet; "" if it is complete.
func (p *prometheus) lacking(job string, s *scene) string {
	scrapes := p.query(fmt.Sprintf(`max(count_over_time(up{job=%q}[1h]))`, job))
	if len(scrapes) == 0 || scrapes[0].last() < leastScrapes && !s.vanishes {
		return fmt.Sprintf("got %v scrapes, want %d", scrapes, leastScrapes)
	}
	if s.expected.Load() == 0 {
		return fmt.Sprintf("got no response with %d, want some", s.status)
	}
	fired := p.fired(job, ".+")
	if slices.ContainsFunc(s.alerts, func(alert string) bool { return !slices.Contains(fired, alert) }) {
		return fmt.Sprintf("got the alerts %v, want %v", fired, s.alerts)
	}
	if s.page == "" {
		return ""
	}
	var page struct{ Refusing json.RawMessage }
	request(p.t, http.MethodGet, "http://"+s.nodes[0].Admin+"/admin/nodes", "", &page)
	if !strings.Contains(string(page.Refusing), s.page) {
		return fmt.Sprintf("got %s on the page, want %q", page.Refusing, s.page)
	}
	return ""
}
