package compat

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const (
	members = 3
	// The minimum numbers of reads and purges between two restarts.
	readsBetween, purgesBetween = 500, 10
)

// cluster upgrades three nodes of the release one after another and rolls them back, under a load that verifies
// every byte. Their file needs the changelog's upgrade steps, and then serves both directions.
func (l *lab) cluster(t *testing.T) {
	s3 := s3test.Start(t)
	key := make([]byte, 32)
	rand.Read(key)
	buckets := fmt.Sprintf(`  - {name: across, s3: {bucket: across, endpoint: %[1]q, anonymous: true}}
  - name: load
    s3: {bucket: load, endpoint: %[1]q, anonymous: true,
      replicas: [{name: far, bucket: load, endpoint: %[1]q, anonymous: true}]}
`, s3.URL)
	var all []*node
	for i := range members {
		all = append(all, newNode(t, i, clusterSections(i, base64.StdEncoding.EncodeToString(key)), buckets))
	}
	for _, n := range all {
		n.start(l.release)
	}
	for _, n := range all {
		n.serves(members)
	}
	load := startLoad(t, s3, all)
	load.goesOn()
	for _, n := range all {
		l.followUpgradeSteps(n)
	}
	for _, b := range []build{l.today, l.release} {
		for _, n := range all {
			n.stop()
			n.start(b)
			for _, one := range all {
				one.serves(members)
			}
			readAcross(t, s3, all)
			if b == l.today {
				warmAcross(t, s3, n)
			}
			if b == l.today && n == all[1] { // two nodes of today's build, and one of the release
				fetchInParallelAcross(t, s3, all)
			}
			load.goesOn()
			t.Logf("%s is %s: %v", n.name, b.name, load)
		}
	}
	load.end()
}

func clusterSections(index int, key string) string {
	var join []string
	for i := range members {
		if i != index {
			join = append(join, strconv.Quote(address(i)+":7946"))
		}
	}
	return fmt.Sprintf(`server: {address: %[1]s, drain: 2s}
cluster: {bind: "%[1]s:7946", peer_bind: "%[1]s:7947", join: [%s], gossip_key: %q, expect: %d, lease: 2s}
log: {access: false}
`, address(index), strings.Join(join, ", "), key, members)
}

// readAcross lets every node read from every other. S3 must send each object once, to its owner, and all nodes
// must agree on that owner.
func readAcross(t *testing.T, s3 *s3test.Server, all []*node) {
	t.Helper()
	for owner, o := range oneForEachOwner(t, all, rangedBytes) {
		rangeAcross(t, s3, all, o, owner)
	}
	for owner, o := range oneForEachOwner(t, all, hotMost+1) {
		s3.Put(o, s3test.Meta{})
		owner.read(o, "MISS")
		for _, n := range all {
			n.read(o, "") // on a busy machine a node may briefly lack a lease, and revalidate the object
		}
		if sent, _ := s3.Bytes(o.Bucket, o.Key); sent != o.Size {
			t.Errorf("S3 sent %d bytes of an object of %d that %s (%s) owns: the others did not read from it",
				sent, o.Size, owner.name, owner.running.name)
		}
	}
}

// fetchInParallelAcross reads large objects from a slow S3 through a node that does not own them. Today's
// nodes then ask the owner for parallel fetches, which a release does not support.
func fetchInParallelAcross(t *testing.T, s3 *s3test.Server, all []*node) {
	t.Helper()
	s3.Limit(40e6)
	defer s3.Limit(0)
	for owner, o := range oneForEachOwner(t, all, 32<<20) {
		s3.Put(o, s3test.Meta{})
		all[(slices.Index(all, owner)+1)%len(all)].read(o, "")
		if _, sent := s3.Bytes(o.Bucket, o.Key); sent > o.Size*3/2 { // a GET that is closed early loses what its socket holds
			t.Errorf("S3 sent %d bytes of an object of %d that %s (%s) owns", sent, o.Size, owner.name, owner.running.name)
		}
	}
}

// oneForEachOwner returns a new object for each node to own.
func oneForEachOwner(t *testing.T, all []*node, size int64) map[*node]pattern.Object {
	t.Helper()
	owned := make(map[*node]pattern.Object)
	for len(owned) < len(all) {
		o := pattern.Object{Bucket: "across", Key: rand.Text(), Size: size}
		owner := ownerOf(t, all, object.Key{Bucket: o.Bucket, Name: o.Key})
		if owner == nil {
			return nil
		}
		owned[owner] = o
	}
	return owned
}

// ownerOf asks all nodes who owns an object.
func ownerOf(t *testing.T, all []*node, key object.Key) (owner *node) {
	t.Helper()
	query := url.Values{"key": {key.Bucket + ":" + key.Name}, "versionId": {key.Version}}
	first := ""
	for i, n := range all {
		var ring admin.Ring
		status := n.callAdmin(http.MethodGet, "/admin/ring?"+query.Encode(), "", &ring)
		if i == 0 {
			first = ring.Owner
		}
		if status != http.StatusOK || ring.Owner == "" || ring.Owner != first {
			t.Errorf("%s (%s) says %d, and that %q owns %s; %s (%s) says %q",
				n.name, n.running.name, status, ring.Owner, key.Name, all[0].name, all[0].running.name, first)
			return nil
		}
		if n.name == ring.Owner {
			owner = n
		}
	}
	return owner
}

// warmAcross prewarms objects from a node of today's build.
func warmAcross(t *testing.T, s3 *s3test.Server, n *node) {
	t.Helper()
	prefix := rand.Text() + "/"
	var all []pattern.Object
	for i := range 30 {
		all = append(all, pattern.Object{Bucket: "across", Key: fmt.Sprintf("%s%d", prefix, i), Size: hotMost + 1})
		s3.Put(all[i], s3test.Meta{})
	}
	var task prewarm.Task
	status := n.callAdmin(http.MethodPost, "/admin/cache/prewarm", `{"bucket":"across","prefix":"`+prefix+`"}`, &task)
	if status != http.StatusAccepted {
		t.Errorf("%s: prewarming: status %d", n.name, status)
		return
	}
	testkit.Until(t, "prewarming has ended", func() bool {
		n.callAdmin(http.MethodGet, "/admin/cache/prewarm/"+task.ID, "", &task)
		return task.State.Ended()
	})
	if task.State != prewarm.Complete || task.Objects != int64(len(all)) || task.Failed != 0 {
		t.Errorf("%s: %+v", n.name, task)
	}
	for _, o := range all {
		if sent, _ := s3.Bytes(o.Bucket, o.Key); sent != o.Size {
			t.Errorf("S3 sent %d bytes of an object of %d", sent, o.Size)
		}
	}
}
