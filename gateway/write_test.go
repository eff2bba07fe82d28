package gateway_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
)

// fakeWriter records the writes that would go to S3.
type fakeWriter struct {
	mu       sync.Mutex
	received []string
	header   []object.Field
	answer   object.Written
	err      error
}

func (w *fakeWriter) Write(_ context.Context, write *object.Write) (*object.Written, error) {
	body := ""
	if write.Body != nil {
		text, err := io.ReadAll(write.Body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", object.ErrUpload, err)
		}
		body = string(text)
	}
	if write.Deletes != nil {
		for _, o := range write.Deletes.Objects {
			body += o.Key + ","
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.received = append(w.received, fmt.Sprintf("%s %s?%s %q changes %q", write.Method, write.Key.Name, write.Query, body, write.Changes))
	w.header = write.Header
	answer := w.answer
	return &answer, w.err
}

const (
	writerKey, writerSecret = "AKWRITER", "a secret of the writer"
	readerKey, readerSecret = "AKREADER", "a secret of the reader"
)

// newWritable returns a front with a bucket that accepts writes, and more buckets.
func newWritable(t *testing.T, more ...func(gateway.Route) gateway.Route) (*front, *fakeWriter) {
	t.Helper()
	return newWritableWith(t, func(o *gateway.Options) {
		written := o.Policy.Routes[len(o.Policy.Routes)-1]
		for _, another := range more {
			o.Policy.Routes = append(o.Policy.Routes, another(written))
		}
	})
}

// newWritableWith is newWritable with other options.
func newWritableWith(t *testing.T, change func(*gateway.Options)) (*front, *fakeWriter) {
	t.Helper()
	keys, err := sigv4.New([]sigv4.Key{
		{AccessKey: writerKey, Secret: writerSecret, Actions: []auth.Action{auth.Read, auth.Write, auth.Delete}},
		{AccessKey: readerKey, Secret: readerSecret},
	}, func() time.Time { return clock })
	if err != nil {
		t.Fatal(err)
	}
	w := &fakeWriter{answer: object.Written{Status: http.StatusOK, Header: []object.Field{
		{Name: "Etag", Value: `"new"`}, {Name: "X-Amz-Id-2", Value: "S3's own"}, {Name: "Last-Modified", Value: "today"},
	}}}
	return newFront(t, func(o *gateway.Options) {
		o.Writer = w
		written := gateway.Route{Bucket: "written", Writes: true, Guard: auth.NewGuard(false, []auth.Scheme{keys}, nil)}
		o.Policy.Routes = append(o.Policy.Routes, written)
		change(o)
	}), w
}

// sendSigned sends a request with a signature. hash is its X-Amz-Content-Sha256.
func sendSigned(t *testing.T, f *front, method, target, access, secret, body string, header http.Header) reply {
	t.Helper()
	return answerTo(t, f.client, signedFor(t, f, method, target, access, secret, body, header))
}

func signedFor(t *testing.T, f *front, method, target, access, secret, body string, header http.Header) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, f.server.URL+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for name, values := range header {
		r.Header[name] = values
	}
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(t.Context(), aws.Credentials{AccessKeyID: access, SecretAccessKey: secret},
		r, "UNSIGNED-PAYLOAD", "s3", "eu-1", clock); err != nil {
		t.Fatal(err)
	}
	return r
}

const twoObjects = `<Delete><Object><Key>a</Key></Object><Object><Key>b/c &amp; d</Key></Object></Delete>`

func TestWritesReachS3(t *testing.T) {
	for _, c := range []struct{ method, target, body, want string }{
		{"PUT", "/written/k", "text", `PUT k? "text" changes ["k"]`},
		{"PUT", "/written/a%20b%2Bc", "", `PUT a b+c? "" changes ["a b+c"]`},
		{"PUT", "/written/k?partNumber=2&uploadId=u", "part", `PUT k?partNumber=2&uploadId=u "part" changes []`},
		{"POST", "/written/k?uploads=", "", `POST k?uploads= "" changes []`},
		{"POST", "/written/k?uploadId=u", "<x/>", `POST k?uploadId=u "<x/>" changes ["k"]`},
		{"GET", "/written/k?uploadId=u", "", `GET k?uploadId=u "" changes []`},
		{"GET", "/written?uploads=", "", `GET ?uploads= "" changes []`},
		{"DELETE", "/written/k", "", `DELETE k? "" changes ["k"]`},
		{"DELETE", "/written/k?versionId=v", "", `DELETE k?versionId=v "" changes ["k"]`},
		{"DELETE", "/written/k?uploadId=u", "", `DELETE k?uploadId=u "" changes []`},
		{"DELETE", "/written/k?versionId=", "", `DELETE k?versionId= "" changes ["k"]`},
		{"DELETE", "/written/k?uploadId=%3B&v=3", "", `DELETE k?uploadId=%3B "" changes []`},
		{"PUT", "/written/k?tagging=", "<x/>", `PUT k?tagging= "<x/>" changes ["k"]`},
		{"POST", "/written?delete=", "<Delete/>", `POST ?delete= "" changes []`},
		{"POST", "/written?delete=", twoObjects, `POST ?delete= "a,b/c & d," changes ["a" "b/c & d"]`},
	} {
		f, w := newWritable(t)
		got := sendSigned(t, f, c.method, c.target, writerKey, writerSecret, c.body, nil)
		if got.status != 200 || !slices.Equal(w.received, []string{c.want}) {
			t.Errorf("%s %s: %d %s; S3 was asked for %q, want %q", c.method, c.target, got.status, got.body, w.received, c.want)
		}
		if got.header.Get("Etag") != `"new"` || got.header.Get("X-Amz-Id-2") != "" || got.header.Get("Last-Modified") != "today" {
			t.Errorf("%s %s: %v", c.method, c.target, got.header)
		}
	}
}

// TestRefusedWrites expects that S3 is not asked.
func TestRefusedWrites(t *testing.T) {
	for _, c := range []struct {
		name, method, target, body, access, secret string
		status                                     int
		code                                       string
	}{
		{"a key that reads", "PUT", "/written/k", "text", readerKey, readerSecret, 403, "AccessDenied"},
		{"a key that reads, deleting", "DELETE", "/written/k", "", readerKey, readerSecret, 403, "AccessDenied"},
		{"a key that reads, asking for uploads", "GET", "/written?uploads=", "", readerKey, readerSecret, 403, "AccessDenied"},
		{"a wrong secret", "PUT", "/written/k", "text", writerKey, readerSecret, 403, "SignatureDoesNotMatch"},
		{"a bucket without writes", "PUT", "/public/k", "text", writerKey, writerSecret, 405, "MethodNotAllowed"},
		{"no bucket", "PUT", "/", "", writerKey, writerSecret, 405, "MethodNotAllowed"},
		{"the bucket itself", "PUT", "/written", "", writerKey, writerSecret, 409, "BucketAlreadyOwnedByYou"},
		{"a bucket's policy", "PUT", "/written?policy=", "{}", writerKey, writerSecret, 501, "NotImplemented"},
		{
			"a list of uploads with two prefixes", "GET", "/written?uploads=&prefix=a&prefix=",
			"", writerKey, writerSecret, 400, "InvalidArgument",
		},
		{"a part without a number", "PUT", "/written/k?partNumber=0&uploadId=u", "part", writerKey, writerSecret, 400, "InvalidArgument"},
		{"a call of another store", "PUT", "/written/k?append=&position=4", "text", writerKey, writerSecret, 501, "NotImplemented"},
		{"an unknown call", "POST", "/written/k?select=", "", writerKey, writerSecret, 501, "NotImplemented"},
		{"a broken list", "POST", "/written?delete=", "<Delete>", writerKey, writerSecret, 400, "MalformedXML"},
		{"two resources", "PUT", "/written/k?versionId=&acl=&tagging=", "", writerKey, writerSecret, 400, "InvalidRequest"},
		{
			"too many objects", "POST", "/written?delete=",
			"<Delete>" + strings.Repeat("<Object><Key>k</Key></Object>", 1001) + "</Delete>",
			writerKey, writerSecret, 400, "MalformedXML",
		},
	} {
		f, w := newWritable(t)
		got := sendSigned(t, f, c.method, c.target, c.access, c.secret, c.body, nil)
		if got.status != c.status || !bytes.Contains(got.body, []byte("<Code>"+c.code+"</Code>")) || len(w.received) > 0 {
			t.Errorf("%s: %d %s, want %d %s; S3 was asked for %q", c.name, got.status, got.body, c.status, c.code, w.received)
		}
	}
}

// TestPassthrough sends calls that the node does not know.
func TestPassthrough(t *testing.T) {
	type operation struct{ method, target, access, secret string }
	versions := operation{"GET", "/passed?versions=&prefix=a", readerKey, readerSecret}
	uploads := operation{"GET", "/passed?uploads=", readerKey, readerSecret}
	policy := operation{"GET", "/passed?policy=", readerKey, readerSecret}
	acl := operation{"GET", "/passed/k?acl=", readerKey, readerSecret}
	write := operation{"PUT", "/passed?lifecycle=", writerKey, writerSecret}
	remove := operation{"DELETE", "/passed", writerKey, writerSecret}
	all := []operation{versions, uploads, policy, acl, write, remove}
	for _, c := range []struct {
		name  string
		route gateway.Route
		want  []operation
	}{
		{"none", gateway.Route{}, nil},
		{"lists", gateway.Route{Passthrough: gateway.PassLists}, []operation{versions, uploads}},
		{"all", gateway.Route{Passthrough: gateway.PassAll}, []operation{versions, uploads, policy, acl}},
		{"all, with writes", gateway.Route{Passthrough: gateway.PassAll, Writes: true}, []operation{versions, uploads, policy, acl, write}},
	} {
		f, w := newWritable(t, func(written gateway.Route) gateway.Route {
			c.route.Bucket, c.route.Guard = "passed", written.Guard
			return c.route
		})
		for _, one := range all {
			w.received = nil
			got := sendSigned(t, f, one.method, one.target, one.access, one.secret, "", nil)
			if passed := len(w.received) == 1 && got.status == 200; passed != slices.Contains(c.want, one) {
				t.Errorf("%s: %s %s: %d %s, S3 was asked for %q", c.name, one.method, one.target, got.status, got.body, w.received)
			}
		}
	}
}

// TestHeadersOfAWrite checks which fields S3 gets.
func TestHeadersOfAWrite(t *testing.T) {
	f, w := newWritable(t)
	got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", http.Header{
		"Content-Type": {"text/plain"}, "Content-Encoding": {"aws-chunked, gzip"}, "If-None-Match": {"*"},
		"X-Amz-Meta-A": {"b"}, "X-Amz-Meta-Empty": {""}, "Content-Md5": {""}, "X-Amz-Storage-Class": {"STANDARD_IA"},
		"Cookie": {"secret"}, "X-Forwarded-For": {"10.0.0.1"}, "Origin": {"https://a.test"}, "X-Amz-Request-Payer": {"requester"},
	})
	want := []object.Field{
		{Name: "Content-Encoding", Value: "gzip"},
		{Name: "Content-Md5", Value: ""},
		{Name: "Content-Type", Value: "text/plain"},
		{Name: "If-None-Match", Value: "*"},
		{Name: "X-Amz-Meta-A", Value: "b"},
		{Name: "X-Amz-Meta-Empty", Value: ""},
		{Name: "X-Amz-Storage-Class", Value: "STANDARD_IA"},
	}
	if got.status != 200 || !slices.Equal(w.header, want) {
		t.Errorf("%d: S3 gets %v, want %v", got.status, w.header, want)
	}
}

// An object with a customer's key could not be read through the cache.
func TestWritesWithACustomersKeyAreRefused(t *testing.T) {
	f, w := newWritable(t)
	got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text",
		http.Header{"X-Amz-Server-Side-Encryption-Customer-Algorithm": {"AES256"}})
	if got.status != 501 || len(w.received) > 0 {
		t.Errorf("%d %s; S3 was asked for %q", got.status, got.body, w.received)
	}
}

func TestAnswersOfWrites(t *testing.T) {
	f, w := newWritable(t)
	w.answer.Document = []byte("<R><Location>http://s3.test/acme/k</Location><Bucket>acme</Bucket><Key>k</Key></R>")
	w.answer.Pending = true
	got := sendSigned(t, f, "POST", "/written/k?uploadId=u", writerKey, writerSecret, "<x/>", nil)
	want := "<R><Location>" + f.server.URL + "/written/k</Location><Bucket>written</Bucket><Key>k</Key></R>"
	if string(got.body) != want || got.header.Get("X-Rookery-Purge") != "pending" {
		t.Errorf("%s %v, want %s", got.body, got.header, want)
	}
	w.err = &object.OriginError{Status: 412, Code: "PreconditionFailed", Message: "no"}
	if got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", nil); got.status != 412 {
		t.Errorf("%d %s", got.status, got.body)
	}
	for _, c := range []struct {
		refused object.OriginError
		want    string // in the answer
	}{
		{
			object.OriginError{Status: 403, Code: "AccessDenied", Message: "Access Denied because object protected by object lock."},
			"protected by object lock",
		},
		{
			object.OriginError{Status: 403, Code: "AccessDenied", Message: "User: arn:aws:sts::1:role is not authorized"},
			"<Message>Access Denied</Message>",
		},
		{
			object.OriginError{Status: 501, Code: "NotImplemented", Message: "A header is unknown", Details: "<Header>If-X</Header>"},
			"<Header>If-X</Header></Error>",
		},
		{object.OriginError{Status: 500, Code: "InternalError", Message: "at 10.0.0.1"}, "<Message>The origin failed.</Message>"},
	} {
		w.err = &c.refused
		if got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", nil); !strings.Contains(string(got.body), c.want) {
			t.Errorf("%+v: %d %s, want %s", c.refused, got.status, got.body, c.want)
		}
	}
	w.err, w.answer = nil, object.Written{Status: 304}
	if got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", nil); got.status != 304 || len(got.body) > 0 {
		t.Errorf("%d %s", got.status, got.body)
	}
	w.err = object.ErrUnreachable
	if got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", nil); got.status != 503 ||
		got.header.Get("Retry-After") == "" {
		t.Errorf("%d %s", got.status, got.body)
	}
}

// TestConnectionAfterAWrite sends a read after a write on the same connection.
func TestConnectionAfterAWrite(t *testing.T) {
	f, _ := newWritable(t)
	f.node.hold(key("o"), "v", 7)
	for range 3 {
		if got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, strings.Repeat("x", 100_000), nil); got.status != 200 ||
			got.header.Get("Connection") == "close" {
			t.Fatalf("%d %v", got.status, got.header)
		}
		if got := f.do("GET", "/public/o"); got.status != 200 {
			t.Fatalf("%d", got.status)
		}
	}
}

// TestETagIsSpelledAsInS3 helps scripts that search for "ETag:".
func TestETagIsSpelledAsInS3(t *testing.T) {
	f, _ := newWritable(t)
	conn, err := net.Dial("tcp", f.server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	r := signedFor(t, f, "PUT", "/written/k", writerKey, writerSecret, "text", nil)
	r.Close = true
	if err := r.Write(conn); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(conn); err != nil || !strings.Contains(string(got), "\r\nETag: \"new\"\r\n") {
		t.Errorf("%v: %s", err, got)
	}
}

// TestInvalidCopySources expects S3's error, and that S3 is not asked.
func TestInvalidCopySources(t *testing.T) {
	for source, want := range map[string]string{
		"written/%zz": "Invalid copy source encoding</Message>" +
			"<ArgumentName>x-amz-copy-source</ArgumentName><ArgumentValue>written/%zz<",
		"written":                 "Invalid copy source object key",
		"my_bucket$/k":            "Invalid copy source bucket name",
		"none/k":                  "<Code>NoSuchBucket</Code>",
		"written/k?versionId=a b": "Invalid version id",
	} {
		f, w := newWritable(t)
		got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "", http.Header{"X-Amz-Copy-Source": {source}})
		if !strings.Contains(string(got.body), want) || len(w.received) > 0 {
			t.Errorf("%q: %d %s, want %s", source, got.status, got.body, want)
		}
	}
}
