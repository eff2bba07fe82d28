package certificates

import (
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rookery/internal/auth"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

const ownFolder = `auth: {enabled: true, certificates: {claims: [{path: "/${cn}/**"}]}}`

func TestEveryReadNeedsTheCertificate(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", ownFolder, "index_document: index.html", "error_document: ann/404.html",
		"images: {enabled: true, allow: any}", "compress: {enabled: true, min_size: 1}", "video: {enabled: true}",
		`hooks: {request: [{match: "latest", rewrite: "'ann/a.txt'"}]}`))
	w.put("b/ann/a.txt", strings.Repeat("text ", 100))
	w.put("b/ann/index.html", "home")
	w.put("b/ann/404.html", "ann's error page")
	w.put("b/ann/a.png", string(imagetest.PNG(imagetest.Quadrants(32, 32))))
	w.put("b/ann/a.mp4", string(videotest.Film{}.File().Bytes()))
	ann, gzip := w.as(w.ann), web.AddHeader("Accept-Encoding", "gzip")
	link := func(playlist string) string {
		return "/b/ann/a.mp4" + regexp.MustCompile(`(?m)^[^#\n]*(\?.*)$`).FindStringSubmatch(ann.Get(playlist).StatusIs(200).Text())[1]
	}
	targets := []string{
		"/b/ann/a.txt", "/b/ann/a.txt?tagging", "/b?list-type=2&prefix=ann/", "/b/ann/", "/b/latest", "/b/ann/a.png?w=8",
		"/b/ann/a.mp4?hls", link("/b/ann/a.mp4?hls"), link(link("/b/ann/a.mp4?hls")),
	}
	for _, target := range targets {
		if got := ann.Get(target, gzip).StatusIs(200); strings.HasSuffix(target, "?hls") {
			got.FirstHeaderIs("Cache-Control", "no-cache, private")
		} else {
			got.FirstHeaderIs("Cache-Control", "private")
		}
	}
	ann.Get("/b/ann/a.txt", gzip).FirstHeaderIs("Content-Encoding", "gzip")
	ann.Get("/b/ann/none").StatusIs(404).BodyContains("ann's error page").FirstHeaderIs("Cache-Control", "private")
	ann.Get("/b?list-type=2").StatusIs(403)
	ann.Get("/").StatusIs(200).BodyContains("<Name>b</Name>").FirstHeaderIs("Cache-Control", "private")
	w.revoke(w.ann)
	ann.Get("/").StatusIs(403)
	for _, c := range []*client{ann, w.as(w.bob), w.as(nil)} {
		for _, target := range targets {
			c.Get(target, gzip).StatusIs(403).BodyContains("AccessDenied")
		}
	}
}

func TestClaimsReachWatermarksAndHooks(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", "auth: {enabled: true, public: true, certificates: {}}",
		`images: {enabled: true, watermarks: [{match: "*.png", original_claims: `+ofRender+`,
		  marks: [{type: text, text: SHOP, position: center, opacity: 1, font_size: 12}]}]}`,
		`hooks: {request: [{match: "me", rewrite: "claims.?cn.orValue('guest')"}]}`))
	original := string(imagetest.PNG(imagetest.Quadrants(64, 64)))
	w.put("b/a.png", original)
	w.put("b/bob", "bob's")
	w.put("b/guest", "a guest's")
	ann, bob, guest := w.as(w.ann), w.as(w.bob), w.as(nil)
	ann.Get("/b/a.png").StatusIs(200).BodyContains(original).FirstHeaderIs("Cache-Control", "private")
	if bob.Get("/b/a.png").StatusIs(200).Text() == original ||
		guest.Get("/b/a.png").StatusIs(200).FirstHeaderIs("Cache-Control", "").Text() == original {
		t.Error("the original has no mark")
	}
	bob.Get("/b/me").StatusIs(200).BodyContains("bob's").FirstHeaderIs("Cache-Control", "private")
	guest.Get("/b/me").StatusIs(200).BodyContains("a guest's")
	w.revoke(w.ann)
	ann.Get("/b/a.png").StatusIs(403)
}

func TestClaimsReachPolicyServersAndLimits(t *testing.T) {
	policies := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"result": %t, "allowed": %t}`,
			testkit.ContainsAll(string(body), []string{`"ou":["render"]`, `"scheme":"certificate"`, `"subject":"ann"`}),
			strings.Contains(string(body), `"user":"user:ann"`))
	}))
	defer policies.Close()
	w := start(t, withTLS,
		inproc.Bucket("opa", anyone, "authorization: {type: opa, opa_policy_path: a/b, opa_timeout_ms: 10000, opa_url: "+policies.URL+"}")+
			inproc.Bucket("fga", anyone, "authorization: {type: openfga, openfga_store: 01H0H015178Y2V4CX10C2KGHF4, "+
				"openfga_timeout: 10s, openfga_url: "+policies.URL+"}")+
			inproc.Bucket("limited", anyone, "rate_limits: {per_subject: {bytes_per_second: 1}}"))
	ann, bob := w.as(w.ann), w.as(w.bob)
	for _, name := range []string{"opa", "fga"} {
		w.put(name+"/o", "secret")
		ann.Get("/" + name + "/o").StatusIs(200)
		bob.Get("/" + name + "/o").StatusIs(403)
	}
	w.put("limited/o", strings.Repeat("x", 1<<20))
	ann.Get("/limited/o").StatusIs(200)
	w.as(w.ca.Issue(t, "ann")).Get("/limited/o").StatusIs(429)
	bob.Get("/limited/o").StatusIs(200)
	w.revoke(w.ann) // the cached decisions do not matter
	ann.Get("/opa/o").StatusIs(403)
	ann.Get("/fga/o").StatusIs(403)
}

// follow opens a stream of events, and returns a function that waits for its end.
func (c *client) follow(target string, options ...web.Option) func() {
	c.T.Helper()
	res, err := c.Open(http.MethodGet, target, append(options, web.AddHeader("Accept", "text/event-stream"))...)
	testkit.Must(c.T, err)
	c.T.Cleanup(func() { res.Body.Close() })
	if res.StatusCode != 200 {
		c.T.Fatalf("%s: %d", target, res.StatusCode)
	}
	return func() {
		// This is before the check that each stream gets once a minute.
		defer time.AfterFunc(45*time.Second, func() { res.Body.Close() }).Stop()
		_, err := io.Copy(io.Discard, res.Body)
		testkit.Must(c.T, err)
	}
}

func TestStreamsEndWithTheCertificate(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", "events: true", "auth: {enabled: true, "+tokens+", certificates: {}}")+
		inproc.Bucket("both", "events: true", "auth: {enabled: true, "+tokens+", certificates: {required: true}}"))
	h2 := w.as(w.ann)
	h2.ForceAttemptHTTP2 = true
	ends := []func(){
		w.as(w.ann).follow("/b?events"), h2.follow("/b?events"), w.as(w.ann).follow("/both?events", token(nil)),
		w.as(w.ann).follow("/b?events", boundTo(w.ann)),
	}
	w.as(w.bob).follow("/b?events")
	w.revoke(w.ann)
	for _, end := range ends {
		end()
	}
	w.await("one stream", func() bool { return w.Metrics.GetOrCreateGauge("rookery_event_streams", nil).Get() == 1 })
	refused := w.Metrics.GetOrCreateCounter(`rookery_event_streams_ended_total{reason="refused"}`)
	w.await("four refusals", func() bool { return refused.Get() == 4 })
}

// The guard tells a stream when to end, so no clock has to reach that time.
func TestStreamsExpireWithTheCertificateOrItsList(t *testing.T) {
	w := prepare(t, withTLS, inproc.Bucket("b", "auth: {enabled: true, "+tokens+", certificates: {required: true}}"))
	inAnHour := time.Now().Add(time.Hour).Truncate(time.Second)
	w.write("clients.crl", w.ca.List(t, inAnHour.Add(time.Hour)))
	cfg, _, err := w.load()
	testkit.Must(t, err)
	policy, err := run.PolicyWithoutNode(t.Context(), cfg)
	testkit.Must(t, err)
	brief := w.ca.Issue(t, "eve", func(c *x509.Certificate) { c.NotAfter = inAnHour })
	for h, want := range map[*certtest.Holder]time.Time{brief: inAnHour, w.ann: inAnHour.Add(time.Hour)} {
		r := &auth.Request{Handshake: &auth.Handshake{Chain: h.Chain()}}
		if got := policy.Routes[0].Guard.Expiry(r, &auth.Identity{Scheme: "jwt", Expires: tomorrow}); !got.Equal(want) {
			t.Errorf("%s: got %s, want %s", h.Cert.Subject, got, want)
		}
	}
}

func TestGraphQLAndWebSockets(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", ownFolder, "events: true", "graphql: {enabled: true}",
		`cors: [{allowed_origins: ["https://app.test", "*"], allowed_methods: [GET]}]`))
	w.put("b/ann/o", "secret")
	const size = `{"query": "{object(key: \"ann/o\") {size}}"}`
	json := web.AddHeader("Content-Type", "application/json")
	w.as(w.ann).Do(http.MethodPost, "/b?graphql", web.Body(size), json, web.AddHeader("Origin", "https://app.test")).StatusIs(200).
		BodyContains(`"size":6`)
	w.as(w.bob).Do(http.MethodPost, "/b?graphql", web.Body(size), json).StatusIs(200).BodyContains(`"object":null`, "403")
	w.as(nil).Do(http.MethodPost, "/b?graphql", web.Body(size), json).StatusIs(403)

	dial := func(target, origin string) (*websocket.Conn, error) {
		c := w.as(w.ann)
		conn, _, err := websocket.Dial(t.Context(), c.URL+target, &websocket.DialOptions{
			HTTPClient: &http.Client{Transport: c.Transport}, HTTPHeader: http.Header{"Origin": {origin}},
			Subprotocols: []string{"graphql-transport-ws"},
		})
		if err == nil {
			t.Cleanup(func() { _ = conn.CloseNow() })
		}
		return conn, err
	}
	for _, target := range []string{"/b?graphql", "/b?events&prefix=ann/"} {
		if _, err := dial(target, "https://other.test"); err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("%s from a page that may not send credentials: %v", target, err)
		}
	}
	conn, err := dial("/b?graphql", "https://app.test")
	testkit.Must(t, err)
	ask := func(message string, want ...string) {
		t.Helper()
		if message != "" {
			testkit.Must(t, conn.Write(t.Context(), websocket.MessageText, []byte(message)))
		}
		for {
			_, text, err := conn.Read(t.Context())
			testkit.Must(t, err)
			if strings.Contains(string(text), `"ping"`) || strings.Contains(string(text), `"complete"`) {
				continue
			}
			if !testkit.ContainsAll(string(text), want) {
				t.Fatalf("%s: got %s, want %q", message, text, want)
			}
			return
		}
	}
	ask(`{"type": "connection_init"}`, "connection_ack")
	ask(`{"type": "subscribe", "id": "1", "payload": `+size+`}`, `"size":6`)
	testkit.Must(t, conn.Write(t.Context(), websocket.MessageText,
		[]byte(`{"type": "subscribe", "id": "2", "payload": {"query": "subscription {changes(prefix: \"ann/\") {key}}"}}`)))
	w.await("the subscription", func() bool { return w.Metrics.GetOrCreateGauge("rookery_event_streams", nil).Get() == 2 })
	w.revoke(w.ann)
	ask("", `"id":"2"`, "403")
	ask(`{"type": "subscribe", "id": "3", "payload": `+size+`}`, `"id":"3"`, "403")
}
