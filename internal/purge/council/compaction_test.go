package council

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLogOfLongEntriesIsCompacted purges long names in few entries. No log grows far
// beyond its bound, and the purge marks survive a restart.
func TestLogOfLongEntriesIsCompacted(t *testing.T) {
	const bound = 64 << 10
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.SnapshotBytes = bound }
		nodes := w.start(3)
		w.settle(3)
		name := func(purge, i int) string { return fmt.Sprint(purge, " ", i, strings.Repeat("x", 1000)) }
		for i := range sized(500, 50) { // many short entries first, so that a fixed share of the entries would keep too many long ones
			if _, err := nodes[0].Purge(t.Context(), order(fmt.Sprint("short ", i), "short"), time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		purges, names := sized(60, 20), 10
		for i := range purges {
			var all []string
			for j := range names {
				all = append(all, name(i, j))
			}
			if _, err := nodes[i%3].Purge(t.Context(), order(fmt.Sprint(i), all...), time.Minute); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // for compactions that have begun
			for _, n := range nodes {
				if size := logBytes(t, n); size > 2*bound {
					t.Fatalf("after %d purges the log of %s has %d bytes, want compaction at %d", i+1, n.name, size, bound)
				}
			}
		}
		for _, n := range nodes {
			w.stop(n)
		}
		for _, n := range nodes {
			w.open(n)
		}
		w.settle(3)
		for i := range purges {
			for _, n := range nodes {
				if n.purgeMark(name(i, names-1)) == 0 {
					t.Errorf("%s has lost the mark of purge %d", n.name, i)
				}
			}
		}
	})
}

func logBytes(t *testing.T, n *node) (size int) {
	keys := span(logKeys)
	if err := n.disk.Scan(keys[0], keys[1], func(_, value []byte) bool {
		size += len(value)
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return size
}
