package inprocess

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// span is a span that a node has sent.
type span struct {
	node, service, name string
	trace, id, parent   string
	links               []string // span ids
	kind                otlp.Span_SpanKind
	failed              bool
	attributes          map[string]string
}

// receiver is an OTLP/HTTP receiver.
type receiver struct {
	*httptest.Server
	t     *testing.T
	mu    sync.Mutex
	spans []span
}

func startReceiver(t *testing.T) *receiver {
	r := &receiver{t: t}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

// ServeHTTP stores the spans of a request.
func (r *receiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	var sent collector.ExportTraceServiceRequest
	if err == nil {
		err = proto.Unmarshal(body, &sent)
	}
	if err != nil || q.URL.Path != "/v1/traces" || q.Header.Get("Authorization") != "Bearer otlp-s3cret" {
		r.t.Errorf("%s %v: %v", q.URL, q.Header, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, from := range sent.ResourceSpans {
		about := attributesOf(from.Resource.Attributes)
		for _, scope := range from.ScopeSpans {
			for _, s := range scope.Spans {
				one := span{
					node: about["service.instance.id"], service: about["service.name"],
					name: s.Name, kind: s.Kind, attributes: attributesOf(s.Attributes),
					trace: hex.EncodeToString(s.TraceId), id: hex.EncodeToString(s.SpanId), parent: hex.EncodeToString(s.ParentSpanId),
					failed: s.Status.GetCode() == otlp.Status_STATUS_CODE_ERROR,
				}
				for _, l := range s.Links {
					one.links = append(one.links, hex.EncodeToString(l.SpanId))
				}
				r.spans = append(r.spans, one)
			}
		}
	}
}

// traced returns a change of the configuration with which nodes trace a share of the requests.
func (r *receiver) traced(ratio float64) change {
	return func(cfg *config.Config, _ *run.Options) {
		cfg.Tracing = config.Tracing{
			Enabled: true, Endpoint: r.URL, Ratio: ratio, Service: "images",
			Headers: []config.TracingHeader{{Name: "Authorization", Value: "Bearer otlp-s3cret"}},
		}
	}
}

// paths returns each span of a trace with its ancestors, such as "a GET > a look up", sorted. names
// replaces the names of nodes.
func (r *receiver) paths(trace string, names *strings.Replacer) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	byID := make(map[string]span)
	for _, s := range r.spans {
		byID[s.id] = s
	}
	var all []string
	for _, s := range r.spans {
		if s.trace != trace {
			continue
		}
		path := s.node + " " + s.name
		for up, ok := byID[s.parent]; ok; up, ok = byID[up.parent] {
			path = up.node + " " + up.name + " > " + path
		}
		all = append(all, names.Replace(path))
	}
	slices.Sort(all)
	return all
}

const (
	clientsTrace = "4bf92f3577b34da6a3ce929d0e0e4736"
	clientsSpan  = "00f067aa0ba902b7"
)

// A read through a node that does not own the object is one trace, which begins at the client.
func TestATraceAcrossNodes(t *testing.T) {
	r := startReceiver(t)
	c := newCluster(t, 2, r.traced(1))
	o := c.put("o", 5000, s3test.Meta{})
	owner, others := c.owner(o.Key, 0)
	names := strings.NewReplacer(fmt.Sprintf("rook-%d", owner), "owner", fmt.Sprintf("rook-%d", others[0]), "node")
	response := c.do(others[0], http.MethodGet, c.target(others[0], o.Key),
		http.Header{"Traceparent": {"00-" + clientsTrace + "-" + clientsSpan + "-01"}})
	if response.Status != http.StatusOK {
		t.Fatal(response)
	}
	c.awaitFetches()
	for range 2 {
		c.read(others[0], o)
	}
	c.CloseAll()

	want := []string{
		"node GET",
		"node GET > node ask a node",
		"node GET > node ask a node > owner answer a node",
		"node GET > node ask a node > owner answer a node > owner look up",
		"node GET > node ask a node > owner answer a node > owner look up > owner fetch",
		"node GET > node ask a node > owner answer a node > owner look up > owner fetch > owner GET",
		"node GET > node send",
	}
	got := slices.DeleteFunc(r.paths(clientsTrace, names), func(path string) bool {
		return strings.Contains(path, "owner ask a node") // after a change of the ring it may ask the former owner
	})
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var sources []string
	ids := make(map[string]bool)
	for _, line := range c.logged(others[0], "request", nil) {
		id, _ := line["trace_id"].(string)
		ids[id] = true
	}
	if !ids[clientsTrace] || len(ids) != 3 {
		t.Errorf("the access log has the traces %v", ids)
	}
	for _, s := range r.spans {
		switch {
		case s.service != "images":
			t.Errorf("service %s", s.service)
		case s.name != "GET" || s.kind != otlp.Span_SPAN_KIND_SERVER:
		case s.attributes["rookery.bucket"] != bucket || s.attributes["rookery.key"] != o.Key ||
			s.attributes["http.response.status_code"] != "200":
			t.Errorf("%+v", s)
		default:
			sources = append(sources, s.attributes["rookery.source"])
			if (s.trace == clientsTrace) != (s.parent == clientsSpan) {
				t.Errorf("%+v", s)
			}
		}
	}
	if want := []string{"peer", "peer", "hot"}; !slices.Equal(sources, want) {
		t.Errorf("the sources are %v, want %v", sources, want)
	}
}

// With a sampling_ratio of 0, only requests that a trusted proxy has marked are traced.
func TestTrustedProxiesStartTraces(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		r := startReceiver(t)
		c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
			r.traced(0)(cfg, o)
			if trusted {
				cfg.Server.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
		})
		o := c.put("o", 5000, s3test.Meta{})
		c.do(0, http.MethodGet, c.target(0, o.Key), http.Header{"Traceparent": {"00-" + clientsTrace + "-" + clientsSpan + "-01"}})
		c.read(0, o)
		c.CloseAll()
		if got := r.paths(clientsTrace, strings.NewReplacer()); len(got) > 0 != trusted || len(got) != len(r.spans) {
			t.Errorf("trusted %t: %q of %d spans", trusted, got, len(r.spans))
		}
	}
}

// Lists have the same spans as reads.
func TestAListIsTraced(t *testing.T) {
	r := startReceiver(t)
	c := newCluster(t, 1, r.traced(1))
	c.put("o", 5000, s3test.Meta{})
	u := c.target(0, "")
	u.RawQuery = "list-type=2"
	c.do(0, http.MethodGet, u, http.Header{"Traceparent": {"00-" + clientsTrace + "-" + clientsSpan + "-00"}})
	c.CloseAll()
	want := []string{"rook-0 GET", "rook-0 GET > rook-0 fetch", "rook-0 GET > rook-0 fetch > rook-0 GET", "rook-0 GET > rook-0 send"}
	if got := r.paths(clientsTrace, strings.NewReplacer()); !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A read that joins another read's fetch links to it, also if the two are in different traces.
func TestSharedFetchesAreLinked(t *testing.T) {
	r := startReceiver(t)
	c := newCluster(t, 1, r.traced(1))
	o := c.put("o", 3*mib, s3test.Meta{})
	gate := c.S3.Hold(bucket, o.Key, s3test.BeforeHeaders)
	defer gate.Open()
	var readers sync.WaitGroup
	readers.Go(func() { c.read(0, o) })
	testkit.Must(t, c.S3.Await(t.Context(), func(all []s3test.Request) bool { return len(all) > 0 }))
	readers.Go(func() { c.read(0, o) })
	testkit.Until(t, "two reads wait", func() bool { return c.metrics(0)["rookery_waiting_reads"] == 2 })
	gate.Open()
	readers.Wait()
	c.CloseAll()
	fetch := make(map[string]string) // trace by span
	for _, s := range r.spans {
		if s.name == "fetch" || s.name == "fetch chunks" {
			fetch[s.id] = s.trace
		}
	}
	links := 0
	for _, s := range r.spans {
		for _, id := range s.links {
			if fetch[id] == "" || fetch[id] == s.trace {
				t.Errorf("%+v links to %s", s, id)
			}
			links++
		}
	}
	if links == 0 {
		t.Error("no links")
	}
}

// A read that waits for a body does so for another read's fetch only if it has not started the fetch itself. A small
// body has no fetch apart from that of its info.
func TestOnlyJoinedFetchesAreWaitedFor(t *testing.T) {
	for _, size := range []int64{5000, 200 << 10, 3 * mib} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			r := startReceiver(t)
			c := newCluster(t, 1, r.traced(1))
			o := c.put("o", size, s3test.Meta{})
			gate := c.S3.Hold(bucket, o.Key, 100)
			defer gate.Open()
			first, err := c.send(t.Context(), 0, http.MethodGet, c.target(0, o.Key),
				http.Header{"Traceparent": {"00-" + clientsTrace + "-" + clientsSpan + "-01"}})
			testkit.Must(t, err)
			defer first.Body.Close()
			second := c.mustBegin(t.Context(), 0, o)
			defer second.Body.Close()
			gate.Open()
			for _, body := range []io.Reader{first.Body, second.Body} {
				if n, err := io.Copy(io.Discard, body); err != nil || n != size {
					t.Fatalf("%d bytes: %v", n, err)
				}
			}
			c.CloseAll()
			waits := slices.DeleteFunc(r.spans, func(s span) bool { return s.name != "wait for another read's fetch" })
			if len(waits) == 0 {
				t.Error("the second read has not waited")
			}
			for _, s := range waits {
				if s.trace == clientsTrace || len(s.links) != 1 {
					t.Errorf("want a span of the second read with one link, got %+v", s)
				}
			}
		})
	}
}

func attributesOf(all []*common.KeyValue) map[string]string {
	texts := make(map[string]string)
	for _, a := range all {
		texts[a.Key] = a.Value.GetStringValue()
		if n, isInt := a.Value.Value.(*common.AnyValue_IntValue); isInt {
			texts[a.Key] = strconv.FormatInt(n.IntValue, 10)
		}
	}
	return texts
}
