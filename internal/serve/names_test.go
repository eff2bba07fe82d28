package serve_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

// named is a gateway whose bucket "b" has rules on names, and accepts writes.
type named struct {
	*gatewaytest.Gateway
	t  *testing.T
	s3 *gatewaytest.RecordingS3
}

func startNamed(t *testing.T, r serve.Route, rules []auth.Rule, onRequest ...hooks.Request) named {
	t.Helper()
	always := []auth.Condition{auth.All{}}
	r.Bucket, r.Writes, r.Passthrough = "b", true, serve.PassAll
	r.Guard = auth.NewGuard(false, []auth.Scheme{gatewaytest.RoleScheme{}}, rules).
		WithRights(auth.Rights{Write: always, Delete: always})
	if onRequest != nil {
		r.Hooks = mustHook(t, hooks.Options{Request: onRequest, LiteralNames: r.LiteralNames})
	}
	f, s3 := gatewaytest.StartWithRoles(t, func(o *gatewaytest.Options) { o.Policy.Routes = append(o.Policy.Routes, r) })
	return named{f, t, s3}
}

func mustHook(t *testing.T, o hooks.Options) *hooks.Hooks {
	t.Helper()
	h, err := hooks.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func (n named) hold(size int64, names ...string) {
	for _, name := range names {
		n.Node.Hold(object.Key{Bucket: "b", Name: name}, "v", size)
	}
}

// use sends a request of one kind with a name, and checks its status. A refused request must not reach S3.
func (n named) use(kind, name string, want int) {
	n.t.Helper()
	escaped, before := s3api.Escape(name), len(n.s3.Received)
	var got gatewaytest.Response
	switch kind {
	case "GET", "HEAD", "PUT", "DELETE":
		got = n.As("ann", kind, "/b/"+escaped, "")
	case "copy":
		got = n.As("ann", "PUT", "/b/team/copy", "", "X-Amz-Copy-Source", "b/"+escaped)
	case "deletes":
		got = n.As("ann", "POST", "/b?delete", "<Delete><Object><Key>"+name+"</Key></Object></Delete>")
	case "versions":
		got = n.As("ann", "GET", "/b?versions&prefix="+escaped, "")
	}
	if isSent := len(n.s3.Received) > before; got.Status != want || isSent && want != http.StatusOK {
		n.t.Errorf("%s %q: got %d (sent to S3: %t), want %d\n%.200s", kind, name, got.Status, isSent, want, got.Body)
	}
}

var objectKinds = []string{"GET", "HEAD", "PUT", "DELETE", "copy", "deletes"}

func TestNamesStayInTheirBucket(t *testing.T) {
	for name, want := range map[string]int{
		"up/../and/./down.bin": 200, `a\b`: 200, "/a//b": 200, "..a/b..": 200,
		"../priv/a": 400, "a/../../priv/a": 400, "a/../../b/a": 400, `..\priv\a`: 400, `a\b\c/../../priv/a`: 400,
		`a\b/../c`: 400, ".": 400, "//": 400, "a/..": 400, `\`: 400,
		"a.versions/v_1": 400, ".uploads/7/0001_x.part": 400, "a.versions/b": 200, ".uploads/a": 200,
	} {
		other, aws := startNamed(t, serve.Route{}, nil), startNamed(t, serve.Route{LiteralNames: true}, nil)
		other.hold(7, name)
		aws.hold(7, name)
		for _, kind := range objectKinds {
			other.use(kind, name, want)
			aws.use(kind, name, 200)
		}
	}
}

func TestTheKeyOfAMountPointNeitherListsNorDeletes(t *testing.T) {
	n := startNamed(t, serve.Route{}, nil)
	n.hold(0, "/")
	for kind, want := range map[string]int{"HEAD": 200, "PUT": 200, "GET": 400, "DELETE": 400, "deletes": 400, "copy": 400} {
		n.use(kind, "/", want)
	}
	if got := n.As("ann", "PUT", "/b//?tagging", ""); got.Status != 400 {
		t.Errorf("a sub-resource: got %d, want 400", got.Status)
	}
}

func TestTheFileOfAVersionIsHiddenWithItsObject(t *testing.T) {
	hidden := serve.HiddenNames{"*.bak"}
	for name, want := range map[string]bool{"a.bak.versions/v_1": true, "a.txt.versions/v_1": false} {
		if got := hidden.Has(name); got != want {
			t.Errorf("%q: got %t, want %t", name, got, want)
		}
	}
}

func TestPrefixesStayInTheirBucket(t *testing.T) {
	n := startNamed(t, serve.Route{}, nil)
	for prefix, want := range map[string]int{"": 200, ".": 200, "/": 200, "a/../": 200, "../priv/": 400, `a\b/../`: 400} {
		n.use("versions", prefix, want)
		for _, list := range []string{"list-type=2", "max-keys=1", "uploads"} {
			if got := n.As("ann", "GET", "/b?"+list+"&prefix="+s3api.Escape(prefix), ""); (got.Status == 400) != (want == 400) {
				t.Errorf("%s with %q: got %d, want it refused: %t", list, prefix, got.Status, want == 400)
			}
		}
	}
}

func TestIDsHaveNoParents(t *testing.T) {
	n := startNamed(t, serve.Route{LiteralNames: true}, nil)
	for id, want := range map[string]int{"3/L4kq+x..y": 200, "x/../../other": 400, `x\..\other`: 400, "..": 400} {
		n.Node.Hold(object.Key{Bucket: "b", Name: "a", Version: id}, "v", 7)
		e := s3api.Escape(id)
		for _, c := range []struct{ method, target, body, source string }{
			{"GET", "/b/a?versionId=" + e, "", ""},
			{"DELETE", "/b/a?versionId=" + e, "", ""},
			{"PUT", "/b/a?tagging&versionId=" + e, "", ""},
			{"GET", "/b/a?uploadId=" + e, "", ""},
			{"PUT", "/b/a?partNumber=1&uploadId=" + e, "", ""},
			{"DELETE", "/b/a?uploadId=" + e, "", ""},
			{"PUT", "/b/copy", "", "b/a?versionId=" + e},
			{"POST", "/b?delete", "<Delete><Object><Key>a</Key><VersionId>" + id + "</VersionId></Object></Delete>", ""},
		} {
			var header []string
			if c.source != "" {
				header = []string{"X-Amz-Copy-Source", c.source}
			}
			if got := n.As("ann", c.method, c.target, c.body, header...); got.Status != want {
				t.Errorf("%+v: got %d, want %d", c, got.Status, want)
			}
		}
	}
}

// refusing is a policy server that refuses some names.
type refusing func(name string) bool

func (refuses refusing) Allow(_ context.Context, r *auth.Request, _ *auth.Identity) error {
	if refuses(r.Name) {
		return &auth.Denied{Reason: "policy"}
	}
	return nil
}

func pathOf(below bool, segments ...string) *auth.PathPattern {
	p := &auth.PathPattern{Below: below}
	for _, s := range segments {
		p.Segments = append(p.Segments, auth.PathSegment{Before: s, Any: s == "*"})
	}
	return p
}

func TestRulesAllowBothReadings(t *testing.T) {
	isSecret := refusing(func(name string) bool { return strings.HasPrefix(name, "team/secret/") })
	for _, c := range []struct {
		rule  auth.Rule
		names []string
	}{
		{auth.Claims{pathOf(false, "team", "*")}, []string{`team/secret\a`}},
		{auth.Claims{auth.Not{Condition: pathOf(true, "team", "secret")}}, []string{`team\secret/a`, `\team/secret/a`}},
		{isSecret, []string{`team/secret\a`, "team//secret/a", "./team/secret/a", "x/../team/secret/a"}},
	} {
		rules := []auth.Rule{c.rule}
		other, aws := startNamed(t, serve.Route{}, rules), startNamed(t, serve.Route{LiteralNames: true}, rules)
		aws.hold(7, c.names...)
		for _, name := range c.names {
			for _, kind := range objectKinds {
				other.use(kind, name, 403)
				aws.use(kind, name, 200)
			}
		}
	}
}

func TestAFormStaysWithinItsPolicy(t *testing.T) {
	for name, want := range map[string]int{"user/a/../b": 204, "user//b": 204, "user/../index.html": 403} {
		f, _ := gatewaytest.StartWritable(t)
		form := gatewaytest.ValidForm(func(u *gatewaytest.Form) { u.Fields[1] = name })
		if got := f.Post(&form); got.Status != want {
			t.Errorf("%q: got %d, want %d\n%s", name, got.Status, want, got.Body)
		}
	}
}

func TestAFinalSlashGivesNoRefusedFile(t *testing.T) {
	isBackup := refusing(func(name string) bool { return strings.HasSuffix(name, ".bak") })
	for _, start := range []func(serve.Route) named{
		func(r serve.Route) named { return startNamed(t, r, []auth.Rule{isBackup}) },
		func(r serve.Route) named {
			return startNamed(t, r, []auth.Rule{auth.Claims{auth.Not{Condition: pathOf(false, "a.bak")}}})
		},
		func(r serve.Route) named { return startNamed(t, r, nil, hooks.Request{Match: "*.bak", Deny: true}) },
		func(r serve.Route) named {
			return startNamed(t, r, nil, hooks.Request{When: "key.endsWith('.bak')", Deny: true})
		},
	} {
		other, aws := start(serve.Route{}), start(serve.Route{LiteralNames: true})
		other.hold(7, "a.bak", "a.bak/")
		aws.hold(7, "a.bak", "a.bak/")
		for _, kind := range objectKinds {
			other.use(kind, "a.bak/", 403)
			aws.use(kind, "a.bak/", 200)
		}
	}
}

func TestAClientKeepsTheObjectOfItsOwnFolder(t *testing.T) {
	for _, n := range []named{
		startNamed(t, serve.Route{}, []auth.Rule{auth.Claims{pathOf(true, "team")}}),
		startNamed(t, serve.Route{}, []auth.Rule{refusing(func(name string) bool { return !strings.HasPrefix(name, "team/") })}),
		startNamed(t, serve.Route{}, nil, hooks.Request{When: "!key.startsWith('team/')", Deny: true}),
	} {
		n.hold(0, "team/")
		for _, kind := range append(objectKinds, "versions") {
			n.use(kind, "team/", 200)
		}
	}
}

func TestAWebServerShowsNoFolderWithHiddenNames(t *testing.T) {
	folders := []string{"sub/", "sub/.", "sub//", "sub/./", `sub\`, ".", "/"}
	server := serve.Route{WebServer: true}
	hiding := startNamed(t, server, nil, hooks.Request{Match: "*.bak", Deny: true, Hide: true},
		hooks.Request{Match: "alias", Rewrite: "'sub/'"})
	hiding.hold(7, append(folders, "sub/a")...)
	for _, name := range append(folders, "alias") {
		hiding.use("GET", name, 403)
	}
	hiding.use("versions", "", 403)
	hiding.use("GET", "sub/a", 200)

	denying := startNamed(t, server, nil, hooks.Request{Match: "*.bak", Deny: true})
	denying.hold(7, "sub/")
	denying.use("GET", "sub/", 200)

	server.IndexDocument = "index.html"
	site := startNamed(t, server, nil, hooks.Request{Match: "*.bak", Deny: true, Hide: true})
	site.hold(7, "sub/index.html")
	site.use("GET", "sub/", 200)
}

func TestASignedCopyReadsNoDeniedSource(t *testing.T) {
	f, _ := gatewaytest.StartDelegated(t, nil, func(r *serve.Route) {
		r.Hooks = mustHook(t, hooks.Options{Request: []hooks.Request{{Match: "secret/*", Deny: true}, {Match: "*.bak", Deny: true}}})
	})
	for source, want := range map[string]int{
		"acme/open": 200, "./acme/secret/a": 403, "//acme/secret/a": 403, `acme%5Csecret/a`: 403, "acme/a.bak/": 403,
	} {
		r := f.NewRequest("PUT", "/acme/copy", "", http.Header{"X-Amz-Copy-Source": {source}})
		r.Host = "s3.test"
		signer := gatewaytest.Alice
		signer.Payload = sigtest.Hash("")
		signer.Sign(r)
		if got := f.Send(r); got.Status != want {
			t.Errorf("%q: got %d, want %d\n%s", source, got.Status, want, got.Body)
		}
	}
}
