package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"rookery/cluster"
	"rookery/internal/peer/mesh"
)

// startMeshes starts a mesh for each member. Pipes connect them.
func startMeshes(t *testing.T, list []cluster.Member, register func(*mesh.Mesh)) map[string]*mesh.Mesh {
	var members mesh.Members
	members.Set(list)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	all := map[string]*mesh.Mesh{}
	dial := func(_ context.Context, node, _ string) (net.Conn, error) {
		client, server := net.Pipe()
		running.Go(func() { all[node].ServeConn(server) })
		return client, nil
	}
	for _, member := range list {
		m := mesh.New(mesh.Options{Self: member.Name, Members: &members, Dial: dial, Log: slog.New(slog.DiscardHandler)})
		all[member.Name] = m
		register(m)
		running.Go(func() {
			if err := m.Serve(); !errors.Is(err, http.ErrServerClosed) {
				t.Error(err)
			}
		})
		t.Cleanup(func() { m.Close() })
	}
	return all
}

func TestGatherHasAValueOrAReasonForEachMember(t *testing.T) {
	all := startMeshes(t, []cluster.Member{
		{Name: "self", State: cluster.Ready, PeerAddress: "pipe"},
		{Name: "ready", State: cluster.Ready, PeerAddress: "pipe"},
		{Name: "old", State: cluster.Ready, PeerAddress: "pipe"},
		{Name: "nowhere", State: cluster.Ready},
		{Name: "failed", State: cluster.Failed, PeerAddress: "pipe"},
		{Name: "draining", State: cluster.Draining, PeerAddress: "pipe"},
	}, func(m *mesh.Mesh) {
		if m.Self() != "old" {
			m.HandleJSON("/name", func(q url.Values) any { return q.Get("prefix") + m.Self() })
		}
	})
	var got []string
	for _, r := range mesh.Gather(t.Context(), all["self"], "/name", url.Values{"prefix": {"node "}}, "own") {
		got = append(got, fmt.Sprintf("%s: %q, %v", r.Node, r.Value, r.Err))
	}
	want := []string{
		`draining: "node draining", <nil>`,
		`failed: "", the node has failed`,
		`nowhere: "", the node's address is not known`,
		`old: "", ` + mesh.ErrNoPath.Error(),
		`ready: "node ready", <nil>`,
		`self: "own", <nil>`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestAHungNodeGetsAPlainReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startMeshes(t, []cluster.Member{
			{Name: "self", State: cluster.Ready, PeerAddress: "pipe"}, {Name: "hung", State: cluster.Ready, PeerAddress: "pipe"},
		}, func(m *mesh.Mesh) {
			m.Mux().HandleFunc("/name", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		})
		const want = "the node has not responded in time"
		if got := mesh.Gather(t.Context(), all["self"], "/name", nil, "own")[0].Err; got == nil || got.Error() != want {
			t.Errorf("got %v, want %q", got, want)
		}
	})
}
