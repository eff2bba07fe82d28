package serve_test

import (
	"log/slog"
	"strings"
	"testing"

	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

const plain405 = "<Message>The specified method is not allowed against this resource.</Message>"

func TestRefusedWritesNameTheKey(t *testing.T) {
	writer, reader := gatewaytest.Writer, gatewaytest.Reader
	stranger := gatewaytest.Signer(writer.AccessKey, "another secret")
	for _, othersWrite := range []bool{false, true} {
		f, w := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
			written := &o.Policy.Routes[1]
			written.Writes = othersWrite
			o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "kept", Guard: written.Guard})
		})
		for _, c := range []struct {
			by                   sigtest.Signer
			method, target, want string
		}{
			{writer, "PUT", "/kept/k", "needs writes: true in the node&#39;s configuration.</Message>"},
			{reader, "PUT", "/kept/k", "configuration. The key needs write among its actions"},
			{reader, "DELETE", "/kept/k", "configuration. The key needs delete among its actions"},
			{stranger, "PUT", "/kept/k", plain405},
			{writer, "PUT", "/public/k", plain405},
		} {
			got := f.SendSigned(c.by, c.method, c.target, "", nil)
			if got.Status != 405 || !strings.Contains(string(got.Body), c.want) || len(w.Received) > 0 {
				t.Errorf("%s %s by %s: got %d %s, want 405 with %q", c.method, c.target, c.by.AccessKey, got.Status, got.Body, c.want)
			}
		}
		if got := f.Do("PUT", "/kept/k"); got.Status != 405 || !strings.Contains(string(got.Body), plain405) {
			t.Errorf("without credentials: got %d %s, want a plain 405", got.Status, got.Body)
		}
	}
}

func TestDeniedWritesNameTheRight(t *testing.T) {
	keys, _ := gatewaytest.StartWritable(t)
	tokens, _ := gatewaytest.StartWithRoles(t, nil)
	for _, c := range []struct {
		got  gatewaytest.Response
		want string
	}{
		{keys.SendSigned(gatewaytest.Reader, "PUT", "/written/k", "", nil), "Access Denied. The key needs write among its actions"},
		{keys.SendSigned(gatewaytest.Reader, "POST", "/written?delete=", gatewaytest.TwoObjects, nil), "needs delete among its actions"},
		{keys.SendSigned(gatewaytest.Writer, "GET", "/written", "", nil), ">Access Denied<"},
		{keys.Do("PUT", "/written/k"), ">Access Denied<"},
		{tokens.As("visitor", "PUT", "/drafts/k", ""), "auth.jwt.write_claims"},
		{tokens.As("editor", "DELETE", "/drafts/k", ""), "auth.jwt.delete_claims"},
	} {
		if c.got.Status != 403 || !strings.Contains(string(c.got.Body), c.want) {
			t.Errorf("got %d %s, want 403 with %q", c.got.Status, c.got.Body, c.want)
		}
	}
}

func TestWritesToAnOpenBucketAreExplainedInTheLog(t *testing.T) {
	var log gatewaytest.Log
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelInfo}))
	})
	for range 3 {
		f.SendSigned(gatewaytest.Writer, "PUT", "/public/k", "", nil)
	}
	if got := strings.Count(log.String(), "needs writes: true"); got != 1 {
		t.Errorf("got %d hints in %s, want 1", got, log.String())
	}
}
