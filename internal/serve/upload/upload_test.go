package upload_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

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
		{"POST", "/written?delete=", gatewaytest.TwoObjects, `POST ?delete= "a,b/c & d," changes ["a" "b/c & d"]`},
	} {
		f, w := gatewaytest.StartWritable(t)
		got := f.SendSigned(writer, c.method, c.target, c.body, nil)
		if got.Status != 200 || !slices.Equal(w.Received, []string{c.want}) {
			t.Errorf("%s %s: %d %s; S3 was asked for %q, want %q", c.method, c.target, got.Status, got.Body, w.Received, c.want)
		}
		if got.Header.Get("Etag") != `"new"` || got.Header.Get("X-Amz-Id-2") != "" || got.Header.Get("Last-Modified") != "today" {
			t.Errorf("%s %s: %v", c.method, c.target, got.Header)
		}
	}
}

// TestRefusedWrites expects that S3 is not asked.
func TestRefusedWrites(t *testing.T) {
	for _, c := range []struct {
		name, method, target, body string
		by                         sigtest.Signer
		status                     int
		code                       string
	}{
		{"a key that reads", "PUT", "/written/k", "text", reader, 403, "AccessDenied"},
		{"a key that reads, deleting", "DELETE", "/written/k", "", reader, 403, "AccessDenied"},
		{"a key that reads, asking for uploads", "GET", "/written?uploads=", "", reader, 403, "AccessDenied"},
		{"a wrong secret", "PUT", "/written/k", "text", gatewaytest.Signer(writer.AccessKey, reader.Secret), 403, "SignatureDoesNotMatch"},
		{"a bucket without writes", "PUT", "/public/k", "text", writer, 405, "MethodNotAllowed"},
		{"no bucket", "PUT", "/", "", writer, 405, "MethodNotAllowed"},
		{"the bucket itself", "PUT", "/written", "", writer, 409, "BucketAlreadyOwnedByYou"},
		{"a bucket's policy", "PUT", "/written?policy=", "{}", writer, 501, "NotImplemented"},
		{
			"a list of uploads with two prefixes", "GET", "/written?uploads=&prefix=a&prefix=",
			"", writer, 400, "InvalidArgument",
		},
		{"a part without a number", "PUT", "/written/k?partNumber=0&uploadId=u", "part", writer, 400, "InvalidArgument"},
		{"a call of another store", "PUT", "/written/k?append=&position=4", "text", writer, 501, "NotImplemented"},
		{"an unknown call", "POST", "/written/k?select=", "", writer, 501, "NotImplemented"},
		{"a broken list", "POST", "/written?delete=", "<Delete>", writer, 400, "MalformedXML"},
		{"two resources", "PUT", "/written/k?versionId=&acl=&tagging=", "", writer, 400, "InvalidRequest"},
		{
			"too many objects", "POST", "/written?delete=",
			"<Delete>" + strings.Repeat("<Object><Key>k</Key></Object>", 1001) + "</Delete>",
			writer, 400, "MalformedXML",
		},
	} {
		f, w := gatewaytest.StartWritable(t)
		got := f.SendSigned(c.by, c.method, c.target, c.body, nil)
		if got.Status != c.status || !bytes.Contains(got.Body, []byte("<Code>"+c.code+"</Code>")) || len(w.Received) > 0 {
			t.Errorf("%s: %d %s, want %d %s; S3 was asked for %q", c.name, got.Status, got.Body, c.status, c.code, w.Received)
		}
	}
}

// TestPassthrough sends calls that the node does not know.
func TestPassthrough(t *testing.T) {
	type operation struct {
		method, target string
		by             sigtest.Signer
	}
	versions := operation{"GET", "/passed?versions=&prefix=a", reader}
	uploads := operation{"GET", "/passed?uploads=", reader}
	policy := operation{"GET", "/passed?policy=", reader}
	acl := operation{"GET", "/passed/k?acl=", reader}
	write := operation{"PUT", "/passed?lifecycle=", writer}
	remove := operation{"DELETE", "/passed", writer}
	all := []operation{versions, uploads, policy, acl, write, remove}
	for _, c := range []struct {
		name  string
		route serve.Route
		want  []operation
	}{
		{"none", serve.Route{}, nil},
		{"lists", serve.Route{Passthrough: serve.PassLists}, []operation{versions, uploads}},
		{"all", serve.Route{Passthrough: serve.PassAll}, []operation{versions, uploads, policy, acl}},
		{"all, with writes", serve.Route{Passthrough: serve.PassAll, Writes: true}, []operation{versions, uploads, policy, acl, write}},
	} {
		f, w := gatewaytest.StartWritable(t, func(written serve.Route) serve.Route {
			c.route.Bucket, c.route.Guard = "passed", written.Guard
			return c.route
		})
		for _, one := range all {
			w.Received = nil
			got := f.SendSigned(one.by, one.method, one.target, "", nil)
			if passed := len(w.Received) == 1 && got.Status == 200; passed != slices.Contains(c.want, one) {
				t.Errorf("%s: %s %s: %d %s, S3 was asked for %q", c.name, one.method, one.target, got.Status, got.Body, w.Received)
			}
		}
	}
}

// TestHeadersOfAWrite checks which fields S3 gets.
func TestHeadersOfAWrite(t *testing.T) {
	f, w := gatewaytest.StartWritable(t)
	got := f.SendSigned(writer, "PUT", "/written/k", "text", http.Header{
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
	if got.Status != 200 || !slices.Equal(w.Header, want) {
		t.Errorf("%d: S3 gets %v, want %v", got.Status, w.Header, want)
	}
}

// An object with a customer's key could not be read through the cache.
func TestWritesWithACustomersKeyAreRefused(t *testing.T) {
	f, w := gatewaytest.StartWritable(t)
	got := f.SendSigned(writer, "PUT", "/written/k", "text",
		http.Header{"X-Amz-Server-Side-Encryption-Customer-Algorithm": {"AES256"}})
	if got.Status != 501 || len(w.Received) > 0 {
		t.Errorf("%d %s; S3 was asked for %q", got.Status, got.Body, w.Received)
	}
}

func TestAnswersOfWrites(t *testing.T) {
	f, w := gatewaytest.StartWritable(t)
	w.Result.Document = []byte("<R><Location>http://s3.test/acme/k</Location><Bucket>acme</Bucket><Key>k</Key></R>")
	w.Result.Pending = true
	got := f.SendSigned(writer, "POST", "/written/k?uploadId=u", "<x/>", nil)
	want := "<R><Location>" + f.Server.URL + "/written/k</Location><Bucket>written</Bucket><Key>k</Key></R>"
	if string(got.Body) != want || got.Header.Get("X-Rookery-Purge") != "pending" {
		t.Errorf("%s %v, want %s", got.Body, got.Header, want)
	}
	w.Err = &object.OriginError{Status: 412, Code: "PreconditionFailed", Message: "no"}
	if got := f.SendSigned(writer, "PUT", "/written/k", "text", nil); got.Status != 412 {
		t.Errorf("%d %s", got.Status, got.Body)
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
		w.Err = &c.refused
		if got := f.SendSigned(writer, "PUT", "/written/k", "text", nil); !strings.Contains(string(got.Body), c.want) {
			t.Errorf("%+v: %d %s, want %s", c.refused, got.Status, got.Body, c.want)
		}
	}
	w.Err, w.Result = nil, object.Written{Status: 304}
	if got := f.SendSigned(writer, "PUT", "/written/k", "text", nil); got.Status != 304 || len(got.Body) > 0 {
		t.Errorf("%d %s", got.Status, got.Body)
	}
	w.Err = object.ErrUnreachable
	if got := f.SendSigned(writer, "PUT", "/written/k", "text", nil); got.Status != 503 ||
		got.Header.Get("Retry-After") == "" {
		t.Errorf("%d %s", got.Status, got.Body)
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
		f, w := gatewaytest.StartWritable(t)
		got := f.SendSigned(writer, "PUT", "/written/k", "", http.Header{"X-Amz-Copy-Source": {source}})
		if !strings.Contains(string(got.Body), want) || len(w.Received) > 0 {
			t.Errorf("%q: %d %s, want %s", source, got.Status, got.Body, want)
		}
	}
}
