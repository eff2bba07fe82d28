package inprocess

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPeerEncryptionNone sets `cluster.peer_encryption: none` on one node and on both.
func TestPeerEncryptionNone(t *testing.T) {
	for _, x := range []struct {
		name string
		none map[string]bool
	}{
		{"on one of two nodes", map[string]bool{"rook-1": true}},
		{"both", map[string]bool{"rook-0": true, "rook-1": true}},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
				if x.none[cfg.Node.Name] {
					cfg.Cluster.PeerEncryption = "none"
				}
			})
			o := c.put("o", 3*mib+5000, s3test.Meta{})
			owner, others := c.owner(o.Key, 0)
			c.read(owner, o)
			c.read(others[0], o)
			c.fetchedOnce(o)
			want := 0.0
			if len(x.none) == 2 {
				want = 3 * mib // the last 5,000 bytes are sent within TLS, which is cheaper
			}
			if got := c.metrics(others[0])[`rookery_peer_clear_bytes_total{role="client"}`]; got != want {
				t.Errorf("%v bytes came outside of TLS, want %v", got, want)
			}
		})
	}
}

// TestCorruptChunkOnTheOwner damages a chunk that the owner sends to another node directly from
// its file. No client receives the damaged bytes, and the owner detects the damage when the
// other node requests the chunk again.
func TestCorruptChunkOnTheOwner(t *testing.T) {
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) { cfg.Cluster.PeerEncryption = "none" })
	o := c.put("o", 3*mib, s3test.Meta{})
	owner, others := c.owner(o.Key, 0)
	c.read(owner, o)
	damage(t, c.Dirs[owner], o, mib+3*object.BlockBytes+7)
	for range 2 {
		c.read(others[0], o)
	}
	if c.metrics(owner)["rookery_corrupt_records_total"] == 0 { // the scrubber may count the record again
		t.Error("the owner has not detected the damage")
	}
}

// damage changes one byte of an object in a node's files, once the node has written all of it.
func damage(t *testing.T, dir string, o pattern.Object, at int64) {
	t.Helper()
	findInSegments(t, dir, o.Bytes(o.Size-64, o.Size))
	right := o.Bytes(at, at+64)
	name, offset := findInSegments(t, dir, right)
	file, err := os.OpenFile(name, os.O_RDWR, 0)
	testkit.Must(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte{^right[0]}, int64(offset))
	testkit.Must(t, err)
}

// findInSegments waits until a node's files have some bytes, and returns where.
func findInSegments(t *testing.T, dir string, wanted []byte) (name string, offset int) {
	t.Helper()
	testkit.Until(t, "the bytes are in a segment", func() bool {
		files, err := filepath.Glob(filepath.Join(dir, "cache", "segments", "*.seg"))
		testkit.Must(t, err)
		for _, name = range files {
			text := testkit.ReadFile(t, name)
			if offset = bytes.Index(text, wanted); offset >= 0 {
				return true
			}
		}
		return false
	})
	return name, offset
}

const uncheckedBytes = `rookery_peer_unchecked_bytes_total{role="client"}`

func withoutChecksums(cfg *config.Config, _ *run.Options) {
	cfg.Cluster.PeerEncryption, cfg.Cluster.PeerChecksums = "none", false
	cfg.Cache.MemoryObjectBytes, cfg.Cache.DiskBytes, cfg.Cluster.Copies = mib, 1024*mib, 0.2
}

// Without checksums between nodes, a client's bytes are passed on. Those that the node keeps still have checksums: an
// object for the hot set, and copies on the disk.
func TestPeerChecksumsOff(t *testing.T) {
	c := newCluster(t, 2, withoutChecksums)
	small := c.put("small", mib, s3test.Meta{})
	owner, others := c.owner(small.Key, 0)
	c.read(owner, small)
	for range 3 {
		c.read(others[0], small)
	}
	if got := c.metrics(others[0])[uncheckedBytes]; got != 0 {
		t.Errorf("%v bytes of an object that fits into memory were unchecked", got)
	}

	large := c.put("large", 5*mib, s3test.Meta{})
	owner, others = c.owner(large.Key, 0)
	c.read(owner, large)
	for range 3 { // the third read starts the copy
		c.read(others[0], large)
	}
	testkit.Until(t, "the node has a copy", func() bool { return c.has(others[0], large, 4) })
	c.read(others[0], large)
	c.fetchedOnce(large)
	if got := c.metrics(others[0])[uncheckedBytes]; got != 3*5*mib {
		t.Errorf("%v bytes were unchecked, want those of three reads", got)
	}
}

// An owner sends no damaged bytes without checksums, even if it has verified them before.
func TestUncheckedBytesAreVerifiedByTheOwner(t *testing.T) {
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		withoutChecksums(cfg, o)
		cfg.Cluster.Copies = 0
	})
	o := c.put("o", 3*mib, s3test.Meta{})
	owner, others := c.owner(o.Key, 0)
	for range 4 {
		c.read(others[0], o)
	}
	damage(t, c.Dirs[owner], o, mib+3*object.BlockBytes+7)
	c.read(others[0], o)
	if c.metrics(owner)["rookery_corrupt_records_total"] == 0 {
		t.Error("the owner has not detected the damage")
	}
}

// Two of four nodes outlive the quorum. One reads a large object from the other, which S3 replaces twice.
func TestPurgesAndLeasesHoldOnEachWayBetweenNodes(t *testing.T) {
	testkit.Slow(t)
	for name, way := range map[string]func(*config.Config, *run.Options){
		"sealed":    func(*config.Config, *run.Options) {},
		"clear":     func(cfg *config.Config, _ *run.Options) { cfg.Cluster.PeerEncryption = "none" },
		"unchecked": withoutChecksums,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 4, func(cfg *config.Config, o *run.Options) {
				shortLeases(cfg, o)
				way(cfg, o)
				cfg.Cluster.Copies = 0
			})
			c.awaitMembers(0, 3)
			council, _ := c.council(0)
			isLost := func(i int) bool { return slices.Contains(council.Voters[:2], nodeName(i)) }
			left := slices.DeleteFunc(c.Running(), isLost)
			owner, reader := left[0], left[1]
			o := c.put(c.ownedKey(owner, bucket), 3*mib, s3test.Meta{})
			c.read(reader, o)

			o.Version = "purged"
			c.S3.Put(o, s3test.Meta{})
			c.purged(reader, `"key": "`+o.Key+`"`)
			c.read(reader, o)

			for _, i := range c.Running() {
				if isLost(i) {
					c.Crash(i)
				}
			}
			testkit.Until(t, "the owner's lease ends", func() bool { _, lease := c.council(owner); return !lease.Held })
			o.Version = "without a lease"
			c.S3.Put(o, s3test.Meta{})
			c.read(reader, o)
		})
	}
}
