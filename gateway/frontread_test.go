package gateway_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/gatewaytest"
)

// Load balancers rely on the idle timeout: a request that meets an earlier close fails.
func TestIdleConnectionsStayOpenUntilTheTimeout(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	timeouts := gateway.DefaultTimeouts
	timeouts.Idle = gateway.FirstIdle + 2*time.Second
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Timeouts = timeouts })
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	var clients sync.WaitGroup
	defer clients.Wait()
	for name, c := range map[string]struct {
		tls    *tls.Config
		prefix string // is sent together with the first request
	}{
		"in clear":       {},
		"TLS":            {tls: gatewaytest.Certified(t, &files)},
		"PROXY protocol": {prefix: "PROXY TCP4 192.0.2.1 192.0.2.2 1000 80\r\n"},
	} {
		server, ln := gateway.NewServer(f.Core.Handler(), gateway.ServerOptions{Timeouts: timeouts, TLS: c.tls}), gatewaytest.Listen(t)
		if c.prefix != "" {
			ln = gateway.ProxyListener(ln,
				gateway.ProxyOptions{From: networks("127.0.0.0/8"), Timeout: time.Minute, Metrics: metrics.NewSet()})
		}
		done := make(chan struct{})
		go func() { defer close(done); _ = gatewaytest.ServeOn(f.Core, server, ln) }()
		t.Cleanup(func() { server.Close(); <-done })
		for _, requests := range []int{1, 3} {
			conn, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			if c.tls != nil {
				conn = tls.Client(conn, &tls.Config{RootCAs: files.Pool(t), ServerName: "127.0.0.1"})
			}
			clients.Go(func() {
				defer conn.Close()
				if idle, err := timeUntilClosed(conn, c.prefix, requests); err != nil || idle < timeouts.Idle {
					t.Errorf("%s, %d requests: closed after %s, want %s: %v", name, requests, idle, timeouts.Idle, err)
				}
			})
		}
	}
}

// timeUntilClosed sends requests, and returns the time from the last one until the server closes the connection.
func timeUntilClosed(conn net.Conn, prefix string, requests int) (time.Duration, error) {
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	answers := bufio.NewReader(conn)
	var sent time.Time
	for range requests {
		sent = time.Now()
		if _, err := io.WriteString(conn, prefix+"GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
			return 0, err
		}
		prefix = ""
		res, err := http.ReadResponse(answers, nil)
		if err != nil {
			return 0, err
		}
		if _, err := io.Copy(io.Discard, res.Body); err != nil || res.StatusCode != http.StatusOK {
			return 0, errors.Join(fmt.Errorf("read an answer with status %d", res.StatusCode), err)
		}
	}
	_, err := io.Copy(io.Discard, answers)
	return time.Since(sent), err
}
