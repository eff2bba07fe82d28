package config

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

// environment returns a Getenv for pairs of names and values.
func environment(pairs ...string) Getenv {
	values := map[string]string{}
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = pairs[i+1]
	}
	return func(name string) (string, bool) {
		value, ok := values[name]
		return value, ok
	}
}

// mustParse parses a file without errors and warnings.
func mustParse(t *testing.T, text string, getenv Getenv) *Config {
	t.Helper()
	c, warnings, err := Parse("rookery.yaml", []byte(text), getenv)
	if err != nil {
		t.Fatalf("refused:\n%v", err)
	}
	if len(warnings) > 0 {
		t.Errorf("warnings: %v", warnings)
	}
	return c
}

func defaultProtection() (c Protection) {
	c.keys().reset()
	return c
}

const smallest = `
node: {name: n}
cache: {ttl: 1h}
buckets:
  - name: b
    auth: {enabled: false}
    s3: {bucket: origin-b}
`

const everything = `
node: {name: rook-1, zone: eu-1a, data_dir: /data}
server: {address: 10.0.0.1, port: 80, domain: S3.Example.test, allowed_hosts: [Cache.test], probes: /-/, drain: 0s,
  body_drain: 2m, max_concurrent_requests: 777, max_connections: 888, max_connections_per_address: 99,
  tls: {cert: /c, key: /k, min_version: "1.3"}, security_limits: {max_header_size: 32KiB, max_uri_length: 4KB,
  max_body_size: 20MB}, timeouts: {header: 3s, idle: 4s, stall: 5s}, min_rate: 0, request_timeout: 2m,
  uploads: {max_size: 2GiB, max_concurrent: 66}}
admin: {address: 127.0.0.1, port: 9000, token: "${ADMIN_TOKEN}", tls: {cert: a.pem, key: a.key, client_ca: ops.pem},
  tokens: [{name: ci, token: c1-t0k3n, actions: [purge], buckets: [products]}]}
cluster:
  bind: 0.0.0.0:1001
  advertise: 10.0.0.1:1001
  peer_bind: 0.0.0.0:1002
  join: [dns+rook-headless:7946, "10.0.0.2:1001"]
  gossip_key: ${GOSSIP_KEY}
  label: prod.eu
  peer_tls: {cert: c.pem, key: k.pem, ca: ca.pem}
  founder: rook-3
  expect: 3
  lease: 6s
  forget_after: 2h
  voter: false
  recover_after: 3m
  peer_timeout: 2500ms
  copies: 0.1
  weight: 2.5
  peer_encryption: none
  peer_checksums: false
  spread: zone
cache:
  memory: 1GiB
  disk: 50GB
  disks: [{path: /mnt/a, size: 1TiB}]
  finish_abandoned: 0
  memory_max_object: 3MiB
  redis: {url: "rediss://cache:7000/2", username: u, password: p, ca_file: ca.pem, secret: ` + longSecret + `,
    prefix: "p:", ttl: 1h,
    max_size: 2MiB, timeout: 1s, sentinel: {master: m, addresses: ["s:26379"], username: su, password: sp}}
  ttl: 10m
  freshness: {stale_while_revalidate: 0s, stale_if_error: 1h, negative: 1s, on_head: always, immutable: true,
    ignore_lifetimes: true}
derive: {memory: 1GiB, workers: 3, queue: 7, timeout: 1m}
events: {keep: 2h, disk: 1MiB, max_streams: 9, sqs: [
  {url: "https://sqs.example.test/1/a", region: eu-west-1, access_key: a, secret_key: b, ca_file: ca.pem, warm: true}]}
reload: {watch: false}
prices: {preset: internet, currency: EUR, get_per_1000: 0.0005, list_per_1000: 0.006, kms_per_10000: 0.03,
  egress_per_gb: 0.08, serve_per_gb: 0.01, gateway_per_gb: 0.045, cross_zone_per_gb: 0.03, node_per_hour: 0.4}
savings: {prefix_depth: 2}
auth: {challenge: bearer}
log: {level: debug, format: json, access: false, access_filter: {buckets: products, paths: [/a, /b/], except_paths: /b/c,
  statuses: [404, 5xx], slower_than: 200ms, sampling_ratio: 0.25}}
observability: {tracing: {enabled: true, endpoint: "https://traces.example.test/otlp",
  headers: [{name: Authorization, value: "Bearer ${ADMIN_TOKEN}"}], sampling_ratio: 0.5, service_name: images}}
buckets:
  - name: products
    path_prefix: /shop/products/
    plus_is_space: true
    anonymous_lists: true
    anonymous_versions: true
    uploads: {max_size: 1MB, max_concurrent: 6}
    s3:
      bucket: acme-products
      region: eu-central-1
      endpoint: https://minio.example.test:9000/
      access_key: ${AK}
      secret_key: ${SK}
      path_style: false
      requester_pays: true
      upload_trailers: false
      ca_file: /etc/minio-ca.pem
      timeout: 5s
      prefix: team-a/
      connection_pool_size: 200
      connection_pool_counts_bodies: true
      routing: weighted
      weight: 3
      retry: {max_attempts: 5, initial_backoff_ms: 50, max_backoff_ms: 2000}
      circuit_breaker: {failure_threshold: 7, success_threshold: 1, timeout_seconds: 30, half_open_max_requests: 9}
      rate_limit: {requests_per_second: 300}
      hedge: {enabled: true, quantile: 0.9, max_extra: 0.02}
      parallel: 3
      replicas:
        - {name: far, bucket: acme-far, region: us-west-2, weight: 9, zone: eu-1a, endpoint: "http://far:9000",
            access_key: FAR, secret_key: far-s3cret, priority: 7, timeout: 2, requester_pays: true, upload_trailers: false}
        - {name: near, bucket: copy, region: eu-central-1}
    auth: {enabled: false}
    cache:
      freshness: {default: 30s, ignore_origin: true, negative_403: 3s, override: {fresh: 0s, stale_if_error: 1m},
        max: {fresh: 24h, stale_while_revalidate: 2m}}
      rules: [{match: "*.m3u8", ttl: 2s}]
      client_cache_control: true
      lists: 5s
      on_write: true
      prefetch: true
      fill_chunks: false
      warm_writes: [{match: "*.orc", max_size: 1GiB, tail: 1MiB}]
      identity: products-1
      stale_without_lease: true
      tiers: [memory]
      tag_header: [x-amz-meta-tags, EDGE-TAG]
    cors:
      - {allowed_origins: ["https://*.example.com", "null"], allowed_methods: [GET, HEAD], allowed_headers: ["x-amz-*"],
          expose_headers: [ETag], max_age: 10m}
      - {allowed_origins: "*", allowed_methods: GET}
  - name: rest
    path_prefix: /
    index_document: index.html
    error_document: errors/404.html
    name_in_path: false
    s3_cors: true
    events: true
    graphql: {enabled: true, max_cost: 50, max_answer: 1MiB, sign_urls: false}
    hooks:
      request:
        - {match: "old/*", when: "host != 'a'", redirect: "'/new/' + key", status: 308}
        - {rewrite: key}
        - {if_missing: "'index.html'"}
        - {match: "private/*", deny: true, hide: true}
      response: [{match: "*.pdf", when: status < 400, set: {X-A: b}, compute: {X-Key: key}, remove: ["x-amz-meta-*"]}]
    s3: {bucket: other, anonymous: true}
    auth: {enabled: false}
    cache: {ttl: 5m, rules: [{match: "*.js", freshness: {default: 24h}}], tag_header: [],
      reserves: [{match: "m/*", size: 1GiB, idle: 2h}]}
`

func everythingEnvironment() Getenv {
	return environment("ADMIN_TOKEN", "t0ken", "AK", "AKIA", "SK", "s3cret",
		"GOSSIP_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
		"POD_NAME", "rookery-0", "AWS_ACCESS_KEY_ID", "AKIA", "AWS_SECRET_ACCESS_KEY", "s3cret")
}

func TestEveryKeyArrives(t *testing.T) {
	got := mustParse(t, everything, everythingEnvironment())
	freshness := Freshness{
		Default: 10 * time.Minute, StaleIfError: time.Hour, NotFound: time.Second,
		Forbidden: time.Second, OnHead: object.ConfirmAlways, Immutable: true, IgnoreLifetimes: true,
		Basis: object.UpperBound, HasStaleWhileRevalidate: true, HasStaleIfError: true,
	}
	own := freshness
	own.Basis, own.Default = object.Fallback, 30*time.Second
	own.IgnoreOrigin, own.Forbidden = true, 3*time.Second
	never, minute, two, day := time.Duration(0), time.Minute, 2*time.Minute, 24*time.Hour
	own.Override.Fresh, own.Override.StaleIfError = &never, &minute
	own.Max.Fresh, own.Max.StaleWhileRevalidate = &day, &two
	playlists, rest, scripts := own, freshness, freshness
	playlists.Basis, playlists.Default = object.UpperBound, 2*time.Second
	rest.Default = 5 * time.Minute
	scripts.Basis, scripts.Default = object.Fallback, day
	want := &Config{
		Node: Node{Name: "rook-1", Zone: "eu-1a", DataDir: "/data"},
		Server: Server{
			Address: "10.0.0.1", Port: 80, Probes: "/-/", Domain: "s3.example.test", AllowedHosts: []string{"cache.test"},
			BodyDrain: 2 * time.Minute, MaxConcurrentRequests: 777, MaxConnections: 888,
			MaxConnectionsPerAddress: 99, TLS: &TLS{Cert: "/c", Key: "/k", MinVersion: tls.VersionTLS13},
			SecurityLimits: SecurityLimits{MaxHeaderBytes: 32768, MaxURIBytes: 4000, MaxBodyBytes: 20_000_000},
			RequestTimeout: 2 * time.Minute,
			Timeouts:       Timeouts{Header: 3 * time.Second, Idle: 4 * time.Second, Stall: 5 * time.Second}, Uploads: Uploads{2 << 30, 66},
		},
		Admin: Admin{
			Address: "127.0.0.1", Port: 9000, Token: "t0ken", TLS: &AdminTLS{Cert: "a.pem", Key: "a.key", ClientCA: "ops.pem"},
			Tokens: []AdminToken{{Name: "ci", Token: "c1-t0k3n", Actions: []string{"purge"}, Buckets: []string{"products"}}},
		},
		Cluster: Cluster{
			Bind: "0.0.0.0:1001", Advertise: "10.0.0.1:1001", PeerBind: "0.0.0.0:1002",
			Join:      []string{"dns+rook-headless:7946", "10.0.0.2:1001"},
			GossipKey: []byte("0123456789abcdef0123456789abcdef"),
			Label:     "prod.eu",
			PeerTLS:   &PeerTLS{Cert: "c.pem", Key: "k.pem", CA: "ca.pem"},
			Founder:   "rook-3", Expect: 3,
			Lease: 6 * time.Second, ForgetAfter: 2 * time.Hour, RecoverAfter: 3 * time.Minute, PeerTimeout: 2500 * time.Millisecond,
			Weight: 2.5, Copies: 0.1, PeerEncryption: "none", Spread: "zone",
		},
		Cache: Cache{
			MemoryBytes: 1 << 30, DiskBytes: 50e9, Disks: []Disk{{"/mnt/a", 1 << 40}},
			MemoryObjectBytes: 3 << 20, Freshness: freshness, Redis: &Redis{
				URL: "rediss://cache:7000/2", Username: "u", Password: "p", CAFile: "ca.pem", Secret: longSecret, Prefix: "p:",
				TTL: time.Hour, MaxSize: 2 << 20, Timeout: time.Second,
				Sentinel: &Sentinel{Master: "m", Addresses: []string{"s:26379"}, Username: "su", Password: "sp"},
			},
		},
		Derive: Derive{MemoryBytes: 1 << 30, Workers: 3, Queue: 7, Timeout: time.Minute},
		Events: Events{Keep: 2 * time.Hour, DiskBytes: 1 << 20, MaxStreams: 9, Queues: []Queue{
			{URL: "https://sqs.example.test/1/a", Region: "eu-west-1", AccessKey: "a", SecretKey: "b", CAFile: "ca.pem", Warm: true},
		}},
		Buckets: []Bucket{
			{
				Name: "products", PathPrefix: "/shop/products", NameInPath: true, PlusIsSpace: true, Freshness: own,
				ClientCacheControl: true, Lists: 5 * time.Second, OnWrite: OnWriteEager, AnonymousLists: true, AnonymousVersions: true,
				Rules:             object.FreshnessRules{{Match: "*.m3u8", Freshness: playlists}},
				Prefetch:          true,
				WarmWrites:        []WarmWrite{{"*.orc", 1 << 30, 1 << 20}},
				Tiers:             object.Tiers{NoDisk: true, NoRedis: true},
				StaleWithoutLease: true, TagHeaders: []string{"X-Amz-Meta-Tags", "Edge-Tag"},
				Identity: "products-1", Uploads: Uploads{1_000_000, 6},
				CORS: []CORSRule{
					{
						AllowedOrigins: []string{"https://*.example.com", "null"}, AllowedMethods: []string{"GET", "HEAD"},
						AllowedHeaders: []string{"x-amz-*"}, ExposeHeaders: []string{"ETag"}, MaxAge: 10 * time.Minute,
					},
					{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}},
				},
				S3: S3{
					Location: Location{
						Choice: Choice{Weight: 3}, Bucket: "acme-products",
						Region: "eu-central-1", Endpoint: "https://minio.example.test:9000",
						AccessKey: "AKIA", SecretKey: "s3cret", CAFile: "/etc/minio-ca.pem",
						Timeout: 5 * time.Second, LongTimeout: 5 * time.Second, RequesterPays: true, UploadTrailers: new(false),
					},
					Replicas: []Replica{
						{Name: "near", Priority: 2, Location: Location{
							Bucket: "copy", Region: "eu-central-1",
							Timeout: 20 * time.Second, LongTimeout: 10 * time.Minute,
						}},
						{Name: "far", Priority: 7, Location: Location{
							Choice: Choice{Weight: 9, Zone: "eu-1a"}, Bucket: "acme-far", Region: "us-west-2",
							Endpoint: "http://far:9000", AccessKey: "FAR", SecretKey: "far-s3cret",
							PathStyle: true, Timeout: 2 * time.Second, LongTimeout: 2 * time.Second, RequesterPays: true,
							UploadTrailers: new(false),
						}},
					},
					Prefix:   "team-a/",
					Routing:  ByWeight,
					MaxConns: 200, CountsBodies: true,
					Protection: Protection{
						Retry: Retry{MaxAttempts: 5, InitialBackoff: 50 * time.Millisecond, MaxBackoff: 2 * time.Second, MaxRefusedAttempts: 5},
						Breaker: Breaker{
							FailureThreshold: 7, SuccessThreshold: 1, Timeout: 30 * time.Second, HalfOpenRequests: 9,
						},
						RequestsPerSecond: 300,
						Hedge:             Hedge{Enabled: true, Quantile: 0.9, MaxExtra: 0.02},
						Parallel:          3,
					},
				},
			},
			{
				Name: "rest", PathPrefix: "/", IndexDocument: "index.html", ErrorDocument: "errors/404.html",
				FillChunks: true,
				Reserves:   []Reserve{{"m/*", 1 << 30, 2 * time.Hour}},
				Rules:      object.FreshnessRules{{Match: "*.js", Freshness: scripts}},
				S3CORS:     true, Freshness: rest, TagHeaders: []string{},
				Events: true, GraphQL: GraphQL{Enabled: true, MaxCost: 50, MaxAnswer: 1 << 20},
				Hooks: Hooks{
					Request: []RequestHook{
						{Match: "old/*", When: "host != 'a'", Redirect: "'/new/' + key", Status: 308},
						{Rewrite: "key", Status: 302},
						{IfMissing: "'index.html'", Status: 302},
						{Match: "private/*", Deny: true, Hide: true, Status: 302},
					},
					Response: []ResponseHook{{
						Match: "*.pdf", When: "status < 400", Set: map[string]string{"X-A": "b"},
						Compute: map[string]string{"X-Key": "key"}, Remove: []string{"x-amz-meta-*"},
					}},
				},
				S3: S3{
					Location: Location{
						Bucket: "other", Region: "us-east-1", Anonymous: true,
						Timeout: 20 * time.Second, LongTimeout: 10 * time.Minute,
					},
					Routing: ByPriority, MaxConns: 50, PoolGrows: true, Protection: defaultProtection(),
				},
			},
		},
		Log: Log{Level: slog.LevelDebug, JSON: true, Filter: AccessFilter{
			Buckets: []string{"products"}, Paths: []string{"/a", "/b/"},
			Except: []string{"/b/c"}, Statuses: []Statuses{{404, 404}, {500, 599}},
			Slower: 200 * time.Millisecond, Ratio: 0.25,
		}},
		Tracing: Tracing{
			Enabled: true, Endpoint: "https://traces.example.test/otlp", Ratio: 0.5, Service: "images",
			Headers: []TracingHeader{{Name: "Authorization", Value: "Bearer t0ken"}},
		},
		Prices: Prices{
			Preset: "internet", Currency: "EUR", GetPer1000: 0.0005, ListPer1000: 0.006,
			KMSPer10000: 0.03, EgressPerGB: 0.08, FetchPerGB: 0.09,
			ServePerGB: 0.01, GatewayPerGB: 0.045, CrossZonePerGB: 0.03, NodePerHour: 0.4,
		},
		Savings: Savings{PrefixDepth: 2},
		Auth:    Challenge{BearerChallenge: true},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if got.Cluster.Alone() {
		t.Error("a node with join is alone")
	}
}

func TestWhoElectsAFounder(t *testing.T) {
	for settings, want := range map[string]bool{"expect: 2": true, "expect: 1": false, "expect: 3, founder: web": false} {
		text := "node: {name: web}\ncluster: {gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==, " + settings + "}" + oneBucket
		c, warnings, err := parse("f", []byte(text), environment(), thisHost)
		if err != nil || c.Cluster.ElectsFounder != want || want && len(warnings) > 0 {
			t.Errorf("%s: %+v, %v, %v", settings, c.Cluster, warnings, err)
		}
	}
}

// Without a founder and without cluster.expect, a cluster never gets a council.
func TestMissingFounderGivesAWarning(t *testing.T) {
	const text = "node: {name: web}\ncluster: {gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==}" + oneBucket
	c, warnings, err := parse("f", []byte(text), environment(), thisHost)
	if err != nil || c.Cluster.Founder != "" {
		t.Fatalf("%+v, %v", c, err)
	}
	if got := fmt.Sprint(warnings); !strings.HasPrefix(got, "[f:2:1: cluster.founder: no node is to start the council") {
		t.Errorf("warnings: %s", got)
	}
}

// With cluster.expect 1 a founder that has lost its disk starts a second council if no other node
// answers.
func TestAFounderThatExpectsOneNodeGivesAWarning(t *testing.T) {
	for cluster, warned := range map[string]bool{
		"join: [a:1], expect: 1": true, "join: [a:1], expect: 2": false, "join: [a:1], expect: 1, founder: n-1": false, "": false,
	} {
		text := "node: {name: n-0}\ncluster: {gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==, " + cluster + "}" + oneBucket
		_, warnings, err := parse("f", []byte(text), environment(), thisHost)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(warnings); strings.HasPrefix(got, "[f:2:") != warned || strings.Contains(got, "cluster.expect") != warned {
			t.Errorf("%s: %s", cluster, got)
		}
	}
}

func TestSingleTagHeader(t *testing.T) {
	text := smallest + "    cache: {tag_header: edge-tag}"
	if got := mustParse(t, text, environment()).Buckets[0].TagHeaders; !slices.Equal(got, []string{"Edge-Tag"}) {
		t.Errorf("%q", got)
	}
}

// An event of S3 names a bucket at S3, and concerns every bucket of Rookery that serves it.
func TestViews(t *testing.T) {
	c := mustParse(t, everything+"  - {name: again, s3: {bucket: acme-far, replicas: [{name: same, bucket: acme-far, "+
		"region: far-1}]}, auth: {enabled: false}}\n",
		everythingEnvironment())
	want := object.Views{
		{Name: "products", Bucket: "acme-products", Prefix: "team-a/"},
		{Name: "products", Bucket: "copy", Prefix: "team-a/"},
		{Name: "products", Bucket: "acme-far", Prefix: "team-a/"},
		{Name: "rest", Bucket: "other"},
		{Name: "again", Bucket: "acme-far"},
		{Name: "again", Bucket: "acme-far"},
	}
	if got := c.Views(); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestPeerAdvertise(t *testing.T) {
	for _, c := range []struct {
		name    string
		cluster Cluster
		want    string
	}{
		{"advertised", Cluster{Advertise: "10.1.1.1:1", PeerBind: "127.0.0.1:7947", Bind: "127.0.0.1:7946"}, "10.1.1.1:7947"},
		{"bound by the peers", Cluster{PeerBind: "127.0.0.2:7947", Bind: "127.0.0.1:7946"}, "127.0.0.2:7947"},
		{"bound by gossip", Cluster{PeerBind: "0.0.0.0:7947", Bind: "127.0.0.1:7946"}, "127.0.0.1:7947"},
		{"to be found out", Cluster{PeerBind: "0.0.0.0:7947", Bind: "[::]:7946"}, ""},
	} {
		if got := c.cluster.PeerAdvertise(); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFounder(t *testing.T) {
	key := ", expect: 3, gossip_key: MDEyMzQ1Njc4OWFiY2RlZg=="
	for _, c := range []struct{ name, cluster, want string }{
		{"rook-2", "join: [h:1]" + key, "rook-0"},
		{"rook-0", "join: [h:1]" + key, "rook-0"},
		{"solo", "bind: h:1", "solo"},
		{"rook-7", "bind: h:1", "rook-7"},
		{"web", "founder: web-a, join: [h:1]" + key, "web-a"},
		{"rook-2", "founder: rook-2, join: [h:1]" + key, "rook-2"},
		{"solo", "founder: solo", "solo"},
	} {
		text := fmt.Sprintf("node: {name: %s}\ncluster: {%s}", c.name, c.cluster) + oneBucket
		if got := mustParse(t, text, environment()).Cluster.Founder; got != c.want {
			t.Errorf("%s with %s: founder %q, want %q", c.name, c.cluster, got, c.want)
		}
	}
}

func TestNodeNameDefaultsToTheHost(t *testing.T) {
	c, _, err := parse("f", []byte(oneBucket), environment(), thisHost)
	if err != nil || c.Node.Name != "this-host-0" {
		t.Errorf("%+v, %v", c, err)
	}
	nameless := func() (string, error) { return "not a name", nil }
	_, _, err = parse("f", []byte("server: {port: 80}"+oneBucket), environment(), nameless)
	const want = `f:1:1: node.name: is missing, and the host's name ("not a name") cannot be a node's`
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestSecretsAreNotPrinted(t *testing.T) {
	c := mustParse(t, everything, everythingEnvironment())
	asJSON, err := json.Marshal(c.Buckets)
	if err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	slog.New(slog.NewTextHandler(&logged, nil)).Info("start", "token", c.Admin.Token)
	printed := fmt.Sprintf("%v %+v %#v %q %x", c.Buckets, c.Admin, c.Buckets, c.Admin.Token, c.Admin.Token)
	for _, text := range []string{string(asJSON), logged.String(), printed, string(c.Effective())} {
		for _, secret := range []string{"t0ken", "s3cret", "AKIA", "743074", "MDEyMzQ1", "0123456789abcdef"} {
			if strings.Contains(text, secret) {
				t.Errorf("%s is in %s", secret, text)
			}
		}
		if !strings.Contains(text, mask) {
			t.Errorf("no mask in %s", text)
		}
	}
}

func TestLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.yaml")
	if _, _, err := Load(path, environment()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte(smallest), 0o600); err != nil {
		t.Fatal(err)
	}
	if c, _, err := Load(path, environment()); err != nil || c.Buckets[0].S3.Bucket != "origin-b" {
		t.Errorf("%+v, %v", c, err)
	}
	if err := os.WriteFile(path, []byte("nod: 1"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, err := Load(path, environment())
	var first *Error
	if !errors.As(err, &first) || first.File != path || first.Line != 1 {
		t.Errorf("%v", err)
	}
	if err := os.WriteFile(path, make([]byte, MaxFileBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Load(path, environment()); err == nil || !strings.Contains(err.Error(), "larger than 1048576 bytes") {
		t.Errorf("a huge file: %v", err)
	}
}

func TestExamplesLoad(t *testing.T) {
	paths, err := filepath.Glob("../../deploy/three-nodes/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	nodes := map[string]bool{}
	for _, path := range append(paths, "../../deploy/single.yaml", "../../deploy/kubernetes/base/rookery.yaml") {
		c, warnings, err := Parse(path, []byte(readText(t, path)), everythingEnvironment())
		if err != nil || len(warnings) > 0 {
			t.Errorf("%s: %v %v", path, warnings, err)
			continue
		}
		if len(c.Cluster.Join) != 2 {
			continue
		}
		nodes[c.Node.Name] = true
		if c.Cluster.Founder != "rook-0" {
			t.Errorf("%s: %+v", path, c.Cluster)
		}
	}
	if len(nodes) != 3 {
		t.Errorf("the cluster's nodes are %v", nodes)
	}
}

func TestEveryBucket(t *testing.T) {
	c := mustParse(t,
		`buckets: [{name: "*", s3: {endpoint: "http://h:1", prefix: x/}, auth: {enabled: false}}, {name: products, `+
			`s3: {bucket: acme}, auth: {enabled: false}}]`+ttlLine, environment())
	every, products := &c.Buckets[0], &c.Buckets[1]
	if every.S3.Bucket != object.Every || every.PathPrefix != "" || c.Bucket("news") != every ||
		c.Bucket("products") != products || c.Bucket(object.Every) != every {
		t.Errorf("%+v", c.Buckets)
	}
	if view, ok := c.Views().Of("news"); !ok || view != (object.View{Name: "news", Bucket: "news", Prefix: "x/"}) {
		t.Errorf("%+v", view)
	}
}
