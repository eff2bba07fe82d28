package inprocess

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
)

// proxy is a program that runs in front of a node.
type proxy struct {
	name, program string
	lax           bool
	address       string // where it listens
	log           string // its access log, which sent parses
	command       *exec.Cmd
}

// proxies returns the proxies for the smuggling tests, each with its default settings and with
// the most permissive ones.
func proxies() []*proxy {
	return []*proxy{
		{name: "nginx", program: "nginx"},
		{name: "nginx-lax", program: "nginx", lax: true},
		{name: "haproxy", program: "haproxy"},
		{name: "haproxy-lax", program: "haproxy", lax: true},
	}
}

// needFronts returns the path of a program. It skips the test unless ROOKERY_FRONTS allows
// proxies.
func needFronts(t *testing.T, program string) string {
	t.Helper()
	if os.Getenv("ROOKERY_FRONTS") != "1" {
		t.Skip("needs Debian's nginx and haproxy: make test-fronts")
	}
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program) // not in every user's PATH
	}
	testkit.Must(t, err)
	return path
}

const nginxFile = `
daemon off;
master_process off;
pid DIR/nginx.pid;
error_log DIR/error.log;
events { worker_connections 256; }
http {
  log_format sent 'NAME-$connection-$connection_requests $upstream_addr $upstream_status $request_uri';
  access_log LOG sent;
  client_body_temp_path DIR/body; proxy_temp_path DIR/proxy;
  fastcgi_temp_path DIR/fastcgi; uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
  client_header_timeout 1s; client_body_timeout 1s;
  LAX
  upstream node { server NODE; keepalive 1; }
  server {
    listen ADDRESS;
    merge_slashes off;
    location / {
      proxy_pass http://node;
      proxy_http_version 1.1;
      proxy_next_upstream off;
      proxy_set_header Connection "";
      proxy_set_header Host $http_host;
      proxy_set_header X-Request-Id NAME-$connection-$connection_requests;
    }
  }
}
`

const nginxLax = "ignore_invalid_headers off; underscores_in_headers on; proxy_request_buffering off;"

// haproxyFile uses one thread, because haproxy drops a line if two threads log at once.
const haproxyFile = `
global
  nbthread 1
  log stdout format raw local0
defaults
  mode http
  log global
  retries 0
  timeout connect 5s
  timeout client 2s
  timeout server 10s
  timeout http-request 2s
  LAX
frontend clients
  bind ADDRESS
  unique-id-format NAME-%rt
  http-request set-header X-Request-Id %[unique-id]
  log-format "%ID %s %ST %HU"
  default_backend node
backend node
  http-reuse always
  server node NODE
`

// haproxyLax has both names of the option; each version of haproxy supports one.
var haproxyLax = []string{"option accept-unsafe-violations-in-http-request", "option accept-invalid-http-request"}

// start runs the proxy in front of a node, until stop or the end of the test.
func (p *proxy) start(t *testing.T, node string) {
	t.Helper()
	program, dir := needFronts(t, p.program), t.TempDir()
	address := ports.Address(t)
	p.address, p.log = address, filepath.Join(dir, "sent.log")
	file, lax := filepath.Join(dir, "conf"), []string{""}
	text, arguments := haproxyFile, []string{"-f", file}
	switch {
	case p.program == "nginx":
		text, arguments = nginxFile, []string{"-p", dir, "-c", file}
		if p.lax {
			lax = []string{nginxLax}
		}
	case p.lax:
		lax = haproxyLax
	}
	for _, words := range lax {
		filled := strings.NewReplacer("DIR", dir, "NAME", p.name, "LOG", p.log,
			"ADDRESS", p.address, "NODE", node, "LAX", words).Replace(text)
		testkit.Must(t, os.WriteFile(file, []byte(filled), 0o600))
		if p.program == "nginx" || exec.Command(program, "-c", "-f", file).Run() == nil {
			break
		}
	}
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	testkit.Must(t, err)
	defer out.Close()
	p.command = exec.Command(program, arguments...)
	p.command.Stdout = out
	testkit.Must(t, p.command.Start())
	t.Cleanup(p.stop)
	testkit.Until(t, p.name+" listens", func() bool {
		conn, err := net.Dial("tcp", p.address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}

// stop stops the proxy, which completes its log.
func (p *proxy) stop() {
	if p.command.ProcessState == nil {
		_ = p.command.Process.Signal(syscall.SIGTERM)
		_ = p.command.Wait() // the error is the signal
	}
}

// relay forwards connections to an address, and counts them.
type relay struct {
	ln     net.Listener
	opened atomic.Int64
	under  sync.WaitGroup
}

func newRelay(t *testing.T, to string) *relay {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	r := &relay{ln: ln}
	r.under.Go(func() {
		for {
			near, err := ln.Accept()
			if err != nil {
				return
			}
			r.opened.Add(1)
			r.under.Go(func() { r.pass(near, to) })
		}
	})
	t.Cleanup(func() { ln.Close(); r.under.Wait() })
	return r
}

// pass forwards one connection until either side closes it.
func (r *relay) pass(near net.Conn, to string) {
	defer near.Close()
	far, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer far.Close()
	r.under.Go(func() {
		_, _ = io.Copy(far, near) // returns when either side closes
		far.Close()
	})
	_, _ = io.Copy(near, far)
}

// sentRequest is a request that a proxy sent to the node.
type sentRequest struct{ id, status, target string }

func (p *proxy) sent(t *testing.T) (all []sentRequest) {
	t.Helper()
	text := testkit.ReadFile(t, p.log)
	for line := range strings.Lines(string(text)) {
		f := strings.SplitN(strings.TrimSpace(line), " ", 4)
		if len(f) == 4 && strings.HasPrefix(f[0], p.name+"-") && f[1] != "-" && f[1] != "<NOSRV>" {
			all = append(all, sentRequest{f[0], f[2], f[3]})
		}
	}
	return all
}

// TestRequestSmugglingThroughProxies sends the shapes through a proxy that shares its
// connections to the node among clients. The node must receive exactly the requests that the
// proxy sent, and no client may receive another client's answer.
func TestRequestSmugglingThroughProxies(t *testing.T) {
	for _, p := range proxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			needFronts(t, p.program)
			c := newCluster(t, 1, nil)
			node := newRelay(t, c.Address(0))
			p.start(t, node.ln.Addr().String())
			c.passes(p)
			opened := node.opened.Load()
			t.Logf("by %d connections", opened)
			if opened > int64(2*len(shapes)) {
				t.Errorf("%s opened %d connections: it does not share them", p.name, opened)
			}
		})
	}
}

// passes sends each shape through a proxy, followed by a request of another client.
func (c *testCluster) passes(p *proxy) {
	o, other := c.put("o", 700, s3test.Meta{}), c.put("other", 900, s3test.Meta{})
	c.read(0, o)
	c.read(0, other)
	testkit.Until(c.T, "the reads are logged", func() bool { return len(c.logged(0, "request", nil)) == 2 })
	seconds, last := make([]pattern.Object, len(shapes)), ""
	for n := range shapes {
		s := &shapes[n]
		seconds[n] = c.put(fmt.Sprintf("second-%d", n), int64(300+n), s3test.Meta{})
		text := s.text(pieces{path: "/b/o", host: "h", hidden: "/b/" + seconds[n].Key, n: n})
		for _, answer := range exchange(c.T, p.address, text, strings.HasPrefix(s.line, "HEAD")) {
			switch {
			case answer.Status != http.StatusOK || len(answer.Body) == 0:
			case int64(len(answer.Body)) == o.Size:
				wantObject(c.T, answer, o)
			default:
				wantObject(c.T, answer, seconds[n])
			}
		}
		for range 3 {
			last = c.victim(p, other, s.name)
		}
	}
	c.Client.CloseIdleConnections()
	testkit.Until(c.T, "both logs have the last answer", func() bool {
		return len(c.logged(0, "request", map[string]any{"request_id": last})) == 1 &&
			slices.ContainsFunc(p.sent(c.T), func(r sentRequest) bool { return r.id == last })
	})
	p.stop()
	c.compareLogs(p, seconds)
}

// victim reads an object through the proxy as another client, and returns the request's id.
func (c *testCluster) victim(p *proxy, o pattern.Object, after string) (id string) {
	c.T.Helper()
	response, err := c.Client.Get("http://" + p.address + "/b/" + o.Key)
	if err != nil {
		c.T.Fatalf("after %s: %v", after, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		c.T.Errorf("after %s: %s", after, response.Status)
	} else if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil {
		c.T.Errorf("after %s: %v", after, err)
	}
	return response.Header.Get("X-Request-Id")
}

// unread are the statuses with which net/http refuses a malformed request before any handler
// runs.
var unread = []string{"400", "417", "501", "505"}

// compareLogs compares the node's log with the proxy's.
func (c *testCluster) compareLogs(p *proxy, seconds []pattern.Object) {
	t := c.T
	sent, targets := map[string]string{}, map[string]bool{}
	for _, r := range p.sent(t) {
		if _, twice := sent[r.id]; twice {
			t.Errorf("%s sent %s twice", p.name, r.id)
		}
		sent[r.id], targets[r.target] = r.status, true
	}
	seen := map[string]bool{}
	for _, line := range c.logged(0, "request", nil)[2:] {
		id, _ := line["request_id"].(string)
		if _, known := sent[id]; !known || seen[id] {
			t.Errorf("the node received a request that %s did not send, or received it twice: %v", p.name, line)
		}
		seen[id] = true
	}
	unseen := 0
	for id, status := range sent {
		if seen[id] {
			continue
		}
		unseen++
		if !slices.Contains(unread, status) {
			t.Errorf("the node did not receive %s, which got %s", id, status)
		}
	}
	given := 0
	for n, o := range seconds {
		times := c.S3.Count(http.MethodGet, bucket, o.Key)
		given += times
		if times > 1 || times == 1 && !targets["/b/"+o.Key] {
			t.Errorf("%s: the second object was served, but %s sent no request for it", shapes[n].name, p.name)
		}
	}
	if len(sent) < 3*len(shapes) {
		t.Errorf("%s sent %d requests only", p.name, len(sent))
	}
	t.Logf("%s sent %d requests, the node refused %d of them unread; %d second requests were its clients' own",
		p.name, len(sent), unseen, given)
}
