package sessions

import (
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

func TestManualsRuleGivesEachNamespaceItsFolder(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/features/sessions.md")
	testkit.Must(t, err)
	reference := regexp.MustCompile(`\$\{[^}]*namespace[^}]*\}`).Find(manual)
	type object = map[string]any
	n := start(t, usual())
	for _, rule := range []string{
		`{path: "/` + string(reference) + `/**"}`,
		`{claim: [kubernetes.io, namespace], operator: equals, value: ann}, {path: "/ann/**"}`,
		`{claim: "[kubernetes.io, namespace]", operator: equals, value: ann}, {path: "/ann/**"}`,
	} {
		n.reload(settings{keys: oldKey, bucket: "auth: {enabled: true, sessions: true, jwt: {claims: [" + rule + "]}}"})
		pod := n.session("pod", "kubernetes.io", object{"namespace": "ann"})
		n.get("/ml/ann/a", pod.Sign).is(t, 200, "ann/a")
		n.get("/ml?list-type=2&prefix=ann/", pod.Sign).is(t, 200, "ann/a")
		n.get("/ml/bob/a", pod.Sign).is(t, 403, "AccessDenied")
		lookalike := n.session("pod", "kubernetes.io.namespace", "ann", "[kubernetes.io, namespace]", "ann",
			"kubernetes", object{"io": object{"namespace": "ann"}, "io.namespace": "ann"})
		n.get("/ml/ann/a", lookalike.Sign).is(t, 403, "AccessDenied")
	}
	n.reload(settings{keys: oldKey, bucket: `auth: {enabled: true, sessions: true, jwt: {claims: [{path: "/${org.team}/**"}]}}`})
	n.get("/ml/ann/a", n.session("pod", "org", object{"team": "ann"}).Sign).is(t, 200, "ann/a")
	n.get("/ml/ann/a", n.session("pod", "org.team", "ann").Sign).is(t, 403, "AccessDenied")
}

// A node's own server reads heads of up to 8 KiB, and hands a connection with a larger one to net/http.
func TestLongSessionsWorkWithBothServers(t *testing.T) {
	groups := authtest.Groups(200)
	n := start(t, settings{keys: oldKey, bucket: "auth: {enabled: true, sessions: true, " +
		"jwt: {claims: [{claim: groups, operator: contains, value: " + groups[199] + "}]}}"})
	member := n.session("ann", "groups", groups, "more", authtest.Noise(950))
	if got := len(member.Token); got < 7000 {
		t.Fatalf("got a token of %d bytes, want one that is nearly the longest", got)
	}
	for _, padding := range []int{1, 700, 2000} {
		for _, sign := range []func(*http.Request){member.Sign, presigned(member)} {
			transport.CloseIdleConnections()
			n.get("/ml/ann/a", sign, with("X-Padding", strings.Repeat("a", padding))).is(t, 200, "ann/a")
		}
	}
	n.get("/ml/ann/a", n.session("bob", "groups", groups[:199]).Sign).is(t, 403, "AccessDenied")
}
