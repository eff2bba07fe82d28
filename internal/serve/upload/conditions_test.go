package upload_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// newPassing returns a gateway whose bucket "written" passes all requests on.
func newPassing(t *testing.T) (*gatewaytest.Gateway, *gatewaytest.RecordingS3) {
	t.Helper()
	return gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[len(o.Policy.Routes)-1].Passthrough = serve.PassAll
	})
}

func TestWritesKeepTheirConditions(t *testing.T) {
	f, w := newPassing(t)
	for _, c := range []struct{ method, target, body string }{
		{"PUT", "/k?", "text"},
		{"PUT", "/k?x-amz-copy-source=written%2Fa&", ""},
		{"PUT", "/k?partNumber=1&uploadId=u&", "text"},
		{"POST", "/k?uploads=&", ""},
		{"POST", "/k?uploadId=u&", "<x/>"},
		{"PUT", "/k?tagging=&", "<x/>"},
		{"DELETE", "/k?", ""},
		{"DELETE", "/k?uploadId=u&", ""},
		{"POST", "?delete=&", "<Delete><Object><Key>k</Key></Object></Delete>"},
		{"PUT", "?lifecycle=&", "<x/>"},
	} {
		send := func(parameter string, header http.Header) int {
			w.Received, w.Header = nil, nil
			return f.SendSigned(writer, c.method, "/written"+c.target+parameter, c.body, header).Status
		}
		for _, name := range gatewaytest.WriteConditions {
			want := []object.Field{{Name: name, Value: "0"}}
			if status := send("v=1", http.Header{name: {"0"}, "X-Verif-Y": {"0"}}); status != 200 || !slices.Equal(w.Header, want) {
				t.Errorf("%v with %s: %d, S3 gets %v", c, name, status, w.Header)
			}
		}
		for _, name := range append([]string{"ifGenerationMatch", "generation"}, gatewaytest.WriteConditions...) {
			status, isSetting := send(name+"=0", nil), strings.HasPrefix(name, "X-Amz-")
			if isSetting && (status != 200 || len(w.Header) != 1) || !isSetting && (status != 501 || w.Received != nil) {
				t.Errorf("%v with ?%s: %d, S3 gets %q %v", c, name, status, w.Received, w.Header)
			}
		}
		if status := send("iframe=1", http.Header{"X-Goog-Copy-Source": {"written/a"}}); status != 501 || w.Received != nil {
			t.Errorf("%v with another store's copy source: %d, S3 gets %q", c, status, w.Received)
		}
	}
}

func TestFormsKeepTheirConditions(t *testing.T) {
	f, w := gatewaytest.StartWritable(t)
	inField := func(name string) func(*gatewaytest.Form) {
		return func(u *gatewaytest.Form) {
			u.Conditions += `, {"` + name + `": "0"}`
			u.Fields = append(u.Fields, name, "0", "x-ignore-if-any", "0")
		}
	}
	post := func(change func(*gatewaytest.Form)) int {
		w.Received, w.Header = nil, nil
		return f.Post(new(gatewaytest.ValidForm(change))).Status
	}
	for _, name := range gatewaytest.WriteConditions {
		for place, change := range map[string]func(*gatewaytest.Form){
			"field": inField(name), "header": func(u *gatewaytest.Form) { u.Header = http.Header{name: {"0"}} },
		} {
			if status := post(change); status != 204 || !slices.Equal(w.Header, []object.Field{{Name: name, Value: "0"}}) {
				t.Errorf("%s as a %s: %d, S3 gets %v", name, place, status, w.Header)
			}
		}
	}
	for want, change := range map[int]func(*gatewaytest.Form){
		501: func(u *gatewaytest.Form) { u.Query = "?x-goog-if-generation-match=0" },
		400: func(u *gatewaytest.Form) { inField("If-Match")(u); u.Header = http.Header{"If-Match": {"1"}} },
	} {
		if status := post(change); status != want || w.Received != nil {
			t.Errorf("got %d, want %d; S3 gets %q", status, want, w.Received)
		}
	}
	w.Result.Status = http.StatusNotModified
	if status := post(inField("If-None-Match")); status != http.StatusPreconditionFailed {
		t.Errorf("after S3's 304: %d", status)
	}
}

func TestOnlyNamesOfTheRequestedBucketAreRewritten(t *testing.T) {
	f, w := newPassing(t)
	const all = "<ListVersionsResult><Name>acme</Name><Bucket>acme</Bucket><Location>Lisbon</Location></ListVersionsResult>"
	for _, c := range []struct{ method, target, answer, want string }{
		{"POST", "/k?select=&select-type=2", "\x00\x00\x00\x7f" + all, ""},
		{"POST", "/k?select=&select-type=2", all, ""},
		{"GET", "/k?annotation=&annotationName=a", all, ""},
		{"GET", "/k?torrent=", all, ""},
		{"GET", "?policy=", `{"Sid": "` + all + `"}`, ""},
		{"GET", "?replication=", "<R><Rule><Destination><Bucket>arn:aws:s3:::far</Bucket></Destination></Rule></R>", ""},
		{"POST", "/k?uploadId=u", "<R><Location/><A><Bucket>far</Bucket><Location>Lisbon</Location></A></R>", ""},
		{"POST", "/k?uploads=", `<?xml version="1.0" encoding="UTF-8"?><R xmlns="u"><Bucket>acme</Bucket></R>`, "acme"},
		{"GET", "/k?uploadId=u", "<R><Key>é&#x1;</Key><!-- <Bucket>a</Bucket> --><Bucket>acme</Bucket></R>", "acme"},
		{"GET", "?uploads=", "<R><Prefix><![CDATA[<Bucket>a</Bucket>]]></Prefix><Delimiter/><Bucket>acme</Bucket></R>", "acme"},
		{"GET", "?versions=", "<R><Version><Name>a</Name><Bucket>a</Bucket></Version><Name>acme</Name></R>", "acme"},
		{"GET", "/k?annotation=", "<R><Bucket>acme</Bucket></R>", "acme"},
	} {
		w.Result.Document = []byte(c.answer)
		want, by := c.answer, writer
		if c.want != "" {
			want = strings.Replace(want, c.want, "written", 1)
		}
		if c.method == "GET" {
			by = reader
		}
		if got := f.SendSigned(by, c.method, "/written"+c.target, "", nil); string(got.Body) != want {
			t.Errorf("%s %s: %d %q, want %q", c.method, c.target, got.Status, got.Body, want)
		}
	}
}

func TestPassthroughTakesNoRightAway(t *testing.T) {
	var keys []sigv4.Key
	for _, action := range []auth.Action{auth.Read, auth.List, auth.Write, auth.Delete} {
		keys = append(keys, sigv4.Key{AccessKey: action.String(), Secret: writer.Secret, Actions: []auth.Action{action}})
	}
	guard := gatewaytest.GuardWithKeys(t, keys...)
	for _, c := range []struct {
		route          serve.Route
		parts, uploads string // the keys that may list them
	}{
		{serve.Route{Writes: true}, "write", "write"},
		{serve.Route{Writes: true, Passthrough: serve.PassLists}, "read write", "list write"},
		{serve.Route{Writes: true, Passthrough: serve.PassAll}, "read write", "list write"},
		{serve.Route{Passthrough: serve.PassLists}, "", "list"},
		{serve.Route{Passthrough: serve.PassAll}, "read", "list"},
	} {
		f, _ := gatewaytest.StartWritable(t, func(serve.Route) serve.Route {
			c.route.Bucket, c.route.Guard = "passed", guard
			return c.route
		})
		for target, want := range map[string]string{"/passed/k?uploadId=u": c.parts, "/passed?uploads=": c.uploads} {
			var allowed []string
			for _, key := range keys {
				if f.SendSigned(gatewaytest.Signer(key.AccessKey, key.Secret), "GET", target, "", nil).Status == 200 {
					allowed = append(allowed, key.AccessKey)
				}
			}
			if got := strings.Join(allowed, " "); got != want {
				t.Errorf("writes %v, passthrough %d: %s is for %q, want %q", c.route.Writes, c.route.Passthrough, target, got, want)
			}
		}
	}
}
