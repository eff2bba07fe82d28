package gateway_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// signedHead returns the header lines with which an SDK signs the request of gatewaytest.Hits.
func signedHead(t *testing.T) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://h/b/k", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Amz-Sdk-Request", "attempt=1; max=3")
	reader := gatewaytest.Reader
	reader.Payload = sigv4.EmptyPayload
	reader.Sign(r)
	var lines strings.Builder
	testkit.Must(t, r.Header.Write(&lines))
	return lines.String()
}

// A hit allocates only the head's string and the request id.
func TestAHitAllocatesTwice(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the race detector allocates too")
	}
	listed := func(p *serve.Policy) {
		p.Addresses = auth.NewAddresses([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, nil)
	}
	guard := gatewaytest.GuardWithKeys(t, gatewaytest.KeyOf(gatewaytest.Reader))
	withKeys := func(p *serve.Policy) { p.Routes[0].Guard = guard }
	for name, once := range map[string]func(){
		"signed":  gatewaytest.Hits(t, 4<<10, signedHead(t), withKeys),
		"private": gatewaytest.Hits(t, 4<<10, "", listed), "private 304": gatewaytest.Hits(t, 4<<10, "If-None-Match: \"e\"\r\n", listed),
		"4 KiB": gatewaytest.Hits(t, 4<<10, ""), "64 KiB": gatewaytest.Hits(t, 64<<10, ""),
		"304": gatewaytest.Hits(t, 4<<10, "If-None-Match: \"e\"\r\n"),
	} {
		if n := testing.AllocsPerRun(500, once); n > 2 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

// A server's handler gets the targets that the Front leaves, also on a connection that the Front has served, and
// the answers of both are counted.
func TestAFrontLeavesTargets(t *testing.T) {
	node := &gatewaytest.MemoryNode{
		Body: []byte("body"), Info: object.Info{Size: 4, ETag: `"e"`, LastModified: gatewaytest.Modified, Validated: time.Now()},
	}
	var mu sync.Mutex
	var answered []string
	core, err := gatewaytest.NewCore(gatewaytest.Options{
		Reader: node, Policy: serve.Policy{Routes: []serve.Route{{Bucket: "b"}}},
		Answered: func(bucket, method string, status int, failure string) {
			mu.Lock()
			defer mu.Unlock()
			answered = append(answered, fmt.Sprint(bucket, " ", method, " ", status, " ", failure))
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/left" {
			fmt.Fprint(w, "left")
			return
		}
		core.Handler().ServeHTTP(w, r)
	})
	front := gateway.NewFront(core.Gateway, gateway.NewServer(handler, gateway.ServerOptions{}), gatewaytest.Listen(t))
	front.Leave(func(target string) bool { return target == "/left" })
	done := make(chan struct{})
	go func() { defer close(done); _ = front.Serve() }()
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	t.Cleanup(func() { client.CloseIdleConnections(); front.Close(); <-done })
	for _, c := range [][2]string{{"/b/k", "body"}, {"/left", "left"}, {"/b/k", "body"}, {"/b/%ff", ""}} {
		res, err := client.Do(requestWith(t.Context(), t, "http://"+front.Listener().Addr().String()+c[0]))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(res.Body)
		if err != nil || c[1] != "" && string(got) != c[1] {
			t.Errorf("%s: %q, %v", c[0], got, err)
		}
	}
	front.Close() // waits until the last answer is counted
	if want := []string{"b GET 200 ", "b GET 200 ", " GET 400 InvalidURI"}; !slices.Equal(answered, want) {
		t.Errorf("answered %q, want %q", answered, want)
	}
}

// A client that closes its end after its last request still gets all answers.
func TestHalfClosedConnectionsGetTheirAnswers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	const request = "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n"
	for _, before := range []int{0, 1} {
		conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		for range before {
			if _, err := io.WriteString(conn, request); err != nil {
				t.Fatal(err)
			}
			res, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			if n, err := io.Copy(io.Discard, res.Body); n != 100 || err != nil {
				t.Fatal(n, err)
			}
		}
		if _, err := io.WriteString(conn, request+request); err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		all, err := io.ReadAll(conn)
		if answers := bytes.Count(all, []byte("HTTP/1.1 200 OK\r\n")); answers != 2 || err != nil {
			t.Errorf("after %d requests: %d answers, %v", before, answers, err)
		}
	}
}

func BenchmarkHitFront(b *testing.B) {
	once := gatewaytest.Hits(b, 4<<10, "")
	b.ReportAllocs()
	for b.Loop() {
		once()
	}
}
