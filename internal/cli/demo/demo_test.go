package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rookery/internal/cli/s3demo"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// A probe of memberlist may run on for a short time after Shutdown, which does not wait for it.
var probes = goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")

func TestMain(m *testing.M) {
	run.ServeIfWorker()
	goleak.VerifyTestMain(m, probes)
}

// freePort returns a port for the first gateway, with all ports of such a demo free.
func freePort(t *testing.T, nodes int) int {
	t.Helper()
	for range 1000 {
		first, err := ports.Take()
		if err != nil {
			t.Fatal(err)
		}
		all := portsOf(first, nodes)
		if !slices.ContainsFunc(all, func(port int) bool { return !ports.Reserve(port) }) && allFree(all) {
			return first
		}
	}
	t.Fatal("no free ports")
	return 0
}

// portsOf returns the documented ports of a demo.
func portsOf(first, nodes int) []int {
	ports := []int{first + 920}
	for i := range nodes {
		ports = append(ports, first+i, first+1000+i)
	}
	return ports
}

func allFree(of []int) bool {
	return !slices.ContainsFunc(of, func(port int) bool { return !ports.IsFree(port) })
}

// runCheck runs a check and returns its table: the words of each row by node and object.
func runCheck(t *testing.T, o Options) map[string][]string {
	t.Helper()
	var out, log bytes.Buffer
	o.Check, o.Port, o.Out, o.Log = true, freePort(t, o.Nodes), &out, &log
	if err := Run(t.Context(), o); err != nil {
		t.Fatalf("%v\n%s%s", err, out.String(), log.String())
	}
	if !allFree(portsOf(o.Port, o.Nodes)) {
		t.Error("a port is still in use")
	}
	rows := make(map[string][]string)
	for line := range strings.Lines(out.String()) {
		for _, s := range s3demo.Samples() {
			rest, ok := strings.CutPrefix(line, s.Key+"  ")
			if !ok {
				continue
			}
			words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(rest), size(s.Size)))
			rows[words[0]+" "+s.Key] = words[1:]
		}
	}
	if private := strings.Count(out.String(), ": objects are readable with their user's token only\n"); private != o.Nodes {
		t.Errorf("the check of the private bucket passed through %d of %d nodes:\n%s", private, o.Nodes, out.String())
	}
	if !strings.Contains(out.String(), "the photo at 480×320 is correct") {
		t.Errorf("the photo was not checked:\n%s", out.String())
	}
	if want := len(s3demo.Samples()) * o.Nodes; len(rows) != want {
		t.Errorf("%d rows, want %d, in\n%s", len(rows), want, out.String())
	}
	for row, words := range rows {
		if words[len(words)-1] != "right" {
			t.Errorf("%s: %v", row, words)
		}
	}
	return rows
}

// emptyTemp gives the test its own TMPDIR and checks that it is empty at the end.
func emptyTemp(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Cleanup(func() {
		if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
			t.Errorf("files in TMPDIR at the end: %v, %v", left, err)
		}
	})
}

// The second run in the same --dir fetches no object again.
func TestCheckTwiceInOneDirectory(t *testing.T) {
	testkit.Slow(t)
	emptyTemp(t)
	o := Options{Nodes: checkedNodes, Dir: t.TempDir()}
	cold := runCheck(t, o)
	for _, s := range s3demo.Samples() {
		if got := cold["rook-0 "+s.Key]; got[0] != "MISS" || got[1] != "origin" {
			t.Errorf("%s, first read: %v", s.Key, got)
		}
	}
	for row, got := range runCheck(t, o) {
		// On a busy machine a node may be without a lease for a moment. It then asks S3 whether the object is unchanged.
		// The object may also have expired since the first run.
		if got[0] != "HIT" && got[0] != "REVALIDATED" && got[0] != "STALE" {
			t.Errorf("%s, second run: %v", row, got)
		}
	}
}

// output has the output of a demo, and closes greeted after the greeting.
type output struct {
	bytes.Buffer
	greeted chan struct{}
}

func (o *output) Write(p []byte) (int, error) {
	n, err := o.Buffer.Write(p)
	if bytes.HasSuffix(p, []byte("Press Ctrl-C to stop.\n")) {
		close(o.greeted)
	}
	return n, err
}

func TestADemoEndsWithItsContext(t *testing.T) {
	for _, nodes := range []int{1, 2} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) { endsWithItsContext(t, nodes) })
	}
}

func endsWithItsContext(t *testing.T, nodes int) {
	emptyTemp(t)
	ctx, end := context.WithCancel(t.Context())
	defer end()
	out := &output{greeted: make(chan struct{})}
	o := Options{Nodes: nodes, Port: freePort(t, nodes), Out: out, Log: io.Discard}
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, o) }()
	select {
	case <-out.greeted:
	case err := <-ended:
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for i := range o.Nodes {
		r := reader{"", fmt.Sprintf("http://127.0.0.1:%d", o.Port+i), client}
		if got := r.check(t.Context(), s3demo.Samples()[2]); got.problem != nil {
			t.Error(got.problem)
		}
	}
	end()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if !allFree(portsOf(o.Port, o.Nodes)) {
		t.Error("a port is still in use")
	}
}

func TestAPortInUseIsNamed(t *testing.T) {
	emptyTemp(t)
	first := freePort(t, 2)
	for _, port := range portsOf(first, 2) {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			t.Fatal(err)
		}
		err = Run(t.Context(), Options{Nodes: 2, Port: first, Out: io.Discard, Log: io.Discard})
		l.Close()
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("127.0.0.1:%d", port)) ||
			!strings.HasSuffix(err.Error(), "in use: choose other ports with --port") {
			t.Errorf("port %d is in use: got %v, want an error that names it and --port", port, err)
		}
		if !allFree(portsOf(first, 2)) {
			t.Errorf("port %d was in use: another port of the failed demo is not free", port)
		}
	}
}

func TestInvalidOptions(t *testing.T) {
	emptyTemp(t)
	for _, o := range []Options{
		{Nodes: 0, Port: 18080},
		{Nodes: -1, Port: 18080},
		{Nodes: 10, Port: 18080},
		{Nodes: 3, Port: 0},
		{Nodes: 3, Port: -5},
		{Nodes: 3, Port: 65_000},
	} {
		o.Out, o.Log = io.Discard, io.Discard
		if err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "--") {
			t.Errorf("%d nodes from port %d: %v", o.Nodes, o.Port, err)
		}
	}
}

// TestVisitorsLeaveTheGreetingsSamplesAlone checks that the operators' page has reads to show, and
// that the first command of the greeting still is a miss.
func TestVisitorsLeaveTheGreetingsSamplesAlone(t *testing.T) {
	emptyTemp(t)
	ctx, end := context.WithCancel(t.Context())
	defer end()
	out := &output{greeted: make(chan struct{})}
	o := Options{Nodes: 1, Port: freePort(t, 1), Out: out, Log: io.Discard}
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, o) }()
	select {
	case <-out.greeted:
	case err := <-ended:
		t.Fatal(err)
	}
	if page := fmt.Sprintf("http://127.0.0.1:%d/ in a browser", o.Port+adminOffset); !strings.Contains(out.String(), page) {
		t.Errorf("the greeting does not name %s", page)
	}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	get := func(url string) (header http.Header, body string) {
		response, err := client.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return response.Header, string(text)
	}
	testkit.Wait{Every: 50 * time.Millisecond}.Until(t, "the visitors hit the cache", func() bool {
		_, metrics := get(fmt.Sprintf("http://127.0.0.1:%d/metrics", o.Port+adminOffset))
		return strings.Contains(metrics, `outcome="hit"`)
	})
	if header, _ := get(fmt.Sprintf("http://127.0.0.1:%d/shop/%s", o.Port, s3demo.ShopManual)); header.Get("X-Cache") != "MISS" {
		t.Errorf("the first read of the greeting's sample is a %s", header.Get("X-Cache"))
	}
	end()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
