package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const oneNode = `
node: {name: rook-0, data_dir: %q}
server: {address: 127.0.0.1, port: %d}
admin: {port: %d, token: t}
cluster: {bind: "127.0.0.1:%d", peer_bind: "127.0.0.1:%d", gossip_key: "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="}
buckets:
  - {name: b, s3: {bucket: b, endpoint: "http://127.0.0.1:1", anonymous: true}, auth: {enabled: false}}
cache: {ttl: 1h}
`

func TestServeNamesAPortInUse(t *testing.T) {
	for taken, what := range []string{"server.port", "admin.port", "cluster", "cluster.peer_bind"} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			ports := freePorts(t, 4)
			address := fmt.Sprintf("127.0.0.1:%d", ports[taken])
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			c := begin(t, "serve", "--config", writeConfig(t, fmt.Sprintf(oneNode, t.TempDir(), ports[0], ports[1], ports[2], ports[3])))
			c.exits(exitFailed)
			if last := lastLine(c.stderr.String()); !strings.HasPrefix(last, "rookery: ") || !strings.Contains(last, what) ||
				!strings.Contains(last, address) || !strings.Contains(last, "address already in use") {
				t.Errorf("stderr: %s", c.stderr)
			}
		})
	}
}

// A node does not start with an invalid configuration, and the error has the line.
func TestServeRefuses(t *testing.T) {
	for name, c := range map[string]struct{ from, to, line, message string }{
		"several nodes without a key": {
			`gossip_key: "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="`, `join: ["10.0.0.1:7946"]`, "5:", "gossip_key",
		},
		"several nodes expected": {`gossip_key: "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="`, `expect: 3`, "5:", "gossip_key"},
		"authentication":         {"{name: b, ", "{name: b, auth: {enabled: true}, ", "7:", "auth"},
		"an unknown key":         {"token: t", "tokn: t", "4:", "tokn"},
	} {
		t.Run(name, func(t *testing.T) {
			text := fmt.Sprintf(oneNode, t.TempDir(), 1, 2, 3, 4)
			file := writeConfig(t, strings.Replace(text, c.from, c.to, 1))
			r := rookery(t, nil, "serve", "--config", file)
			if r.code != exitFailed || r.stdout != "" || !strings.HasPrefix(r.stderr, file+":"+c.line) ||
				!strings.Contains(r.stderr, c.message) {
				t.Errorf("%+v", r)
			}
		})
	}
	r := rookery(t, nil, "serve", "--config", t.TempDir()+"/absent.yaml")
	if r.code != exitFailed || !strings.Contains(r.stderr, "absent.yaml") {
		t.Errorf("a file that is not there: %+v", r)
	}
}

func TestTheLogIsCompleteAfterSIGTERM(t *testing.T) { checkOrderlyEnd(t, syscall.SIGTERM) }

// SIGQUIT is the stop signal of nginx, and of many deployments that were copied from one for nginx.
func TestSIGQUITDrains(t *testing.T) { checkOrderlyEnd(t, syscall.SIGQUIT) }

// checkOrderlyEnd checks that after a signal the log has every request exactly once, before the message "ending".
func checkOrderlyEnd(t *testing.T, signal syscall.Signal) {
	t.Helper()
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 1000}, s3test.Meta{})
	s := serving(t, fmt.Sprintf(oneBucket, false, s3.URL))
	const reads = 500
	for range reads {
		if status, _ := s.get(t, "/a/k"); status != 200 {
			t.Fatalf("status %d", status)
		}
	}
	http.DefaultClient.CloseIdleConnections()
	s.signal(signal)
	s.exits(exitDone)
	ids, said := map[string]bool{}, s.stderr.String()
	before, _, _ := strings.Cut(said, "msg=ending")
	for line := range strings.Lines(before) {
		if strings.Contains(line, "level=INFO msg=request node=rook-0 request_id=") && strings.Contains(line, "key=k") {
			ids[strings.Fields(line)[4]] = true
		}
	}
	if len(ids) != reads {
		t.Errorf("the log has %d of %d reads", len(ids), reads)
	}
	if page := strings.Count(said, "msg=request "); page != reads {
		t.Errorf("%d lines of %d reads", page, reads)
	}
}

// An answer that takes longer than server.body_drain is cut off, and the process ends. The
// value is the last one that was loaded.
func TestBodyDrainEndsASlowAnswer(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 2 << 20}, s3test.Meta{})
	s3.Hold("b", "k", 100)
	s := serving(t, fmt.Sprintf(oneBucket, false, s3.URL))
	s.rewrite(t, "drain: 0s", "drain: 0s, body_drain: 300ms")
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "the reload", func() bool { return strings.Contains(s.stderr.String(), "server.body_drain") })
	response, err := http.Get(s.url + "/a/k")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	signaled := time.Now()
	s.signal(syscall.SIGTERM)
	s.exits(exitDone)
	if took := time.Since(signaled); took > 20*time.Second {
		t.Errorf("the process ended after %s", took)
	}
	if n, err := io.Copy(io.Discard, response.Body); err == nil {
		t.Errorf("%d bytes look complete", n)
	}
	log := s.stderr.String()
	if !strings.Contains(log, "msg=ending node=rook-0 for=300ms") || !strings.Contains(log, "requests cut off at the end") {
		t.Errorf("the log lacks a message about the end: %s", log)
	}
}

// The memory limit of the Go runtime follows the configuration, unless GOMEMLIMIT is set.
func TestMemoryLimit(t *testing.T) {
	was := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(was)
	for _, c := range []struct {
		environment string
		want        int64
	}{
		{"", 1<<30 + beyondCache},
		{"3GiB", 3 << 30},
	} {
		debug.SetMemoryLimit(3 << 30) // as the runtime has it from the environment
		limitMemory(1<<30, func(name string) (string, bool) { return c.environment, name == "GOMEMLIMIT" && c.environment != "" })
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("GOMEMLIMIT=%s: %d, want %d", c.environment, got, c.want)
		}
	}
}
