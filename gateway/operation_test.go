package gateway_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/object"
)

// actionsOfRole allows the actions that the client's role names, as in "read+write", and all names below "open/".
type actionsOfRole struct{}

func (actionsOfRole) Allow(_ context.Context, r *auth.Request, who *auth.Identity) error {
	if slices.Contains(strings.Split(who.Subject, "+"), r.Action.String()) || strings.HasPrefix(r.Name, "open/") {
		return nil
	}
	return &auth.Denied{Reason: auth.NoRight}
}

// newForRoles returns a front whose bucket "all" passes everything on.
func newForRoles(t *testing.T, change func(*gateway.Options, *gateway.Route)) (*front, *fakeWriter) {
	t.Helper()
	always := []auth.Condition{auth.All{}}
	guard := auth.NewGuard(false, []auth.Scheme{token{}},
		[]auth.Rule{actionsOfRole{}}).WithRights(auth.Rights{Write: always, Delete: always})
	return newForTokens(t, func(o *gateway.Options) {
		b := gateway.Route{Bucket: "all", Writes: true, Passthrough: gateway.PassAll, Guard: guard}
		if change != nil {
			change(o, &b)
		}
		o.Policy.Routes = append(o.Policy.Routes, b)
	})
}

// TestPassedOnRequestsNeedThePlainRight sends operations that a store may not know.
func TestPassedOnRequestsNeedThePlainRight(t *testing.T) {
	for _, c := range []struct {
		role, method, target string
		status               int
		want                 string
	}{
		{"write", "DELETE", "/all/k?retention", 403, ""},
		{"write", "DELETE", "/all/k?new", 403, ""},
		{"delete", "DELETE", "/all/k?retention", 403, ""},
		{"write+delete", "DELETE", "/all/k?retention", 200, `DELETE k?retention= "" changes ["k"]`},
		{"write", "DELETE", "/all/k?tagging=;", 200, `DELETE k?tagging= "" changes ["k"]`},
		{"write", "POST", "/all/k?select&select-type=2", 403, ""},
		{"write+read", "POST", "/all/k?select&select-type=2", 200, `POST k?select=&select-type=2 "" changes []`},
		{"write", "POST", "/all?delete&new", 400, ""},
		{"write+delete", "DELETE", "/all?acl", 501, ""},
		{"write+delete", "PUT", "/all?new", 501, ""},
		{"write+delete", "PUT", "/all/k?renameObject", 501, ""},
		{"write", "DELETE", "/all?policy=;", 200, `DELETE ?policy= "" changes []`},
		{"none", "GET", "/all?versions&prefix=open/;", 200, `GET ?prefix=open%2F%3B&versions= "" changes []`},
		{"none", "GET", "/all?versions&prefix=open/%zz", 403, ""},
		{"none", "GET", "/all?policy&prefix=open/", 403, ""},
		{"list", "GET", "/all?versions&%zz", 400, ""},
	} {
		f, w := newForRoles(t, nil)
		got := f.as(c.role, c.method, c.target, "")
		if asked := strings.Join(w.received, ", "); got.status != c.status || asked != c.want {
			t.Errorf("%s: %s %s: %d %s; S3 was asked for %q, want %d and %q",
				c.role, c.method, c.target, got.status, got.body, asked, c.status, c.want)
		}
	}
}

// TestWritesNameAllTheirObjects sends headers with which stores change other objects.
func TestWritesNameAllTheirObjects(t *testing.T) {
	for _, c := range []struct {
		method, target, name, value string
		status                      int
	}{
		{"PUT", "/all/open/a.tar", "X-Amz-Meta-Snowball-Auto-Extract", "true", 501},
		{"PUT", "/all/open/a.tar?x-amz-meta-snowball-auto-extract=true", "X-Other", "", 501},
		{"PUT", "/all/open/a", "X-Amz-Rename-Source", "/all/secret", 501},
		{"POST", "/all/open/a?delete", "X-Other", "", 501},
		{"POST", "/all/open/a", "Content-Type", "multipart/form-data; boundary=b", 400},
		{"POST", "/all?new=1&acl", "Content-Type", "multipart/form-data; boundary=b", 400},
	} {
		f, w := newForRoles(t, nil)
		if got := f.as("write", c.method, c.target, "text", c.name, c.value); got.status != c.status || len(w.received) > 0 {
			t.Errorf("%+v: %d %s; S3 was asked for %q", c, got.status, got.body, w.received)
		}
	}
}

func TestParentsAreRefusedInEveryName(t *testing.T) {
	for _, c := range []struct{ method, target, body, source string }{
		{"PUT", "/all/a/NAME/b", "", ""},
		{"POST", "/all?delete", "<Delete><Object><Key>a</Key></Object><Object><Key>NAME/other/b</Key></Object></Delete>", ""},
		{"PUT", "/all/k", "", "all/a/NAME/b"},
		{"PUT", "/all/k?x-amz-copy-source=all%2Fa%255CNAME", "", ""},
		{"GET", "/all?versions&prefix=NAME/", "", ""},
	} {
		for name, want := range map[string]int{"..": 400, "...": 200} {
			f, w := newForRoles(t, func(o *gateway.Options, _ *gateway.Route) { o.Policy.RefuseParents = true })
			with := strings.NewReplacer("NAME", name).Replace
			var header []string
			if c.source != "" {
				header = []string{"X-Amz-Copy-Source", with(c.source)}
			}
			if got := f.as("read+list+write+delete", c.method, with(c.target), with(c.body), header...); got.status != want ||
				len(w.received) > 0 != (want == 200) {
				t.Errorf("%+v with %s: %d %s; S3 was asked for %q", c, name, got.status, got.body, w.received)
			}
		}
	}
	f, w := newWritableWith(t, func(o *gateway.Options) { o.Policy.RefuseParents = true })
	u := valid(func(u *upload) { u.fields[1] = "user/../index.html" })
	if got := f.post(&u); got.status != 400 || len(w.received) > 0 {
		t.Errorf("a form: %d %s; S3 was asked for %q", got.status, got.body, w.received)
	}
}

// presignedPut sends a PUT with the writer's signature in its query.
func (f *front) presignedPut(target string) reply {
	f.t.Helper()
	r, err := http.NewRequestWithContext(f.t.Context(), http.MethodPut, f.server.URL+target+"&X-Amz-Expires=60", nil)
	if err != nil {
		f.t.Fatal(err)
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	signed, _, err := signer.PresignHTTP(f.t.Context(),
		aws.Credentials{AccessKeyID: writerKey, SecretAccessKey: writerSecret}, r, "UNSIGNED-PAYLOAD", "s3", "eu-1", clock)
	if err != nil {
		f.t.Fatal(err)
	}
	return f.do("PUT", strings.TrimPrefix(signed, f.server.URL))
}

func TestSettingsOfPresignedURLsReachS3(t *testing.T) {
	f, w := newWritable(t, func(written gateway.Route) gateway.Route {
		return gateway.Route{Bucket: "closed", Guard: auth.NewGuard(false, nil, nil)}
	})
	got := f.presignedPut("/written/k?x-amz-meta-owner=ann&x-amz-storage-class=GLACIER&" +
		"x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-request-payer=requester&x-id=PutObject")
	want := []object.Field{{Name: "X-Amz-Meta-Owner", Value: "ann"}, {Name: "X-Amz-Storage-Class", Value: "GLACIER"}}
	if got.status != 200 || !slices.Equal(w.header, want) || !slices.Equal(w.received, []string{`PUT k? "" changes ["k"]`}) {
		t.Errorf("%d %s; S3 was asked for %q with %v", got.status, got.body, w.received, w.header)
	}
	for query, status := range map[string]int{
		"x-amz-copy-source=written%2Fa":                          200,
		"x-amz-copy-source=closed%2Fa":                           403,
		"x-amz-server-side-encryption-customer-algorithm=AES256": 501,
	} {
		w.received = nil
		if got := f.presignedPut("/written/k?" + query); got.status != status || len(w.received) > 0 != (status == 200) {
			t.Errorf("%s: %d %s; S3 was asked for %q", query, got.status, got.body, w.received)
		}
	}
	roles, writer := newForRoles(t, nil)
	if got := roles.as("write", "PUT", "/all/k?x-amz-acl=private", "", "X-Amz-Acl", "public-read"); got.status != 400 ||
		len(writer.received) > 0 {
		t.Errorf("two values: %d %s", got.status, got.body)
	}
}

func TestTokensDoNotReachS3(t *testing.T) {
	secret := []byte("a secret of thirty-two bytes or more")
	tokens, err := jwt.New(t.Context(), jwt.Options{
		Issuers: []jwt.Issuer{{Algorithms: []string{"HS256"}, Keys: []jwt.Key{{Value: secret}}}}, Now: func() time.Time { return clock },
		Sources: []jwt.Source{{Type: jwt.InQuery, Name: "session"}, {Type: jwt.InHeader, Name: "x-amz-meta-token"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	f, w := newForRoles(t, func(_ *gateway.Options, b *gateway.Route) {
		b.Guard = auth.NewGuard(false, []auth.Scheme{tokens}, nil).WithRights(auth.Rights{Write: []auth.Condition{auth.All{}}})
	})
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"ann","exp":%d}`, clock.Unix()+60))
	text += "." + encode(mac(secret, text))
	for _, target := range []string{"/all/k?session=" + text, "/all/k?new&%73ession=" + text, "/all/k"} {
		w.received = nil
		got := f.do("PUT", target, "X-Amz-Meta-Token", text)
		if got.status != 200 || strings.Contains(fmt.Sprint(w.received, w.header), text) {
			t.Errorf("%.20s: %d %s; S3 was asked for %q with %v", target, got.status, got.body, w.received, w.header)
		}
	}
}

func TestPlusIsSpace(t *testing.T) {
	for plusIsSpace, want := range map[bool]string{false: "a+b+c", true: "a b+c"} {
		var source object.Key
		f, _ := newWritableWith(t, func(o *gateway.Options) {
			o.Writer = writeFunc(func(w *object.Write) error { source = *w.Source; return nil })
			for i := range o.Policy.Routes {
				o.Policy.Routes[i].PlusIsSpace = plusIsSpace
			}
		})
		f.node.hold(key(want), "v", 5)
		f.node.hold(object.Key{Bucket: "written", Name: want}, "v", 5)
		if got := f.do("GET", "/public/a+b%2Bc"); got.status != 200 {
			t.Errorf("%t: a read: %d %s", plusIsSpace, got.status, got.body)
		}
		got := sendSigned(t, f, "PUT", "/written/k", writerKey, writerSecret, "", http.Header{"X-Amz-Copy-Source": {"written/a+b%2Bc"}})
		if got.status != 200 || source.Name != want {
			t.Errorf("%t: a copy of %q: %d %s", plusIsSpace, source.Name, got.status, got.body)
		}
		// A signature is valid for the name that the node reads, and for no other.
		for signedAs, name := range map[string]string{"a%20b%2Bc": "a b+c", "a%2Bb%2Bc": "a+b+c"} {
			r := signedFor(t, f, "GET", "/written/"+signedAs, readerKey, readerSecret, "", nil)
			r.URL.Opaque = "/written/a+b%2Bc"
			if got := answerTo(t, f.client, r); got.status == 200 != (name == want) {
				t.Errorf("%t: signed for %q: %d %s", plusIsSpace, name, got.status, got.body)
			}
		}
	}
}

func TestCreateBucketTellsWhetherItExists(t *testing.T) {
	f, w := newWritable(t, func(every gateway.Route) gateway.Route {
		every.Bucket, every.Buckets = object.Every, func(context.Context) ([]string, error) { return []string{"there"}, nil }
		return every
	})
	for bucket, want := range map[string]string{"there": "BucketAlreadyOwnedByYou", "missing": "MethodNotAllowed"} {
		got := sendSigned(t, f, "PUT", "/"+bucket, writerKey, writerSecret, "", nil)
		if !strings.Contains(string(got.body), want) || len(w.received) > 0 {
			t.Errorf("%s: %d %s", bucket, got.status, got.body)
		}
	}
}
