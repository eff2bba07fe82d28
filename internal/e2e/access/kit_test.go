package access

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

const (
	rootKey = "AKROOT"                               // the store's root key; at the nodes, the key of a client with all rights
	secret  = "a-secret-of-thirty-two-bytes-or-more" // the secret of all keys and tokens
	s3Name  = "s3.test"                              // the host name that clients sign for with auth.s3
)

// startStore starts a store with some buckets, and returns its address.
func startStore(t *testing.T, program string, buckets ...string) string {
	t.Helper()
	testkit.Env(t, "ROOKERY_ACCESS", "test-real")
	address := stores.Start(t, stores.Options{Program: program, AccessKey: rootKey, SecretKey: secret})
	patiently.Until(t, program+" answers", func() bool { return asRoot("GET", "/").send(address).Status == http.StatusOK })
	for _, b := range buckets {
		asRoot("PUT", "/"+b).must(t, address)
	}
	return address
}

// startNodes starts a cluster in which every node has a lease.
func startNodes(t *testing.T, o nodes.Options) []*nodes.Process {
	t.Helper()
	o.MemoryMiB, o.DiskMiB = 64, 512
	all := nodes.Run(t, o)
	nodes.AwaitLeases(t, all...)
	return all
}

// s3Section returns the configuration of a bucket's S3.
func s3Section(address, bucket string) string {
	return fmt.Sprintf("s3: {bucket: %s, region: us-east-1, endpoint: %q, access_key: %s, secret_key: %s}",
		bucket, "http://"+address, rootKey, secret)
}

// patiently waits for other processes.
var patiently = testkit.Wait{Patience: 2 * time.Minute, Every: 50 * time.Millisecond}

// request is sent exactly as written, even if its target is malformed.
type request struct {
	method, path, query, body string
	header                    http.Header
	host                      string // "" means the server's address
	key                       string // signs the request; "" for no signature
	presigned, chunked        bool
	session                   *sigtest.Signer // signs the request in place of key; may be nil
}

func asRoot(method, target string) *request {
	path, query, _ := strings.Cut(target, "?")
	return &request{method: method, path: path, query: query, key: rootKey, header: http.Header{}}
}

func asOperator(method, path, body string) *request {
	return &request{method: method, path: path, body: body, header: http.Header{"Authorization": {"Bearer " + nodes.AdminToken}}}
}

func (r *request) with(body string) *request {
	r.body = body
	return r
}

func (r *request) String() string {
	return fmt.Sprintf("%s %s?%s %v %.200q (key %q, presigned %t, chunked %t)",
		r.method, r.path, r.query, r.header, r.body, r.key, r.presigned, r.chunked)
}

func (r *request) must(t *testing.T, address string) web.Response {
	t.Helper()
	got := r.send(address)
	if got.Status/100 != 2 {
		t.Fatalf("%s: %d %s", r, got.Status, got.Text())
	}
	return got
}

var transport = &http.Transport{MaxIdleConnsPerHost: 8, ExpectContinueTimeout: time.Minute, DisableCompression: true}

// send returns the status 0 if the request fails.
func (r *request) send(address string) web.Response {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	return web.Try(ctx, transport.RoundTrip, r.method, "http://"+address, web.Body(r.body), func(q *http.Request) {
		q.URL.Path, q.URL.RawQuery, q.Header, q.Host = r.path, r.query, r.header.Clone(), r.host
		if r.chunked && r.body != "" {
			q.ContentLength = -1
		}
		if r.key != "" || r.session != nil {
			r.sign(q)
		}
	})
}

// sign signs the query as S3 would parse it, but leaves its text unchanged.
func (r *request) sign(q *http.Request) {
	signer := sigtest.Signer{AccessKey: r.key, Secret: secret, KeepHeaders: true}
	if s := r.session; s != nil {
		signer.AccessKey, signer.Secret, signer.Token = s.AccessKey, s.Secret, s.Token
	}
	q.URL.RawQuery = strings.ReplaceAll(r.query, ";", "%3B")
	if !r.presigned {
		signer.Sign(q)
		q.URL.RawQuery = r.query
		return
	}
	signed := q.Clone(q.Context())
	signer.Presign(signed, 10*time.Minute)
	values := signed.URL.Query()
	q.URL.RawQuery = r.query
	for _, name := range []string{"Algorithm", "Credential", "Date", "Expires", "SignedHeaders", "Signature"} {
		q.URL.RawQuery += "&X-Amz-" + name + "=" + url.QueryEscape(values.Get("X-Amz-"+name))
	}
	if signer.Token != "" {
		q.URL.RawQuery += "&X-Amz-Security-Token=" + url.QueryEscape(signer.Token)
	}
}

// elements returns the text of each XML element with this name.
func elements(document, name string) (texts []string) {
	for _, rest := range strings.Split(document, "<"+name+">")[1:] {
		text, _, _ := strings.Cut(rest, "</"+name+">")
		texts = append(texts, text)
	}
	return texts
}
