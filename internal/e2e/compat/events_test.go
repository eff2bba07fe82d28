package compat

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/url"
	"os"
	"slices"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/watch"
	"rookery/internal/testkit/web"
)

// mixed is a cluster whose first node may be of today's build, with events.
type mixed struct {
	t      *testing.T
	all    []*node
	s3     watch.Store
	client *watch.Client
}

// events lets one node of today's build send events among nodes of the release, under a leader of each build. Then it
// rolls that node back.
func (l *lab) events(t *testing.T) {
	m := &mixed{t: t, client: watch.NewClient()}
	m.client.HTTP = operatorsClient
	s3 := web.Serve(t, &m.s3)
	key := make([]byte, 32)
	rand.Read(key)
	const events = "events: true,"
	for i := range members {
		more, b := "", l.release
		if i == 0 {
			more, b = events, l.today
		}
		m.all = append(m.all, newNode(t, i, clusterSections(i, base64.StdEncoding.EncodeToString(key)), watch.Buckets(s3.URL, more)))
		m.all[i].start(b)
	}
	for _, leader := range l.both() {
		m.elect(leader)
		t.Logf("%d events under a leader of %s", m.follow(leader == l.today), leader.name)
	}

	var cached pattern.Object
	for cached.Bucket = watch.Bucket; cached.Key == "" || ownerOf(t, m.all, cached) != m.all[0] && !t.Failed(); {
		cached.Key = rand.Text()
	}
	m.s3.Set(cached.Key, 1)
	m.allRead(cached.Key, 1)
	testkit.Until(t, "the object is on the disk", func() bool { return m.all[0].stored(cached) })

	m.all[0].stop()
	text := testkit.ReadFile(t, m.all[0].file)
	testkit.Must(t, os.WriteFile(m.all[0].file, bytes.Replace(text, []byte(events), nil, 1), 0o600))
	m.all[0].start(l.release)
	m.settle()
	if !m.all[0].stored(cached) {
		t.Error("the rollback lost the cache")
	}
	m.allRead(cached.Key, 1)
	m.change(func(*node, string, string) {})
}

func (m *mixed) settle() {
	for _, n := range m.all {
		n.serves(members)
		testkit.Until(m.t, "all nodes vote, so that the leader may be killed", func() bool {
			var seen admin.Cluster
			n.callAdmin(http.MethodGet, "/admin/cluster", "", &seen)
			return len(seen.Council.Voters) == members
		})
	}
}

// elect kills leaders until one of the wanted build is elected.
func (m *mixed) elect(want build) {
	for range 30 {
		m.settle()
		at := m.leader(m.all[0], nil)
		if m.all[at].running == want {
			return
		}
		testkit.Must(m.t, m.all[at].process.Kill())
		m.leader(m.all[(at+1)%members], m.all[at])
		m.all[at].start(m.all[at].running)
	}
	m.t.Fatalf("no node of %s was elected", want.name)
}

// leader waits until a node reports another leader than the former one, and returns its index.
func (m *mixed) leader(asked, former *node) (at int) {
	testkit.Until(m.t, "a new leader", func() bool {
		var seen admin.Cluster
		asked.callAdmin(http.MethodGet, "/admin/cluster", "", &seen)
		at = slices.IndexFunc(m.all, func(n *node) bool { return n.name == seen.Council.Leader })
		return at >= 0 && m.all[at] != former
	})
	return at
}

// follow expects an event for each change, and returns their number. The release drops the details of writes, both
// as the writer's node and as the leader.
func (m *mixed) follow(leaderHasDetails bool) (count int) {
	ctx, cancel := context.WithTimeout(m.t.Context(), 2*awaitTimeout)
	defer cancel()
	stream, err := m.client.Open(ctx, m.all[0].address+":8080", watch.SSE, url.Values{})
	testkit.Must(m.t, err)
	defer stream.Close()
	m.change(func(through *node, key, kind string) {
		if kind == "created" && (!leaderHasDetails || through != m.all[0]) {
			kind = "changed"
		}
		if got, err := stream.NextEvent(); err != nil || got.Type != kind || got.Key != key {
			m.t.Fatalf("through %s: got %+v (%v), want %s of %s", through.name, got, err, kind, key)
		}
		count++
	})
	return count
}

// change replaces an object through each node: by a write, and at S3 with each kind of purge. After each change, it
// calls expect, and all nodes must return the new version.
func (m *mixed) change(expect func(through *node, key, kind string)) {
	for _, n := range m.all {
		key, version := n.name, m.s3.Version(n.name)+1
		testkit.Must(m.t, m.client.Write(m.t.Context(), n.address+":8080", key, version))
		expect(n, key, "created")
		m.allRead(key, version)
		for _, p := range []struct{ scope, kind string }{{"key", "changed"}, {"prefix", "purged"}} {
			version++
			m.s3.Set(key, version)
			n.purge(`{"bucket": "` + watch.Bucket + `", "` + p.scope + `": "` + key + `", "wait": "1m"}`)
			expect(n, key, p.kind)
			m.allRead(key, version)
		}
	}
}

func (m *mixed) allRead(key string, want int) {
	m.t.Helper()
	for _, n := range m.all {
		if got, _, err := m.client.Read(m.t.Context(), n.address+":8080", key); err != nil || got != want {
			m.t.Errorf("%s, %s, returns version %d of %s (%v), want %d", n.name, n.running.name, got, key, err, want)
		}
	}
}
