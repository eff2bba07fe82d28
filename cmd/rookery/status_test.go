package main

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"rookery/admin"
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
