package inprocess

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// exchange sends text unchanged, and returns all answers until the connection is closed, which
// must happen within 20 s. heads is true if the first request is a HEAD.
func exchange(t *testing.T, address, text string, heads bool) []web.Response {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	testkit.Must(t, err)
	defer conn.Close()
	testkit.Must(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.WriteString(conn, text); err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the server does not read")
	}
	var all []web.Response
	for r := bufio.NewReader(conn); ; {
		request := &http.Request{Method: http.MethodGet}
		if heads && len(all) == 0 {
			request.Method = http.MethodHead
		}
		answer, err := http.ReadResponse(r, request)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("the connection stays open after %d answers", len(all))
		}
		if err != nil {
			return all
		}
		got := web.Read(answer)
		answer.Body.Close()
		if got.Err != nil {
			t.Errorf("an answer is incomplete: %v", got.Err)
		}
		all = append(all, got)
	}
}

// wantObject checks that the answer is a complete object.
func wantObject(t *testing.T, r web.Response, o pattern.Object) {
	t.Helper()
	if r.Status != http.StatusOK || int64(len(r.Body)) != o.Size {
		t.Errorf("%d with %d bytes, want %s: %.200s", r.Status, len(r.Body), o.Key, r.Body)
		return
	}
	if err := o.Check(r.Body, 0); err != nil {
		t.Error(err)
	}
}

// TestRequestSmuggling sends ambiguous bodies, requests and line endings. Each is refused and
// its connection closed, or it is unambiguously one or two requests.
func TestRequestSmuggling(t *testing.T) {
	c := newCluster(t, 1, nil)
	o := c.put("o", 700, s3test.Meta{})
	c.read(0, o)
	t.Run("shapes", func(t *testing.T) {
		for n := range shapes {
			t.Run(shapes[n].name, func(t *testing.T) {
				t.Parallel()
				c.in(t).checkShape(n, o)
			})
		}
	})
	c.requests("o", 0, 1)
}

func (c *testCluster) checkShape(n int, o pattern.Object) {
	t, s := c.T, &shapes[n]
	second := c.put(fmt.Sprintf("second-%d", n), 300, s3test.Meta{})
	heads := strings.HasPrefix(s.line, "HEAD")
	answers := exchange(t, c.Address(0),
		s.text(pieces{path: "/b/o", host: "h", hidden: "/b/" + second.Key, n: n}), heads)
	// the number of answers, and how often each object is served
	want := map[reading][3]int{refused: {1, 0, 0}, single: {1, 1, 0}, both: {3, 1, 1}}[s.reads]
	if len(answers) != want[0] {
		t.Fatalf("%d answers, want %d: %+v", len(answers), want[0], answers)
	}
	switch {
	case s.reads == refused:
		if answers[0].Status < 400 || answers[0].Status == http.StatusNotFound || answers[0].Status > 505 {
			t.Errorf("%d %s, want a refusal", answers[0].Status, answers[0].Body)
		}
	case heads:
		if answers[0].Status != http.StatusOK || len(answers[0].Body) != 0 {
			t.Errorf("HEAD: %+v", answers[0])
		}
	default:
		wantObject(t, answers[0], o)
	}
	if s.reads == both {
		wantObject(t, answers[1], second)
	}
	for id, times := range map[string]int{firstID(n): want[1], secondID(n): want[2]} {
		if lines := c.logged(0, "request", map[string]any{"request_id": id, "status": 200.0}); len(lines) != times {
			t.Errorf("%s was served %d times, want %d", id, len(lines), times)
		}
	}
	if s.reads != both && len(c.logged(0, "request", map[string]any{"request_id": secondID(n)})) != 0 {
		t.Error("the second request was served")
	}
	c.requests(second.Key, 0, want[2])
}
