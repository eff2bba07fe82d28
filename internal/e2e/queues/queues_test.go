//go:build unix

package queues

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sqstest"
	"rookery/internal/testkit/web"
)

// TestMain also serves as a node's program, which saves building one.
func TestMain(m *testing.M) {
	run.ServeIfWorker()
	if len(os.Args) != 4 || os.Args[1] != "serve" {
		m.Run()
	} else if err := serve(os.Args[3]); err != nil {
		panic(err)
	}
}

func serve(file string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	load := func() (*config.Config, []config.Warning, error) {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, nil, err
		}
		return config.Parse(file, text, os.LookupEnv)
	}
	cfg, _, err := load()
	if err != nil {
		return err
	}
	node, err := run.Start(ctx, cfg, run.Options{Log: slog.Default(), Load: load, Loopback: true})
	if err != nil {
		return err
	}
	<-ctx.Done()
	return node.Close(context.Background())
}

// world is two nodes, their S3 and a queue. The leader is the only voter.
type world struct {
	t                *testing.T
	queue            *sqstest.Server
	leader, follower *nodes.Process
	buckets          string
	version, sent    atomic.Int64 // of all objects; the last that S3 has sent
}

func start(t *testing.T) *world {
	w := &world{t: t, queue: sqstest.Start(t)}
	s3 := web.Serve(t, http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		version := w.version.Load()
		answer.Header().Set("Cache-Control", "max-age=3600")
		nodes.ServeObject(answer, r, fmt.Sprint("v", version), strings.NewReader(fmt.Sprint("v", version)))
		w.sent.Store(version)
	}))
	w.buckets = fmt.Sprintf("  - {name: b, s3: {bucket: acme, endpoint: %q, anonymous: true}, auth: {enabled: false}}\n", s3.URL)
	all := nodes.Run(t, nodes.Options{Program: os.Args[0], Nodes: 2, Buckets: w.buckets, Cluster: "founder: rook-0"})
	w.leader, w.follower = all[0], all[1]
	return w
}

// addQueues reloads a node with the queue, and with one that does not exist.
func (w *world) addQueues(n *nodes.Process) {
	keys := fmt.Sprintf("region: %s, access_key: %s, secret_key: %s", sqstest.Region, sqstest.AccessKey, sqstest.SecretKey)
	testkit.Must(w.t, n.ReloadBuckets(w.t.Context(), w.buckets+
		fmt.Sprintf("events: {sqs: [{url: '%[1]s', warm: true, %[2]s}, {url: '%[1]s-missing', %[2]s}]}\n", w.queue.URL, keys)))
}

func (w *world) awaitMetric(n *nodes.Process, name string, least float64) {
	w.t.Helper()
	testkit.Until(w.t, name, func() bool {
		value, err := n.Metric(w.t.Context(), name)
		return err == nil && value >= least
	})
}

func (w *world) get(url string) string {
	w.t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return web.Do(w.t, client.Do, http.MethodGet, "http://"+url).RequireStatus(http.StatusOK).Text()
}

func (w *world) overwrite() { w.queue.Send(sqstest.Created("acme", "o", int(w.version.Add(1)))) }

func TestNodeKilledBetweenReceiptAndCommit(t *testing.T) {
	w := start(t)
	o := w.leader.Client + "/b/o"
	w.get(o)
	w.addQueues(w.follower)
	w.awaitMetric(w.follower, "rookery_sqs_errors_total", 1)
	w.get(w.follower.Admin + "/ready")

	w.overwrite()
	w.awaitMetric(w.follower, "rookery_sqs_warmed_total", 1)
	if w.sent.Load() != 1 || w.get(o) != "v1" {
		t.Fatalf("after warming, S3 has sent v%d, and the leader serves %s", w.sent.Load(), w.get(o))
	}

	// The follower's poll is open, and nothing can be committed while the leader is stopped.
	testkit.Until(w.t, "a poll", func() bool { return w.queue.Polls() == 1 })
	testkit.Must(w.t, w.leader.Signal(syscall.SIGSTOP))
	_, err := syscall.Wait4(w.leader.Pid(), nil, syscall.WUNTRACED, nil)
	testkit.Must(w.t, err)
	w.overwrite()
	w.awaitMetric(w.follower, "rookery_sqs_message_age_seconds_count", 2)
	testkit.Must(w.t, w.follower.Kill())
	testkit.Must(w.t, w.leader.Signal(syscall.SIGCONT))
	if w.queue.Len() != 1 {
		t.Fatal("the message was deleted without a commit")
	}

	w.addQueues(w.leader)
	testkit.Until(w.t, "an empty queue", func() bool {
		if w.queue.Polls() == 1 {
			w.queue.Advance(30 * time.Second)
		}
		return w.queue.Len() == 0
	})
	w.awaitMetric(w.leader, "rookery_s3_events_total", 1)
	if got := w.get(o); got != "v2" {
		t.Errorf("after the second delivery, the leader serves %s", got)
	}
}
