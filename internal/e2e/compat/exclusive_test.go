package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/watch"
	"rookery/internal/testkit/web"
)

// exclusive upgrades three nodes that write to an exclusive bucket, and rolls them back. The release must pass over
// what today's council records about writers, both in log entries and in snapshots.
func (l *lab) exclusive(t *testing.T) {
	m := &mixed{t: t, client: watch.NewClient()}
	m.client.HTTP = operatorsClient
	s3 := web.Serve(t, &m.s3)
	buckets := strings.Replace(watch.Buckets(s3.URL, ""), "freshness: {default: 24h}", "profile: exclusive", 1)
	for i := range members {
		sections := strings.NewReplacer("drain: 2s", "drain: 0s", "access: false", "access: false, level: debug")
		m.all = append(m.all, newNode(t, i, sections.Replace(clusterSections(i, gossipKey)), buckets))
		m.all[i].start(l.release)
	}
	m.settle()
	version := m.overwriteAcross(0)
	for _, b := range []build{l.today, l.release} {
		for _, n := range m.all {
			n.stop()
			n.start(b)
			m.settle()
			version = m.overwriteAcross(version)
		}
		if b == l.today {
			m.causeSnapshots()
			version = m.overwriteAcross(version)
		}
	}
}

// overwriteAcross writes a version through each node, and expects it at all nodes. It returns the last version.
func (m *mixed) overwriteAcross(version int) int {
	m.t.Helper()
	for _, writer := range m.all {
		version++
		if err := m.client.Write(m.t.Context(), writer.address+":8080", "index", version); err != nil {
			m.t.Fatalf("%s, %s: %v", writer.name, writer.running.name, err)
		}
		for _, n := range m.all {
			if got, _, err := n.versionThrough(m.client); err != nil || got != version {
				m.t.Fatalf("%s, %s: got version %d (%v), want %d", n.name, n.running.name, got, err, version)
			}
		}
	}
	for _, n := range m.all {
		testkit.Until(m.t, "a hit at "+n.name, func() bool {
			got, isHit, err := n.versionThrough(m.client)
			return err == nil && isHit && got == version
		})
	}
	return version
}

func (n *node) versionThrough(client *watch.Client) (version int, isHit bool, err error) {
	return client.Read(n.t.Context(), n.address+":8080", "index")
}

// causeSnapshots sends large purges until each node has compacted its log.
func (m *mixed) causeSnapshots() {
	m.t.Helper()
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprintf("%0900d", i)
	}
	order, err := json.Marshal(map[string]any{"bucket": watch.Bucket, "keys": keys, "wait": "30s"})
	testkit.Must(m.t, err)
	for _, n := range m.all {
		testkit.Until(m.t, "a snapshot at "+n.name, func() bool {
			n.purge(string(order))
			return strings.Contains(read(m.t, n.process.LogFile()), "snapshot complete")
		})
	}
}
