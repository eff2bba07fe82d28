package clients

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
)

const (
	region = "eu-central-1"
	bucket = "fixtures"
	// openBucket exists only on the nodes, and shows the same objects without authentication.
	openBucket = "fixtures-open"
	// written is a bucket that clients may change.
	written = "written"
	// part shows the objects of written whose keys begin with partPrefix.
	part       = "part"
	partPrefix = "team a+b/"
	domain     = "s3.localhost"
	// secured is the index of the node that serves TLS, with HTTP/2 for clients that support it.
	secured = 2
)

// keys sign requests.
type keys struct{ access, secret string }

// Clients use the nodes' keys for requests to nodes, never the keys of S3.
var (
	keysOfS3    = keys{"ROOKERYTESTKEY", "rookery-test-secret"}
	keysOfNodes = keys{"CLIENTKEY", "client-test-secret-of-the-nodes"}
	// keysOfWriters allow everything, and keysOfNodes only reads.
	keysOfWriters = keys{"WRITERKEY", "writer-test-secret-of-the-nodes"}
)

// target is a server that clients use: S3 itself, or a node.
type target struct {
	name    string
	address string // host:port
	keys    keys
	open    bool            // use the open bucket, and sign nothing
	tls     *certtest.Files // nil for plain HTTP
}

func (p target) url() string {
	if p.tls != nil {
		return "https://" + p.address
	}
	return "http://" + p.address
}

// world is a real S3 with objects in it, and three nodes in front of it.
type world struct {
	direct target
	nodes  []target
	tools  string // where versitygw and mc are
}

// newWorld starts S3 and the nodes, which stop when the test ends. ROOKERY_CLIENTS names the program to test, and
// ROOKERY_CLIENTS_TOOLS the directory of versitygw and mc. more are additional buckets in YAML. In each, the first
// %s stands for S3's endpoint and credentials, and the second for the rules of the bucket written.
func newWorld(t *testing.T, more ...string) *world {
	t.Helper()
	program, tools := testkit.Env(t, "ROOKERY_CLIENTS", "test-clients"), testkit.Env(t, "ROOKERY_CLIENTS_TOOLS", "test-clients")
	store := cmp.Or(os.Getenv("ROOKERY_CLIENTS_STORE"), "versitygw")
	server, ok := map[string]string{"versitygw": stores.Versitygw, "ceph": stores.Ceph}[store]
	if !ok {
		t.Fatalf("got the store %q, want versitygw or ceph", store)
	}
	address := stores.Start(t, stores.Options{
		Program: server, Tools: tools, AccessKey: keysOfS3.access, SecretKey: keysOfS3.secret, Region: region, Domain: domain,
	})
	w := &world{tools: tools, direct: target{name: store, keys: keysOfS3, address: address}}
	fill(t, w.direct)
	stores.CreateBucket(t, sdk(t, w.direct, nil), written)
	trailers := ""
	if atCeph {
		trailers = ", upload_trailers: false"
	}
	cert := certtest.Write(t, t.TempDir(), 1, time.Now().Add(99*24*time.Hour))
	started := nodes.Run(t, nodes.Options{
		Program: program, Nodes: 3, NoTTL: true,
		Server: func(node int) string {
			text := ", domain: " + domain
			if node == secured {
				text += fmt.Sprintf(", tls: {cert: %q, key: %q}", cert.Cert, cert.Key)
			}
			return text
		},
		Buckets: fmt.Sprintf(`
  - name: %[1]s
    s3: &s3 {bucket: %[1]s, region: %[2]s, endpoint: %[3]q, access_key: %[4]s, secret_key: %[5]s}
    auth: {enabled: true, sigv4: {keys: [{access_key: %[6]s, secret_key: %[7]s}]}}
  - {name: %[8]s, anonymous_lists: true, anonymous_versions: true, auth: {enabled: false}, s3: *s3,
     cache: &hour {freshness: {default: 1h}}}
  - name: %[9]s
    writes: true
    cache: *hour
    s3: {bucket: %[9]s, region: %[2]s, endpoint: %[3]q, access_key: %[4]s, secret_key: %[5]s%[14]s}
    auth: {enabled: true, sigv4: {keys: [{access_key: %[6]s, secret_key: %[7]s},
      {access_key: %[10]s, secret_key: %[11]s, actions: [read, list, write, delete]}]}}
  - name: %[12]s
    writes: true
    passthrough: list
    s3: {bucket: %[9]s, prefix: %[13]q, region: %[2]s, endpoint: %[3]q, access_key: %[4]s, secret_key: %[5]s%[14]s}
    auth: {enabled: true, sigv4: {keys: [{access_key: %[10]s, secret_key: %[11]s, actions: [read, list, write, delete]}]}}
`, bucket, region, w.direct.url(), keysOfS3.access, keysOfS3.secret, keysOfNodes.access, keysOfNodes.secret,
			openBucket, written, keysOfWriters.access, keysOfWriters.secret, part, partPrefix, trailers) + w.moreBuckets(more),
	})
	for i, n := range started {
		p := target{name: n.Name, address: n.Client, keys: keysOfNodes}
		if i == secured {
			p.tls = &cert
		}
		w.nodes = append(w.nodes, p)
	}
	return w
}

func (w *world) moreBuckets(more []string) (text string) {
	for _, bucket := range more {
		text += fmt.Sprintf(bucket, fmt.Sprintf("region: %s, endpoint: %q, access_key: %s, secret_key: %s",
			region, w.direct.url(), keysOfS3.access, keysOfS3.secret),
			fmt.Sprintf("{enabled: true, sigv4: {keys: [{access_key: %s, secret_key: %s, actions: [read, list, write, delete]}]}}",
				keysOfWriters.access, keysOfWriters.secret))
	}
	return text
}

// sdk returns the Go SDK's client for a target.
func sdk(t *testing.T, p target, change func(*s3.Options)) *s3.Client {
	transport := &http.Transport{DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	if p.tls != nil {
		transport.ForceAttemptHTTP2, transport.TLSClientConfig = true, &tls.Config{RootCAs: p.tls.Pool(t)}
	}
	o := s3.Options{
		BaseEndpoint: aws.String(p.url()), UsePathStyle: true, Region: region,
		HTTPClient:  &http.Client{Transport: spoken{t, transport, p.tls != nil}},
		Credentials: credentials.NewStaticCredentialsProvider(p.keys.access, p.keys.secret, ""),
	}
	if change != nil {
		change(&o)
	}
	return s3.New(o)
}

// spoken checks that HTTP/2 is used wherever it is available.
type spoken struct {
	t     *testing.T
	via   http.RoundTripper
	http2 bool
}

func (s spoken) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := s.via.RoundTrip(r)
	if err == nil && s.http2 && response.ProtoMajor != 2 {
		s.t.Errorf("%s %s is answered by %s", r.Method, r.URL, response.Proto)
	}
	return response, err
}
