package upload_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/gatewaytest"
)

// actionsOfRole allows the actions that the client's role names, as in "read+write", and all names below "open/".
type actionsOfRole struct{}

func (actionsOfRole) Allow(_ context.Context, r *auth.Request, who *auth.Identity) error {
	if slices.Contains(strings.Split(who.Subject, "+"), r.Action.String()) || strings.HasPrefix(r.Name, "open/") {
		return nil
	}
	return &auth.Denied{Reason: auth.NoRight}
}

// newForRoles returns a gateway whose bucket "all" passes everything on.
func newForRoles(t *testing.T, change func(*gatewaytest.Options, *serve.Route)) (*gatewaytest.Gateway, *gatewaytest.RecordingS3) {
	t.Helper()
	always := []auth.Condition{auth.All{}}
	guard := auth.NewGuard(false, []auth.Scheme{gatewaytest.RoleScheme{}},
		[]auth.Rule{actionsOfRole{}}).WithRights(auth.Rights{Write: always, Delete: always})
	return gatewaytest.StartWithRoles(t, func(o *gatewaytest.Options) {
		b := serve.Route{Bucket: "all", Writes: true, Passthrough: serve.PassAll, Guard: guard}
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
		got := f.As(c.role, c.method, c.target, "")
		if asked := strings.Join(w.Received, ", "); got.Status != c.status || asked != c.want {
			t.Errorf("%s: %s %s: %d %s; S3 was asked for %q, want %d and %q",
				c.role, c.method, c.target, got.Status, got.Body, asked, c.status, c.want)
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
		if got := f.As("write", c.method, c.target, "text", c.name, c.value); got.Status != c.status || len(w.Received) > 0 {
			t.Errorf("%+v: %d %s; S3 was asked for %q", c, got.Status, got.Body, w.Received)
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
			f, w := newForRoles(t, func(o *gatewaytest.Options, _ *serve.Route) { o.Policy.RefuseParents = true })
			with := strings.NewReplacer("NAME", name).Replace
			var header []string
			if c.source != "" {
				header = []string{"X-Amz-Copy-Source", with(c.source)}
			}
			if got := f.As("read+list+write+delete", c.method, with(c.target), with(c.body), header...); got.Status != want ||
				len(w.Received) > 0 != (want == 200) {
				t.Errorf("%+v with %s: %d %s; S3 was asked for %q", c, name, got.Status, got.Body, w.Received)
			}
		}
	}
	f, w := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) { o.Policy.RefuseParents = true })
	u := gatewaytest.ValidForm(func(u *gatewaytest.Form) { u.Fields[1] = "user/../index.html" })
	if got := f.Post(&u); got.Status != 400 || len(w.Received) > 0 {
		t.Errorf("a form: %d %s; S3 was asked for %q", got.Status, got.Body, w.Received)
	}
}

// presignedPut sends a PUT with the writer's signature in its query.
func presignedPut(f *gatewaytest.Gateway, target string) gatewaytest.Response {
	return f.Do("PUT", writer.PresignURL("PUT", f.Server.URL+target, time.Minute).RequestURI())
}

func TestSettingsOfPresignedURLsReachS3(t *testing.T) {
	f, w := gatewaytest.StartWritable(t, func(written serve.Route) serve.Route {
		return serve.Route{Bucket: "closed", Guard: auth.NewGuard(false, nil, nil)}
	})
	got := presignedPut(f, "/written/k?x-amz-meta-owner=ann&x-amz-storage-class=GLACIER&"+
		"x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-request-payer=requester&x-id=PutObject")
	want := []object.Field{{Name: "X-Amz-Meta-Owner", Value: "ann"}, {Name: "X-Amz-Storage-Class", Value: "GLACIER"}}
	if got.Status != 200 || !slices.Equal(w.Header, want) || !slices.Equal(w.Received, []string{`PUT k? "" changes ["k"]`}) {
		t.Errorf("%d %s; S3 was asked for %q with %v", got.Status, got.Body, w.Received, w.Header)
	}
	for query, status := range map[string]int{
		"x-amz-copy-source=written%2Fa":                          200,
		"x-amz-copy-source=closed%2Fa":                           403,
		"x-amz-server-side-encryption-customer-algorithm=AES256": 501,
	} {
		w.Received = nil
		if got := presignedPut(f, "/written/k?"+query); got.Status != status || len(w.Received) > 0 != (status == 200) {
			t.Errorf("%s: %d %s; S3 was asked for %q", query, got.Status, got.Body, w.Received)
		}
	}
	roles, s3 := newForRoles(t, nil)
	if got := roles.As("write", "PUT", "/all/k?x-amz-acl=private", "", "X-Amz-Acl", "public-read"); got.Status != 400 ||
		len(s3.Received) > 0 {
		t.Errorf("two values: %d %s", got.Status, got.Body)
	}
}

func TestTokensDoNotReachS3(t *testing.T) {
	secret := []byte("a secret of thirty-two bytes or more")
	tokens, err := jwt.New(t.Context(), jwt.Options{
		Issuers: []jwt.Issuer{{Algorithms: []string{"HS256"}, Keys: []jwt.Key{{Value: secret}}}},
		Now:     func() time.Time { return gatewaytest.Clock },
		Sources: []jwt.Source{{Type: jwt.InQuery, Name: "session"}, {Type: jwt.InHeader, Name: "x-amz-meta-token"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	f, w := newForRoles(t, func(_ *gatewaytest.Options, b *serve.Route) {
		b.Guard = auth.NewGuard(false, []auth.Scheme{tokens}, nil).WithRights(auth.Rights{Write: []auth.Condition{auth.All{}}})
	})
	text := authtest.SignRaw(t, "HS256", secret, `{"alg":"HS256"}`, fmt.Sprintf(`{"sub":"ann","exp":%d}`, gatewaytest.Clock.Unix()+60))
	for _, target := range []string{"/all/k?session=" + text, "/all/k?new&%73ession=" + text, "/all/k"} {
		w.Received = nil
		got := f.Do("PUT", target, "X-Amz-Meta-Token", text)
		if got.Status != 200 || strings.Contains(fmt.Sprint(w.Received, w.Header), text) {
			t.Errorf("%.20s: %d %s; S3 was asked for %q with %v", target, got.Status, got.Body, w.Received, w.Header)
		}
	}
}

func TestCreateBucketTellsWhetherItExists(t *testing.T) {
	f, w := gatewaytest.StartWritable(t, func(every serve.Route) serve.Route {
		every.Bucket = object.Every
		every.HasBucket = func(_ context.Context, name string) (bool, error) { return name == "there", nil }
		return every
	})
	for bucket, want := range map[string]string{"there": "BucketAlreadyOwnedByYou", "missing": "MethodNotAllowed"} {
		got := f.SendSigned(writer, "PUT", "/"+bucket, "", nil)
		if !strings.Contains(string(got.Body), want) || len(w.Received) > 0 {
			t.Errorf("%s: %d %s", bucket, got.Status, got.Body)
		}
	}
}
