package run

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/events"
	"rookery/internal/testkit/sqstest"
)

// twoStores is a node with the buckets "open" and "closed", which have one name at two stores.
type twoStores struct {
	*Node
	t              *testing.T
	dir, near, far string
	// open has further keys of that bucket, prefix is its s3.prefix, and events has the keys of that section.
	open, prefix, events string
}

func newTwoStores(t *testing.T) *twoStores {
	near, far := httptest.NewServer(http.HandlerFunc(acceptWrites)), httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(near.Close)
	t.Cleanup(far.Close)
	return &twoStores{t: t, dir: t.TempDir(), near: near.URL, far: far.URL, open: "events: true", prefix: "a/"}
}

func (s *twoStores) load() (*config.Config, []config.Warning, error) {
	cfg, _, err := config.Parse("test", fmt.Appendf(nil, `
node: {name: rook, data_dir: %[1]q}
server: {address: 127.0.0.1}
admin: {address: 127.0.0.1, token: %[2]s}
cache: {memory: 128MiB, disk: 1GiB, ttl: 1h}
events: {%[3]s}
buckets:
  - {name: open, s3: {bucket: data, prefix: %[4]s, endpoint: %[5]q, anonymous: true}, auth: {enabled: false}, %[6]s}
  - {name: closed, s3: {bucket: data, endpoint: %[7]q, anonymous: true}, auth: {enabled: false}}
`, s.dir, feedSecret, s.events, s.prefix, s.near, s.open, s.far), func(string) (string, bool) { return "", false })
	if err == nil {
		cfg.Server.Port, cfg.Admin.Port = 0, 0
	}
	return cfg, nil, err
}

func (s *twoStores) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// restart starts a node with the present settings.
func (s *twoStores) restart() {
	if s.Node != nil {
		s.must(s.Close(s.t.Context()))
	}
	cfg, _, err := s.load()
	s.must(err)
	n, err := Start(s.t.Context(), cfg, Options{Log: slog.New(slog.DiscardHandler), Load: s.load})
	s.must(err)
	s.t.Cleanup(func() { _ = n.Close(context.Background()) })
	s.must(n.AwaitReady(s.t.Context(), 1))
	s.Node = n
}

func (s *twoStores) follow(after events.Cursor) *events.Reader {
	r, err := s.feed.Open(s.t.Context(), events.Filter{Bucket: "open"}, after)
	s.must(err)
	return r
}

func (s *twoStores) purge(kind purge.Kind, name string) {
	o := purge.Order{ID: fmt.Sprint(s.purges.state.PurgeIndex().Applied), Scopes: []purge.Scope{{Kind: kind, Bucket: "open", Name: name}}}
	_, err := s.purges.council.Purge(s.t.Context(), o, 0)
	s.must(err)
}

// rest describes the reader's events up to now.
func (s *twoStores) rest(r *events.Reader) string {
	s.purge(purge.Bucket, "")
	return eventsUntilPurged(s.t, r)
}

func (s *twoStores) callWebhook(query, body string) {
	r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodPost,
		"http://"+s.AdminAddr().String()+"/admin/events/s3"+query, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+feedSecret)
	r.Close = true
	response, err := new(http.Transport).RoundTrip(r)
	s.must(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		s.t.Fatalf("status %d", response.StatusCode)
	}
}

func TestStreamsGetNamesOnlyFromTheirOwnStore(t *testing.T) {
	const named, reset = "created k 2 ;", "reset  0 ;"
	s, queue := newTwoStores(t), sqstest.Start(t)
	deleted := make(chan struct{}, 1)
	queue.OnDelete(func(string) { deleted <- struct{}{} })
	s.restart()
	webhook := func(endpoint string) string { return fmt.Sprintf("webhook: {endpoint: %q}", endpoint) }
	queued := func(name, more string) string {
		return fmt.Sprintf("sqs: [{url: %q, region: %s, access_key: %s, secret_key: %s, %s}]",
			name, sqstest.Region, sqstest.AccessKey, sqstest.SecretKey, more)
	}
	for i, c := range []struct{ events, query, want string }{
		{"", "", reset},
		{"", "?endpoint=" + url.QueryEscape(s.near), named},
		{"", "?endpoint=aws", reset},
		{webhook(s.near), "", named},
		{webhook(s.near), "?endpoint=" + s.far, ""},
		{webhook(s.far), "", ""},
		{queued(queue.URL, "endpoint: '"+s.near+"'"), "", named},
	} {
		s.events = c.events
		s.must(s.Reload(t.Context()))
		r, before := s.follow(""), s.purges.state.PurgeIndex()
		if body := sqstest.Created("data", "a/k", i); strings.HasPrefix(c.events, "sqs") {
			queue.Send(body)
			<-deleted
		} else {
			s.callWebhook(c.query, body)
		}
		if !s.purges.isPurged(object.Key{Bucket: "open", Name: "k"}, object.Version{}, before) ||
			!s.purges.isPurged(object.Key{Bucket: "closed", Name: "a/k"}, object.Version{}, before) {
			t.Errorf("%+v: a bucket is not purged", c)
		}
		if got := s.rest(r); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestJournalOfABucketBeginsAnew(t *testing.T) {
	s := newTwoStores(t)
	s.restart()
	reload := func() { s.must(s.Reload(t.Context())) }
	for _, c := range []struct {
		why, want string
		change    func()
	}{
		{"a reload", "changed old 0 ;", reload},
		{"a restart", "changed old 0 ;", s.restart},
		{"a reload with other objects", "reset  0 ;", func() { s.prefix = "b/"; reload() }},
		{"a restart with other objects", "reset  0 ;", func() { s.prefix = "c/"; s.restart() }},
		{"a process without events", "reset  0 ;", func() {
			s.open = ""
			s.restart()
			s.purge(purge.Object, "private")
			s.open = "events: true"
			s.restart()
		}},
	} {
		start := s.follow("").Cursor()
		s.purge(purge.Object, "old")
		c.change()
		r := s.follow(start)
		first, err := r.Read(t.Context()) // before the next purge, which a reset would cover
		s.must(err)
		got := ""
		for _, e := range first {
			got += fmt.Sprintf("%s %s %d %s;", e.Type, e.Key, e.Size, e.ETag)
		}
		if got += s.rest(r); got != c.want {
			t.Errorf("%s: got %q, want %q", c.why, got, c.want)
		}
	}
}

func TestNamesThatEveryBucketHidesHaveNoEvents(t *testing.T) {
	cfg, _, err := config.Parse("test", []byte(`
node: {name: rook, data_dir: /data}
server: {trusted_proxies: []}
cache: {ttl: 1h}
buckets: [{name: "*", events: true, auth: {enabled: false}}, {name: payroll, s3: {bucket: acme-hr},
     auth: {enabled: false}, ip_filter: {allowlist: [10.0.0.0/8]}}]`),
		func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	want := events.Buckets{"*": {Origin: cfg.Buckets[0].OriginID()}, "payroll": {}, "acme-hr": {}}
	if got := feedBuckets(cfg); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
