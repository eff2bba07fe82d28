package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
)

func TestStatusShowsTheHealthOfOtherNodes(t *testing.T) {
	env := node(t, func(o *admin.Options) {
		o.Nodes = func(context.Context) []admin.NodeView {
			return []admin.NodeView{{Member: admin.Member{Name: "rook-1"}, Status: &admin.NodeStatus{
				Health: admin.Health{State: admin.HealthDegraded, Reasons: []string{"disk full", "no lease"}},
				Ready:  admin.Ready{Reasons: []string{"joining"}},
			}}}
		}
	})
	if r := rookery(t, env, "status"); r.code != exitDone ||
		!strings.Contains(r.stdout, "-        degraded (disk full; no lease), not ready (joining)\n") {
		t.Errorf("%+v", r)
	}
	var got status
	r := rookery(t, env, "status", "--json")
	err := json.Unmarshal([]byte(r.stdout), &got)
	if err != nil || len(got.Nodes) != 1 || got.Nodes[0].Status.Health.State != admin.HealthDegraded {
		t.Errorf("%v in %+v", err, r)
	}
}

func TestStatusWithoutTheHealthOfOtherNodes(t *testing.T) {
	env := node(t, func(o *admin.Options) {
		o.Nodes = func(context.Context) []admin.NodeView { panic(http.ErrAbortHandler) }
	})
	r := rookery(t, env, "status")
	if r.code != exitDone || !strings.Contains(r.stdout, "the health of the members is unknown: ") ||
		!strings.Contains(r.stdout, "corrupt ") {
		t.Errorf("%+v", r)
	}
}

func TestStatusWorksWhileTheFileHasAFault(t *testing.T) {
	env := node(t, func(*admin.Options) {})
	address, err := url.Parse(env["ROOKERY_ADMIN"])
	testkit.Must(t, err)
	listener := fmt.Sprintf("admin:\n  port: %s\n\n# the token\n  token: %q\n", address.Port(), env["ROOKERY_TOKEN"])
	const buckets = "buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}]\n"
	for _, c := range []struct {
		text, want string
		code       int
	}{
		{listener + "buckets: [{name: b, write: true, s3: {bucket: b}, auth: {enabled: false}}]", "did you mean writes?", exitDone},
		{listener + "buckets: [{name: \"${UNSET}\", s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}]", "UNSET", exitDone},
		{"node: {name: [n\n" + listener + buckets, "not YAML", exitDone},
		{listener + "buckets:\n  - name: b\n   s3: {", "not YAML", exitDone},
		{listener + "  colour: red\n" + buckets, "admin.colour: unknown key", exitDone},
		{listener + "  address: [a]\n" + buckets, "admin.address", exitFailed},
		{strings.Replace(listener, "token:", "tokn:", 1) + buckets, "did you mean token?", exitFailed},
	} {
		file := writeConfig(t, c.text)
		for _, flags := range [][]string{{"--admin", address.String()}, {"--config", file}, {"--config", file, "--json"}} {
			var out bytes.Buffer
			p := &process{stdout: &out, stderr: &out, packagedConfig: file, getenv: noVariables}
			code := runCommand(t.Context(), append([]string{"status"}, flags...), p)
			if code != c.code || !strings.Contains(out.String(), c.want) || !strings.Contains(out.String(), file+":") {
				t.Errorf("%v with %q: got %d and %s, want %d and %q", flags, c.text, code, &out, c.code, c.want)
			}
		}
	}
}

func TestStatusShowsRefusingBucketsAndConfirmedHits(t *testing.T) {
	own := &admin.NodeStatus{Traffic: admin.Traffic{Details: admin.TrafficDetails{Confirmed: admin.ConfirmedHits{Hot: 2, Disk: 5}}}}
	s := status{
		Health: admin.Health{Node: "rook-1"}, Refusing: []admin.Refusing{{Text: "Bucket b refuses most requests"}},
		Nodes: []admin.NodeView{{Member: admin.Member{Name: "rook-1"}, Status: own}}, Warnings: []string{"Too few."},
	}
	for _, want := range []string{"refusing Bucket b refuses most requests", "warning Too few.", "revalidated 7 of its clients' hits"} {
		if got := s.text(); !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestStatusSaysWhichBucketsAreFollowed(t *testing.T) {
	since := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	s := status{Health: admin.Health{Followed: []admin.Followed{
		{Bucket: "a", IsFollowed: true, Since: since}, {Bucket: "b", Since: since, Reason: "no right"},
	}}}
	const want = "bucket a is followed since 2027-01-02 03:04:05 UTC bucket b is not followed since 2027-01-02 03:04:05 UTC: no right"
	if got := s.text(); !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

func TestHealthLineMentionsRefusedRequests(t *testing.T) {
	for _, health := range []admin.Health{{State: "ok"}, {State: "degraded", Reasons: []string{"disk full"}}} {
		for _, refusing := range [][]admin.Refusing{nil, {{Bucket: "b"}}, {{Bucket: ""}}} {
			s := status{Health: health, Refusing: refusing}
			got, want := strings.Split(s.text(), "\n")[1], len(refusing) > 0
			if strings.Fields(got)[1] != string(health.State) || strings.Contains(got, "refuses requests") != want {
				t.Errorf("got %q, want the state %s, and refused requests: %t", got, health.State, want)
			}
		}
	}
}

func TestHealthLineMentionsFailedMembers(t *testing.T) {
	for state, want := range map[string]string{
		"joining": "ok", "ready": "ok", "draining": "ok",
		"failed": "ok for the node itself; the cluster needs attention, see below",
	} {
		s := status{Health: admin.Health{State: admin.HealthOK}}
		s.Cluster.Members = []admin.Member{{Name: "rook-0", State: "ready"}, {Name: "rook-1", State: state}}
		if got := strings.Join(strings.Fields(strings.Split(s.text(), "\n")[1]), " "); got != "health "+want {
			t.Errorf("with a member that is %s: got %q, want the health %q", state, got, want)
		}
	}
}
