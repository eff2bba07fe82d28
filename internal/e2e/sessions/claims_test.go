package sessions

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/web"
)

func TestManualsRuleGivesEachNamespaceItsFolder(t *testing.T) {
	manual := testkit.ReadFile(t, "../../../docs/features/sessions.md")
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
		n.Get("/ml/ann/a", pod.Sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/ml?list-type=2&prefix=ann/", pod.Sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/ml/bob/a", pod.Sign).StatusIs(403).BodyContains("AccessDenied")
		lookalike := n.session("pod", "kubernetes.io.namespace", "ann", "[kubernetes.io, namespace]", "ann",
			"kubernetes", object{"io": object{"namespace": "ann"}, "io.namespace": "ann"})
		n.Get("/ml/ann/a", lookalike.Sign).StatusIs(403).BodyContains("AccessDenied")
	}
	n.reload(settings{keys: oldKey, bucket: `auth: {enabled: true, sessions: true, jwt: {claims: [{path: "/${org.team}/**"}]}}`})
	n.Get("/ml/ann/a", n.session("pod", "org", object{"team": "ann"}).Sign).StatusIs(200).BodyContains("ann/a")
	n.Get("/ml/ann/a", n.session("pod", "org.team", "ann").Sign).StatusIs(403).BodyContains("AccessDenied")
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
			n.Get("/ml/ann/a", sign, web.AddHeader("X-Padding", strings.Repeat("a", padding))).StatusIs(200).BodyContains("ann/a")
		}
	}
	n.Get("/ml/ann/a", n.session("bob", "groups", groups[:199]).Sign).StatusIs(403).BodyContains("AccessDenied")
}
