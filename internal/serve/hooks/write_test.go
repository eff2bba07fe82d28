package hooks_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

// uploadRules allow small images in user/, and anything in free/.
var uploadRules = hooks.Options{Request: onRequest{
	{Rewrite: "'elsewhere'"}, // applies to no write, and hides no later hook
	{Match: "*.exe", Deny: true},
	{Match: "kept/*", When: "action == 'delete'", Deny: true},
	{Match: "secret/*", When: "action == 'read'", Deny: true},
	{Match: "user/*", When: "!content_type.startsWith('image/') || content_length > 5", Deny: true},
	{Match: "sized/*", When: "content_length > 5", Deny: true},
	{Match: "typed/*", When: "content_type != 'image/png'", Deny: true},
}}

func newValidating(t *testing.T) (*gatewaytest.Gateway, *gatewaytest.RecordingS3) {
	t.Helper()
	f, w := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) { o.Policy.Routes[1].Hooks = mustHook(t, uploadRules) })
	for name, size := range map[string]int64{"png": 5, "large": 6, "text": 5} {
		if held := f.Node.Hold(object.Key{Bucket: "written", Name: name}, name, size); name != "text" {
			held.Result.Info.Header[0].Value = "image/png"
		}
	}
	return f, w
}

type hookedWrite struct {
	method, target, body string
	header               []string
	status               int
}

func (c *hookedWrite) fields() http.Header {
	h := http.Header{}
	for i := 0; i < len(c.header); i += 2 {
		h.Add(c.header[i], c.header[i+1])
	}
	return h
}

func ofType(value string) []string { return []string{"Content-Type", value} }

func copyOf(source string, more ...string) []string {
	return append([]string{"X-Amz-Copy-Source", source}, more...)
}

func replacing(source, contentType string) []string {
	return copyOf(source, "X-Amz-Metadata-Directive", "REPLACE", "Content-Type", contentType)
}

func deletes(names ...string) string {
	return "<Delete><Object><Key>" + strings.Join(names, "</Key></Object><Object><Key>") + "</Key></Object></Delete>"
}

// hookedWrites have the same result whether the node or S3 verifies them.
var hookedWrites = []hookedWrite{
	{"PUT", "/user/a", "12345", ofType("IMAGE/png; a=b"), 200},
	{"PUT", "/user/a", "123456", ofType("image/png"), 403},
	{"PUT", "/user/a", "1", ofType("text/html"), 403},
	{"PUT", "/user/a", "1", nil, 403},
	{"PUT", "/user/a", "1", ofType("image/png, text/html"), 403},
	{"PUT", "/user/a", "1", append(ofType("image/png"), ofType("text/html")...), 403},
	{"PUT", "/./user//a", "1", ofType("text/html"), 403},
	{"PUT", "/free/../user/a", "1", ofType("text/html"), 400},
	{"PUT", "/free/a", "123456", nil, 200},
	{"PUT", "/free/a.exe", "1", nil, 403},
	{"PUT", "/user/a?tagging=", "<Tagging/>", nil, 200},
	{"DELETE", "/user/a", "", nil, 200},
	{"DELETE", "/kept/a", "", nil, 403},
	{"POST", "?delete=", deletes("a", "user/b"), nil, 200},
	{"POST", "?delete=", deletes("a", "kept/b"), nil, 403},
	{"POST", "/typed/a?uploads=", "", ofType("image/png"), 200},
	{"POST", "/typed/a?uploads=", "", ofType("text/html"), 403},
	{"PUT", "/typed/a?partNumber=1&uploadId=u", "123456", nil, 200},
	{"POST", "/typed/a?uploadId=u", "<x/>", ofType("application/xml"), 200},
	{"POST", "/user/a?uploads=", "", ofType("image/png"), 403},
	{"PUT", "/sized/a?partNumber=1&uploadId=u", "1", nil, 403},
	{"POST", "/sized/a?uploadId=u", "<x/>", nil, 403},
	{"DELETE", "/user/a?uploadId=u", "", nil, 200},
	{"PUT", "/free/a", "", copyOf("BUCKET/png"), 200},
	{"PUT", "/free/a", "", copyOf("BUCKET/secret/a"), 403},
	{"PUT", "/free/a?partNumber=1&uploadId=u", "", copyOf("BUCKET/secret/a"), 403},
	{"PUT", "/typed/a", "", replacing("BUCKET/text", "image/png"), 200},
	{"PUT", "/typed/a", "", replacing("BUCKET/png", "text/html"), 403},
	{"PUT", "/typed/a", "", copyOf("BUCKET/text", "Content-Type", "image/png"), 403},
	{"PUT", "/typed/a", "", copyOf("BUCKET/png", "Content-Type", "text/html"), 403},
	{"PUT", "/typed/a?x-amz-metadata-directive=REPLACE", "", copyOf("BUCKET/png"), 403},
	{"PUT", "/user/a", "", replacing("BUCKET/large", "image/png"), 403},
	{"PUT", "/user/a", "", copyOf("BUCKET/large"), 403},
}

// send sends the write to a bucket, signed with a key.
func (c hookedWrite) send(t *testing.T, f *gatewaytest.Gateway, host, bucket string, by sigtest.Signer) gatewaytest.Response {
	t.Helper()
	header := c.fields()
	if source := header.Get("X-Amz-Copy-Source"); source != "" {
		header.Set("X-Amz-Copy-Source", strings.Replace(source, "BUCKET", bucket, 1))
	}
	r := f.NewRequest(c.method, "/"+bucket+c.target, c.body, header)
	r.Host = host
	by.Sign(r)
	return f.Send(r)
}

func TestHooksValidateWrites(t *testing.T) {
	f, w := newValidating(t)
	for _, c := range append(slices.Clone(hookedWrites),
		hookedWrite{"PUT", "/user/a", "", copyOf("BUCKET/png", "X-Amz-Copy-Source-If-Match", `"other"`), 412},
		hookedWrite{"PUT", "/user/a", "", copyOf("BUCKET/none"), 404},
		hookedWrite{"PUT", "/user/a", "", copyOf("BUCKET/png"), 200},
	) {
		w.Received = nil
		got := c.send(t, f, "h", "written", gatewaytest.Writer)
		if got.Status != c.status || (len(w.Received) > 0) != (c.status == 200) {
			t.Errorf("%+v: %d %s; S3 got %q", c, got.Status, got.Body, w.Received)
		}
	}
	reads := f.Node.ReadRequests()
	pin := object.Field{Name: "X-Amz-Copy-Source-If-Match", Value: `"png"`}
	if last := reads[len(reads)-1]; !last.CacheControl.NoCache || !slices.Contains(w.Header, pin) {
		t.Errorf("S3 may copy another version than the hooks saw: %+v, %v", last.CacheControl, w.Header)
	}
}

func TestHooksValidateWritesThatS3Verifies(t *testing.T) {
	var sent atomic.Bool
	f, _ := gatewaytest.StartDelegated(t, func(o *gatewaytest.Options) {
		o.Writer = gatewaytest.WriteFunc(func(*object.Write) error { sent.Store(true); return nil })
	}, func(r *serve.Route) { r.Hooks = mustHook(t, uploadRules) })
	for _, c := range append(slices.Clone(hookedWrites),
		hookedWrite{"PUT", "/user/a", "", copyOf("BUCKET/png"), 403},
		hookedWrite{"PUT", "/typed/a?Content-Type=text%2Fhtml", "1", ofType("image/png"), 403},
		hookedWrite{"GET", "/secret/a", "", nil, 403},
		hookedWrite{"GET", "/secret/a?acl=", "", nil, 403},
	) {
		sent.Store(false)
		if got := c.send(t, f, "s3.test", "acme", gatewaytest.Alice); got.Status != c.status || sent.Load() != (c.status == 200) {
			t.Errorf("%+v: %d %s; sent: %v", c, got.Status, got.Body, sent.Load())
		}
	}
	if reads := f.Node.ReadRequests(); len(reads) > 0 {
		t.Errorf("objects were looked up for a client that S3 had not verified: %+v", reads)
	}
}

func TestHooksValidateForms(t *testing.T) {
	f, w := newValidating(t)
	for _, c := range []struct {
		name, contentType, file string
		status                  int
	}{
		{"user/a", "image/png", "12345", 204},
		{"user/a", "image/png", "123456", 403},
		{"user/a", "text/html", "1", 403},
		{"user/${filename}", "image/png", "1", 403},
	} {
		w.Received = nil
		form := gatewaytest.ValidForm(func(u *gatewaytest.Form) {
			u.Conditions += `, ["starts-with", "$Content-Type", ""]`
			u.Fields, u.File, u.Filename = []string{"key", c.name, "Content-Type", c.contentType}, c.file, "a.exe"
		})
		if got := f.Post(&form); got.Status != c.status || (len(w.Received) > 0) != (c.status == 204) {
			t.Errorf("%+v: %d %s; S3 got %q", c, got.Status, got.Body, w.Received)
		}
	}
}

func TestHooksSeeTheLengthOfTheContent(t *testing.T) {
	for _, c := range gatewaytest.BodyLengths {
		for when, status := range map[string]int{"content_length != 5": 200, "content_length >= 5": 403} {
			f, w := gatewaytest.StartWithRoles(t, func(o *gatewaytest.Options) {
				o.Policy.Routes[1].Hooks = mustHook(t, hooks.Options{Request: onRequest{{When: when, Deny: true}}})
			})
			head := "PUT /drafts/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\nX-Role: editor\r\nX-Amz-Content-Sha256: " +
				gatewaytest.HashOf(c.IsEncoded)
			if c.Decoded != "" {
				head += "\r\nX-Amz-Decoded-Content-Length: " + c.Decoded
			}
			got := f.Raw(head + "\r\n" + c.Rest)
			if c.Status == 200 && !strings.HasPrefix(got, fmt.Sprint("HTTP/1.1 ", status)) ||
				(len(w.Received) > 0) != (c.Status == 200 && status == 200) {
				t.Errorf("%s, %#v: %s; S3 got %q", when, c, got, w.Received)
			}
		}
	}
}
