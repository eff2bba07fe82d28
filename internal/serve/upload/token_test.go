package upload_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/testkit/gatewaytest"
)

func TestTokensWriteWithARight(t *testing.T) {
	const encoded = "4\r\ntext\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"
	two := func(first, second string) string {
		return "<Delete><Object><Key>" + first + "</Key></Object><Object><Key>" + second + "</Key></Object></Delete>"
	}
	for _, c := range []struct {
		name, role, method, target, body string
		header                           []string
		status                           int
		want                             string
	}{
		{"an upload", "editor", "PUT", "/drafts/k", "text", nil, 200, `PUT k? "text" changes ["k"]`},
		{"a reader", "reader", "PUT", "/drafts/k", "text", nil, 403, ""},
		{
			"with a trailing checksum", "editor", "PUT", "/drafts/k", encoded,
			[]string{
				"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
				"X-Amz-Decoded-Content-Length", "4", "X-Amz-Trailer", "x-amz-checksum-crc32",
			},
			200, `PUT k? "text" changes ["k"]`,
		},
		{
			"with signed chunks", "editor", "PUT", "/drafts/k", encoded,
			[]string{"X-Amz-Content-Sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "X-Amz-Decoded-Content-Length", "4"},
			400, "",
		},
		{"a copy", "editor", "PUT", "/drafts/k", "", []string{"X-Amz-Copy-Source", "/drafts/a"}, 200, `PUT k? "" changes ["k"]`},
		{"a copy of a secret", "editor", "PUT", "/drafts/k", "", []string{"X-Amz-Copy-Source", "/secret/a"}, 403, ""},
		{
			"a part from a secret", "editor", "PUT", "/drafts/k?partNumber=1&uploadId=u",
			"",
			[]string{"X-Amz-Copy-Source", "/secret/a"},
			403, "",
		},
		{"a deletion", "editor", "DELETE", "/drafts/tmp/k", "", nil, 200, `DELETE tmp/k? "" changes ["tmp/k"]`},
		{"a deletion elsewhere", "editor", "DELETE", "/drafts/k", "", nil, 403, ""},
		{
			"two deletions", "editor", "POST", "/drafts?delete=", two("tmp/a", "tmp/b"),
			nil, 200, `POST ?delete= "tmp/a,tmp/b," changes ["tmp/a" "tmp/b"]`,
		},
		{"two deletions, one elsewhere", "editor", "POST", "/drafts?delete=", two("tmp/a", "b"), nil, 403, ""},
		{"two deletions by a reader", "reader", "POST", "/drafts?delete=", two("tmp/a", "tmp/b"), nil, 403, ""},
	} {
		f, w := gatewaytest.StartWithRoles(t, nil)
		got := f.As(c.role, c.method, c.target, c.body, c.header...)
		asked := strings.Join(w.Received, ", ")
		if got.Status != c.status || asked != c.want {
			t.Errorf("%s: %d %s; S3 was asked for %q, want %d and %q", c.name, got.Status, got.Body, asked, c.status, c.want)
		}
	}
}

// Every write has an entry for each object, and so have copied objects of audited buckets.
func TestWritesAreAudited(t *testing.T) {
	var written gatewaytest.Log
	log := audit.New(audit.Options{Node: "n", Outputs: []audit.Output{{To: &written}}})
	f, w := gatewaytest.StartWithRoles(t, func(o *gatewaytest.Options) { o.Audit = log })
	f.As("editor", "PUT", "/drafts/k", "text")
	f.As("editor", "PUT", "/drafts/k", "", "X-Amz-Copy-Source", "/watched/a?versionId=v")
	f.As("editor", "POST", "/drafts?delete=", "<Delete><Object><Key>tmp/a</Key></Object><Object><Key>tmp/b</Key></Object></Delete>")
	f.As("editor", "POST", "/drafts?delete=", "<Delete><Object><Key>tmp/a</Key></Object><Object><Key>b</Key></Object></Delete>")
	f.As("reader", "PUT", "/drafts/k", "text")
	f.As("editor", "GET", "/drafts/k", "")
	w.Err = &object.OriginError{Status: http.StatusPreconditionFailed, Code: "PreconditionFailed"}
	f.As("editor", "PUT", "/drafts/k", "text")
	f.Server.Close() // waits for all requests
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	for _, e := range written.Entries(t) {
		got.WriteString(strings.Join([]string{e.Event, e.Bucket, e.Action, e.Key, e.Version, e.Subject, e.Reason}, " ") + "\n")
	}
	want := []string{
		"write drafts write k  editor ", "read watched read a v editor ",
		"write drafts write k  editor ", "write drafts delete tmp/a  editor ",
		"write drafts delete tmp/b  editor ", "denied drafts delete b  editor no_right",
		"denied drafts write k  reader no_right", "write drafts write k  editor ",
	}
	lines := strings.Split(strings.TrimSpace(got.String()), "\n")
	if !slices.EqualFunc(lines, want, func(a, b string) bool { return strings.TrimSpace(a) == strings.TrimSpace(b) }) {
		t.Errorf("got\n%s\nwant\n%s", got.String(), strings.Join(want, "\n"))
	}
}
