package s3client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// TestWritesBelowAPrefix compares what S3 gets, and what the client gets, with the names that the client uses.
func TestWritesBelowAPrefix(t *testing.T) {
	var received, answer string
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		target, err := url.PathUnescape(r.RequestURI)
		if err != nil {
			t.Error(err)
		}
		received = r.Method + " " + target + " " + string(body)
		_, _ = io.WriteString(w, answer)
	}))
	defer s3.Close()
	c := connect(t, s3.URL, func(o *Options) { o.Prefix = "team-a/" })
	for _, test := range []struct {
		method, name, query, body string
		received                  string
		answer, want              string
	}{
		{"PUT", "k", "", "text", "PUT /b/team-a/k text", "", ""},
		{"GET", "k", "acl=", "", "GET /b/team-a/k?acl= ", "<AccessControlPolicy/>", "<AccessControlPolicy/>"},
		{"GET", "", "versioning=", "", "GET /b?versioning= ", "<VersioningConfiguration/>", "<VersioningConfiguration/>"},
		{"DELETE", "x/y z", "versionId=v", "", "DELETE /b/team-a/x/y z?versionId=v ", "", ""},
		{
			"POST", "k", "uploads=", "", "POST /b/team-a/k?uploads= ",
			"<InitiateMultipartUploadResult><Bucket>b</Bucket><Key>team-a/k</Key></InitiateMultipartUploadResult>",
			"<InitiateMultipartUploadResult><Bucket>b</Bucket><Key>k</Key></InitiateMultipartUploadResult>",
		},
		{
			"GET", "", "uploads=&prefix=x&prefix=&key-marker=xa", "", "GET /b?key-marker=team-a/xa&prefix=team-a/x&uploads= ",
			"<ListMultipartUploadsResult><Prefix>team-a/x</Prefix><KeyMarker>team-a/xa</KeyMarker>" +
				"<NextKeyMarker/><Upload><Key>team-a/xb</Key></Upload></ListMultipartUploadsResult>",
			"<ListMultipartUploadsResult><Prefix>x</Prefix><KeyMarker>xa</KeyMarker>" +
				"<NextKeyMarker/><Upload><Key>xb</Key></Upload></ListMultipartUploadsResult>",
		},
		{
			"GET", "", "versions&encoding-type=url", "", "GET /b?encoding-type=url&key-marker=team-a/&prefix=team-a/&versions= ",
			"<ListVersionsResult><Version><Key>team-a%2Fx</Key></Version>" +
				"<DeleteMarker><Key>team-a/y</Key></DeleteMarker></ListVersionsResult>",
			"<ListVersionsResult><Version><Key>x</Key></Version><DeleteMarker><Key>y</Key></DeleteMarker></ListVersionsResult>",
		},
		{
			"POST", "", "delete=",
			`<Delete xmlns="u"><Quiet>true</Quiet><Object><Key>a&amp;b</Key>` +
				`<VersionId>v</VersionId></Object><Object><Key>c</Key><ETag>"e"</ETag></Object></Delete>`,
			`POST /b?delete= <Delete><Object><Key>team-a/a&amp;b</Key><VersionId>v</VersionId></Object>` +
				`<Object><Key>team-a/c</Key><ETag>&#34;e&#34;</ETag></Object><Quiet>true</Quiet></Delete>`,
			"<DeleteResult><Deleted><Key>team-a/a&amp;b</Key></Deleted><Error><Key>team-a/c</Key></Error></DeleteResult>",
			"<DeleteResult><Deleted><Key>a&amp;b</Key></Deleted><Error><Key>c</Key></Error></DeleteResult>",
		},
	} {
		received, answer = "", test.answer
		w := writeOf(t, test.method, test.name, test.query, test.body)
		written, err := c.Write(within(t), w, Call{})
		if err != nil || received != test.received || string(written.Document) != test.want {
			t.Errorf("%s %s?%s: S3 was asked for\n%s, want\n%s; the client got %+v %v",
				test.method, test.name, test.query, received, test.received, written, err)
		}
	}
	answer = "<InitiateMultipartUploadResult><Key>team-b/k</Key></InitiateMultipartUploadResult>"
	_, err := c.Write(within(t), &object.Write{Method: "POST", Key: object.Key{Name: "k"}, Query: "uploads="}, Call{})
	if !errors.Is(err, object.ErrBroken) {
		t.Errorf("an answer about another key: %v", err)
	}
}

// writeOf returns a write as the gateway makes it.
func writeOf(t *testing.T, method, name, query, body string) *object.Write {
	t.Helper()
	w := &object.Write{
		Method: method, Key: object.Key{Name: name}, Query: query,
		Body: strings.NewReader(body), Length: int64(len(body)), Hash: "UNSIGNED-PAYLOAD",
	}
	if query == "delete=" {
		var err error
		if w.Deletes, err = s3api.ReadDeletes(w.Body); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// TestWritesDoNotLeaveThePrefix expects that S3 gets none of these.
func TestWritesDoNotLeaveThePrefix(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("S3 was asked for %s %s", r.Method, r.RequestURI)
	}))
	defer s3.Close()
	c := connect(t, s3.URL, func(o *Options) { o.Prefix = "team-a/" })
	deletes := func(inner string) string { return "<Delete><Object>" + inner + "</Object></Delete>" }
	for _, test := range []struct {
		method, name, query, body string
		status                    int
	}{
		{"PUT", "../team-b/k", "", "text", 400},
		{"GET", "", "uploads=&prefix=../team-b/", "", 400},
		{"GET", "", "versions=&key-marker=x/../../team-b/", "", 400},
		{"GET", "", "versions;prefix=team-b/", "", 400},
		{"GET", "", "policy=", "", 501},
		{"PUT", "", "lifecycle=", "<x/>", 501},
		{"DELETE", "", "", "", 501},
		{"POST", "", "delete=", deletes("<Key>../team-b/k</Key>"), 400},
	} {
		w := writeOf(t, test.method, test.name, test.query, test.body)
		if _, err := c.Write(within(t), w, Call{}); asOriginError(err) == nil || asOriginError(err).Status != test.status {
			t.Errorf("%s %s?%s %s: %v, want %d", test.method, test.name, test.query, test.body, err, test.status)
		}
	}
}
