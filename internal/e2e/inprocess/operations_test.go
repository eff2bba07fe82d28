package inprocess

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// alone configures a node without a cluster.
func alone(cfg *config.Config, _ *run.Options) { cfg.Cluster.GossipKey = nil }

// probe requests a path from both listeners of node i, and checks that both return the status.
func (c *testCluster) probe(i int, path string, status int) {
	c.T.Helper()
	u := &url.URL{Scheme: "http", Host: c.Address(i), Path: path}
	public := c.do(i, http.MethodGet, u, nil)
	operators := c.operators(i, path, nil).Status
	if public.Status != status || operators != status || strings.ContainsAny(public.Text(), "{:") {
		c.T.Errorf("%s: %d %q to clients, %d to operators, want %d, and no reasons for clients",
			path, public.Status, public.Text(), operators, status)
	}
}

func TestReadinessWaitsForTheCluster(t *testing.T) {
	c := newStoppedCluster(t, 2, nil)
	c.start(0, "127.0.0.1:0")
	c.probe(0, "/health", http.StatusOK)
	c.probe(0, "/ready", http.StatusServiceUnavailable)
	var r admin.Ready
	testkit.Until(t, "the node has started", func() bool {
		c.operators(0, "/ready", &r)
		return !reports(r.Reasons, "the node is starting", "")
	})
	if len(r.Reasons) != 1 || !strings.Contains(r.Reasons[0], "cluster.expect") {
		t.Errorf("reasons: %q", r.Reasons)
	}
	c.start(1, "127.0.0.1:0")
	c.AwaitReady()
	for i := range c.Nodes {
		c.probe(i, "/ready", http.StatusOK)
		c.probe(i, "/health", http.StatusOK)
	}
}

// TestDrainingNodeCompletesAnswers checks that a closing node completes running answers, and
// reports that it is draining.
func TestDrainingNodeCompletesAnswers(t *testing.T) {
	c := newCluster(t, 1, alone)
	o := c.put("slow", 2*mib, s3test.Meta{})
	gate := c.S3.Hold(bucket, "slow", 100)
	response := c.mustBegin(t.Context(), 0, o)
	defer response.Body.Close()
	target := c.target(0, "slow")
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		c.Close(0)
	}()
	node := c.Nodes[0]
	testkit.Until(t, "the node drains", func() bool { return !node.Ready() })
	var r admin.Ready
	status := c.in(t).operators(0, "/ready", &r).Status
	if status != http.StatusServiceUnavailable || !reports(r.Reasons, "the node is draining", "server.drain") {
		t.Errorf("while it drains: /ready: %d, %q", status, r.Reasons)
	}
	testkit.Until(t, "new clients are refused", func() bool {
		other := http.Client{Transport: &http.Transport{}}
		again, err := other.Head(target.String())
		if err == nil {
			again.Body.Close()
		}
		other.CloseIdleConnections()
		return err != nil
	})
	gate.Open()
	if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil {
		t.Error(err)
	}
	<-closed
}

// TestDrainingOwnerCompletesReadsOfOtherNodes checks that a closing owner completes the reads
// of other nodes, so nothing is fetched from S3 again.
func TestDrainingOwnerCompletesReadsOfOtherNodes(t *testing.T) {
	c := newCluster(t, 3, nil)
	o := c.put("long", 24*mib, s3test.Meta{})
	owner, others := c.owner(o.Key, 0)
	gate := c.S3.Hold(bucket, o.Key, 9*mib)
	response := c.mustBegin(t.Context(), others[0], o)
	defer response.Body.Close()
	if _, err := o.CheckReader(io.LimitReader(response.Body, mib), 0, mib); err != nil {
		t.Fatal(err)
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		c.Close(owner)
	}()
	testkit.Until(t, "the others have removed it from their rings", func() bool {
		var ring admin.Ring
		c.operators(others[0], "/admin/ring?key="+bucket+":"+o.Key, &ring)
		return ring.Owner != fmt.Sprintf("rook-%d", owner)
	})
	gate.Open()
	if _, err := o.CheckReader(response.Body, mib, o.Size); err != nil {
		t.Error(err)
	}
	<-closed
	c.fetchedOnce(o)
	c.requests(o.Key, 0, 1)
}

// TestAnswersAreCutOffAfterTheDrainTimeout checks that a client that reads too slowly is cut
// off, and can detect that its answer is incomplete.
func TestAnswersAreCutOffAfterTheDrainTimeout(t *testing.T) {
	c := newCluster(t, 1, alone)
	o := c.put("slow", 2*mib, s3test.Meta{})
	c.S3.Hold(bucket, "slow", 100)
	response := c.mustBegin(t.Context(), 0, o)
	defer response.Body.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := c.Nodes[0].Close(ctx); err != nil {
		t.Error(err)
	}
	c.Nodes[0] = nil
	if n, err := io.Copy(io.Discard, response.Body); err == nil {
		t.Errorf("%d bytes of %d look complete", n, o.Size)
	}
}

// TestNodeWithAFailedDiskIsDegraded checks that a node whose disk fails serves objects without
// caching them, and reports it.
func TestNodeWithAFailedDiskIsDegraded(t *testing.T) {
	c := newCluster(t, 1, alone)
	segments := filepath.Join(c.Dirs[0], "cache", "segments")
	testkit.Must(t, os.Remove(segments))
	testkit.Must(t, os.WriteFile(segments, nil, 0o600))
	o := c.put("passed", 3*mib, s3test.Meta{})
	for range 2 {
		c.read(0, o)
	}
	testkit.Until(t, "a write has failed", func() bool { return c.metrics(0)["rookery_disk_full"] == 1 })
	var h admin.Health
	if status := c.operators(0, "/health", &h).Status; status != http.StatusOK || h.State != admin.HealthDegraded || len(h.Reasons) != 1 ||
		!reports(h.Reasons, "nothing can be stored", "node.data_dir") {
		t.Errorf("/health: %d, %+v", status, h)
	}
	c.probe(0, "/ready", http.StatusOK)
}

// sample matches a line of the Prometheus text format without a time.
var sample = regexp.MustCompile(`^([a-z_][a-z0-9_]*(?:\{(?:[A-Za-z_]+="(?:[^"\\]|\\.)*"(?:, ?)?)*\})?) (\S+)$`)

// metrics parses node i's metrics page. Every line must be a sample, and none may occur twice.
func (c *testCluster) metrics(i int) map[string]float64 {
	c.T.Helper()
	text := c.operators(i, "/metrics", nil).Text()
	page := make(map[string]float64)
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "# ") {
			continue
		}
		m := sample.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
		if m == nil {
			c.T.Errorf("not a sample: %q", line)
			continue
		}
		value, err := strconv.ParseFloat(m[2], 64)
		if _, twice := page[m[1]]; err != nil || twice {
			c.T.Errorf("not a number, or a duplicate: %q", line)
		}
		page[m[1]] = value
	}
	return page
}

var documented = regexp.MustCompile("`(rookery_[a-z0-9_]+)`")

// otherMetrics need files, servers, features or a log that this test's nodes do not
// have.
var otherMetrics = map[string]bool{
	"rookery_hub_fallbacks_total": true, "rookery_hub_hash_checks_total": true, "rookery_peer_slow": true,
	"rookery_peer_certificate_expiry_seconds": true, "rookery_admin_certificate_expiry_seconds": true,
	"rookery_file_reloads_total": true, "rookery_file_reload_errors_total": true,
	"rookery_server_certificate_expiry_seconds": true, "rookery_permitted_hits_total": true,
	"rookery_openfga_requests_total": true, "rookery_openfga_cached_total": true, "rookery_openfga_duration_seconds": true,
	"rookery_opa_undecided_allowed_total": true, "rookery_openfga_undecided_allowed_total": true,
	"rookery_opa_requests_total": true, "rookery_opa_cached_total": true, "rookery_opa_duration_seconds": true,
	"rookery_sqs_messages_total": true, "rookery_sqs_message_age_seconds": true, "rookery_sqs_poll_age_seconds": true,
	"rookery_sqs_errors_total": true, "rookery_sqs_warmed_total": true,
	"rookery_event_streams": true, "rookery_event_streams_ended_total": true, "rookery_events_sent_total": true,
	"rookery_events_recorded_total": true, "rookery_events_release_seconds": true, "rookery_events_resets_total": true,
	"rookery_events_journal_bytes": true, "rookery_events_journal_gaps_total": true,
	"rookery_graphql_operations_total": true, "rookery_graphql_cost_points_total": true,
	"rookery_reserve_size_bytes": true, "rookery_reserve_used_bytes": true,
	"rookery_bucket_followed": true, "rookery_bucket_followed_changed_timestamp_seconds": true,
	"rookery_session_exchanges_total": true,

	"rookery_acme_orders_total": true, "rookery_acme_order_due": true,
	"rookery_client_ca_expiry_seconds": true, "rookery_client_crl_expiry_seconds": true,
	"rookery_tier_reads_total": true, "rookery_tier_writes_total": true,
	"rookery_hooks_total": true, "rookery_hook_errors_total": true, "rookery_redis_errors_total": true,
	"rookery_proxy_protocol_refused_total": true, "rookery_log_lost_total": true,
}

func TestEveryDocumentedMetricIsThere(t *testing.T) {
	withTokens := withTokenBucket(t, "{enabled: true, algorithm: RS256, audience: [], jwks_url: http://127.0.0.1:1/}")
	c := newCluster(t, 2, func(cfg *config.Config, options *run.Options) {
		withTokens(cfg, options)
		closed := cfg.Buckets[0]
		closed.Name, closed.PathPrefix, closed.Writes = "closed", "/closed", true
		closed.Auth = config.BucketAuth{Enabled: true, SigV4: []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret}}}
		cfg.Buckets = append(cfg.Buckets, closed)
	})
	o := c.put("o", 1000, s3test.Meta{})
	owner, others := c.owner("o", 0)
	if status, _ := c.status(owner, "/closed/o"); status != 403 {
		t.Errorf("a client without a token: %d", status)
	}
	for range 2 {
		c.read(owner, o)
		testkit.Until(t, "the object is stored", func() bool { return c.metrics(owner)["rookery_flights"] == 0 })
		c.read(others[0], o)
	}
	c.checkForbidden(owner, "/guarded/o")
	page := c.metrics(owner)
	families := make(map[string]bool)
	for name := range page {
		name, _, _ = strings.Cut(name, "{")
		families[strings.TrimSuffix(name, "_bucket")] = true
	}
	text := testkit.ReadFile(t, filepath.Join("..", "..", "..", "docs", "reference", "metrics.md"))
	for _, m := range documented.FindAllStringSubmatch(string(text), -1) {
		if !families[m[1]] && !otherMetrics[m[1]] {
			t.Errorf("/metrics has no %s, which docs/reference/metrics.md lists: register it when the node starts. "+
				"If it needs a setting that this test does not have, add it to otherMetrics", m[1])
		}
	}
	for name, want := range map[string]float64{
		`rookery_origin_requests_total{bucket="b",replica="primary",kind="get",outcome="ok"}`: 1,
		`rookery_origin_bytes_total{bucket="b",replica="primary"}`:                            1000,
		`rookery_sent_bytes_total{bucket="b",source="hot"}`:                                   1000,
		`rookery_requests_total{bucket="b",source="origin",outcome="miss",code="2xx"}`:        1,
		// the other node's second read uses its copy
		`rookery_peer_body_bytes_total{role="server"}`:                                  1000,
		`rookery_cluster_members{state="ready"}`:                                        2,
		`rookery_ring_members`:                                                          2,
		`rookery_request_duration_seconds_count{bucket="b",source="origin"}`:            1,
		`rookery_request_duration_seconds_bucket{bucket="b",source="origin",le="+Inf"}`: 1,
	} {
		if page[name] != want {
			t.Errorf("%s is %v, want %v", name, page[name], want)
		}
	}
}

func TestAccessLog(t *testing.T) {
	c := newCluster(t, 2, nil)
	o := c.put("logged", 1000, s3test.Meta{})
	owner, others := c.owner("logged", 0)
	c.do(owner, http.MethodGet, c.target(owner, o.Key), http.Header{"X-Request-Id": {"from-the-client.1"}})
	c.awaitFetches()
	made := c.read(others[0], o).Header.Get("X-Request-Id")
	c.do(owner, http.MethodGet, c.target(owner, "absent"), http.Header{"X-Request-Id": {"not sane"}})

	want := map[string]any{
		"request_id": "from-the-client.1", "method": "GET", "bucket": bucket, "key": "logged", "status": 200.0,
		"bytes": 1000.0, "source": "origin", "outcome": "MISS",
	}
	testkit.Until(t, "the owner logs its reads", func() bool { return len(c.logged(owner, "request", nil)) == 2 })
	testkit.Until(t, "the other logs its read", func() bool { return len(c.logged(others[0], "request", nil)) == 1 })
	lines := c.logged(owner, "request", want)
	if len(lines) != 1 {
		t.Fatalf("no %v in %v", want, c.logged(owner, "request", nil))
	}
	for _, figure := range []string{"duration_ms", "ttfb_ms"} {
		if ms, ok := lines[0][figure].(float64); !ok || ms <= 0 {
			t.Errorf("%s: %v", figure, lines[0][figure])
		}
	}
	want = map[string]any{"request_id": made, "source": "peer", "outcome": "HIT", "bytes": 1000.0}
	if made == "" || len(c.logged(others[0], "request", want)) != 1 {
		t.Errorf("no %v in %v", want, c.logged(others[0], "request", nil))
	}
	absent := c.logged(owner, "request", map[string]any{"status": 404.0, "error": "NoSuchKey"})
	if len(absent) != 1 || absent[0]["request_id"] == "not sane" || absent[0]["request_id"] == "" {
		t.Errorf("the line of the 404: %v", absent)
	}
}

func TestAccessLogCanBeDisabled(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.Log.Access = false
	})
	c.read(0, c.put("unlogged", 1000, s3test.Meta{}))
	c.do(0, http.MethodGet, c.target(0, "absent"), nil)
	c.CloseAll() // completes the log
	if lines := c.logged(0, "request", nil); len(lines) != 0 {
		t.Errorf("logged: %v", lines)
	}
}

// TestFailedStart checks that the error names the address that is in use, and that nothing
// keeps running: the same data directory works for the next attempt.
func TestFailedStart(t *testing.T) {
	c := newCluster(t, 1, nil)
	dir := t.TempDir()
	start := func(change func(*config.Config)) (*run.Node, error) {
		cfg := c.config(0)
		cfg.Node.Name, cfg.Node.DataDir = "rook-1", dir
		inproc.Join(cfg)
		change(cfg)
		return run.Start(t.Context(), cfg, run.Options{Log: slog.New(slog.DiscardHandler)})
	}
	public, operators := c.Address(0), c.AdminAddress(0)
	port := func(address string) int { return int(netip.MustParseAddrPort(address).Port()) }
	for _, taken := range []struct {
		what, address string
		take          func(*config.Config)
	}{
		{"server.port", public, func(cfg *config.Config) { cfg.Server.Port = port(public) }},
		{"admin.port", operators, func(cfg *config.Config) { cfg.Admin.Port = port(operators) }},
		{"cluster.peer_bind", public, func(cfg *config.Config) { cfg.Cluster.PeerBind = public }},
		{"cluster", c.Gossip[0], func(cfg *config.Config) { cfg.Cluster.Bind = c.Gossip[0] }},
	} {
		_, err := start(taken.take)
		if err == nil || !strings.Contains(err.Error(), taken.what) || !strings.Contains(err.Error(), taken.address) {
			t.Errorf("%s at %s is in use: %v", taken.what, taken.address, err)
		}
	}
	n, err := start(func(*config.Config) {})
	testkit.Must(t, err)
	if err := n.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
