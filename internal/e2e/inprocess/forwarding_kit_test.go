package inprocess

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// The access rules of a forwarding's bucket.
const (
	keysOfS3   = "auth: {enabled: true, s3: {enabled: true, hosts: " + realS3Name + ", addressing: path}}"
	keysOfNode = "auth: {enabled: true, sigv4: {keys: [{access_key: " + aliceKey + ", secret_key: " + aliceSecret +
		", actions: [read, write, list]}]}}"
)

// forwarding is a node before a store whose handler answers the requests for the object /b/k.
type forwarding struct {
	*testCluster
	scheme string
	toNode *http.Client

	mu       sync.Mutex
	received []*http.Request
}

type forwardingOptions struct {
	keys                     string // of the bucket, as YAML
	nodeTLS, storeTLS, http2 bool
}

func newForwarding(t *testing.T, o forwardingOptions, object http.HandlerFunc) *forwarding {
	t.Helper()
	f, files := &forwarding{scheme: "http"}, certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	store := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/b/k" {
			f.mu.Lock()
			f.received = append(f.received, r)
			f.mu.Unlock()
			object(w, r)
		}
	}))
	t.Cleanup(store.Close)
	caFile := ""
	if o.storeTLS {
		files.StartTLS(t, store)
		caFile = ", ca_file: " + files.Cert
	} else {
		store.Start()
	}
	f.testCluster = newStoppedCluster(t, 1, func(cfg *config.Config, options *run.Options) {
		fastGossip(cfg, options)
		text, _, _ := strings.Cut(f.configText(0), "buckets:")
		text += fmt.Sprintf("buckets:\n  - {name: b, writes: true, %s, s3: {bucket: b, region: eu-1, endpoint: %q%s, "+
			"access_key: AKNODE, secret_key: SECRET}}\n", o.keys, store.URL, caFile)
		parsed := inproc.Config(t, text)
		if *cfg = *parsed; o.nodeTLS {
			cfg.Server.TLS, f.scheme = &config.TLS{Cert: files.Cert, Key: files.Key, MinVersion: tls.VersionTLS12}, "https"
		}
	})
	f.startAll()
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: files.Pool(t)}, ForceAttemptHTTP2: o.http2}
	t.Cleanup(transport.CloseIdleConnections)
	f.toNode = &http.Client{Transport: transport}
	return f
}

// takeRequests returns the store's requests for the object since the last call.
func (f *forwarding) takeRequests() []*http.Request {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer func() { f.received = nil }()
	return f.received
}

// open sends a request for the object. Alice signs it, unless the query has a signature. header has names and values.
func (f *forwarding) open(method, query, body string, header ...string) *http.Response {
	f.T.Helper()
	address := fmt.Sprintf("%s://%s/b/k?%s", f.scheme, f.Nodes[0].PublicAddr(), query)
	options := []web.Option{web.Body(body), web.Host(realS3Name), web.Header(header...)}
	if !strings.Contains(query, "Signature=") {
		options = append(options, sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret, KeepHeaders: true}.Sign)
	}
	res, err := web.Open(f.T.Context(), f.toNode.Do, method, address, options...)
	testkit.Must(f.T, err)
	return res
}

// expect is open with a check of the status, and of the body unless want is "".
func (f *forwarding) expect(status int, want, method, query string, header ...string) {
	f.T.Helper()
	res := f.open(method, query, "", header...)
	defer res.Body.Close()
	got, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status || want != "" && string(got) != want {
		f.T.Errorf("%s ?%s %q: got %d %.300q, %v; want %d %.100q", method, query, header, res.StatusCode, got, err, status, want)
	}
}

// linkV2 returns the query of Alice's link to the object, which lasts for a month.
func linkV2(method string) string {
	ends := time.Now().Add(30 * 24 * time.Hour).Unix()
	mac := hmac.New(sha1.New, []byte(aliceSecret))
	fmt.Fprintf(mac, "%s\n\n\n%d\n/b/k", method, ends)
	signature := url.QueryEscape(base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return fmt.Sprintf("AWSAccessKeyId=%s&Expires=%d&Signature=%s", aliceKey, ends, signature)
}

// serveText answers as S3 does for an object with that content.
func serveText(w http.ResponseWriter, r *http.Request, text string) {
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha1.Sum([]byte(text))))
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(text))
	}
}

func refuseWith(w http.ResponseWriter, status int, code, details string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>Refused.</Message>%s</Error>", code, details)
}
