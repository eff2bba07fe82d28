package node_test

import (
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
)

// The ETag stays the same, so S3 would confirm the old bytes.
func TestARestoredRecordUndoesNoPurge(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, alone, tiers)
		meta := withTags("red")
		meta.ETag = `"same"`
		for _, scope := range []purge.Scope{objectScope("k"), tagScope("red"), everything} {
			c.purge(everything)
			c.expect(get("k"), c.put("k", "old", 500_000, meta), object.Miss, object.SourceOrigin)
			restore := c.backUp()
			o := c.put("k", "new", 500_000, meta)
			c.purge(scope)
			c.replaceNodes()
			c.expect(get("k"), o, object.Miss, object.SourceOrigin)
			restore()
			c.replaceNodes()
			c.expect(head("k"), o, object.Miss, object.SourceOrigin)
			c.expect(get("k"), o, object.Miss, object.SourceOrigin) // the stored info is alive, the record's bytes are not
			c.replaceNodes()
			c.expect(get("k"), o, object.Hit, object.SourceRedis)
		}
	})
}

func TestALateWriteUndoesNoPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{})
		c.tier.onPut = func() { c.purge(objectScope("k")) }
		c.expect(get("k"), c.put("k", "1", 1000, s3test.Meta{}), object.Miss, object.SourceOrigin)
		c.tier.onPut = nil
		c.replaceNodes()
		c.expect(get("k"), c.put("k", "2", 1000, s3test.Meta{}), object.Miss, object.SourceOrigin)
	})
}

// The record's writer had applied more of the log than its reader.
func TestARecordsPurgeIndexIsLowered(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{})
		o := c.put("k", "1", 1000, s3test.Meta{})
		c.expect(get("k"), o, object.Miss, object.SourceOrigin)
		c.states["alone"] = leasedState(50)
		c.replaceNodes()
		if res := c.nodes["alone"].read(t, get("k"), o); res.Source != object.SourceRedis || res.Info.PurgeIndex.Applied != 50 {
			t.Errorf("from %v with the purge index %d, want 50", res.Source, res.Info.PurgeIndex.Applied)
		}
	})
}

func TestRecordOfAReplacedObject(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, alone, tiers)
		for _, key := range []string{"own", "other", "deleted"} {
			c.expect(get(key), c.put(key, "1", 1000, s3test.Meta{}), object.Miss, object.SourceOrigin)
		}
		restore := c.backUp()
		own, other := c.put("own", "2", 1000, s3test.Meta{}), c.put("other", "2", 1000, s3test.Meta{})
		c.s3.Delete(bucket, "deleted")
		c.replaceNodes()
		c.states["alone"].AddPending(writeOf("own"))
		c.expect(get("own"), own, object.Miss, object.SourceOrigin)
		if c.replaced != 1 {
			t.Errorf("%d purges for the replaced version, want 1", c.replaced)
		}
		restore()
		c.joinCouncil(2)
		c.replaceNodes()
		c.expect(get("other"), other, object.Miss, object.SourceOrigin)
		c.expectRequests("other", 1, 1)
		c.nodes["alone"].expectStatus(t, get("deleted"), 404)
		if c.replaced != 1 {
			t.Error("a record of another council has caused a purge, which cannot cover it")
		}
	})
}

// The node has nothing stored, and no purge covers the fresh record.
func TestARecordIsNotOlderThanWhatTheNodeHasSeen(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{NoDisk: true, NoMemory: true})
		for _, key := range []string{"listed", "read"} {
			c.expect(get(key), c.put(key, "1", 1000, s3test.Meta{}), object.Miss, object.SourceOrigin)
		}
		listed, read := c.put("listed", "2", 1000, s3test.Meta{}), c.put("read", "2", 1000, s3test.Meta{})
		c.tier.isDown = true
		c.expect(get("read"), read, object.Miss, object.SourceOrigin)
		c.tier.isDown = false
		c.expect(get("read"), read, object.Miss, object.SourceOrigin)

		c.replaceNodes()
		c.nodes["alone"].ApplyListing(&object.Listing{
			Bucket: bucket, Sent: c.clock.now(), Entries: []object.ListEntry{{Name: "listed", ETag: s3test.ETag(listed), Size: 1000}},
		})
		c.clock.pass(time.Minute)
		c.expect(get("listed"), listed, object.Miss, object.SourceOrigin)
		c.expect(get("listed"), listed, object.Hit, object.SourceRedis)
	})
}
