package node_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

var alone = []string{"alone"}

// coldRange is a range as the gateway requests it.
func coldRange(key string, first, last int64) *object.ReadRequest {
	req := getRange(key, first, last)
	req.AcceptsPartial = true
	return req
}

func TestEmptyNodesReadFromTheTier(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, three, tiers)
		var all []pattern.Object
		for _, size := range []int64{0, 1000, 300_000, 2*mib + 5, lessUnderRace[int64](16, 3) * mib} {
			o := c.put(fmt.Sprint(size), "1", size, s3test.Meta{})
			c.expect(get(o.Key), o, object.Miss, object.SourceOrigin)
			c.expectRequests(o.Key, 0, 1)
			all = append(all, o)
		}
		for _, request := range []func(pattern.Object) *object.ReadRequest{
			func(o pattern.Object) *object.ReadRequest { return get(o.Key) },
			func(o pattern.Object) *object.ReadRequest { return head(o.Key) },
			func(o pattern.Object) *object.ReadRequest { return coldRange(o.Key, o.Size-10, o.Size-1) },
		} {
			c.replaceNodes()
			for _, o := range all[1:] {
				c.expect(request(o), o, object.Hit, object.SourceRedis)
			}
			c.expect(get("0"), all[0], object.Hit, object.SourceRedis)
			c.expectTraffic(len(all), 0)
			for _, o := range all[:4] {
				_, others := c.owner(o.Key)
				if res := others[0].read(t, get(o.Key), o); res.Outcome != object.Hit {
					t.Errorf("%s through another node: %v", o.Key, res.Outcome)
				}
			}
			if requests := c.s3.Requests(); len(requests) > 0 {
				t.Errorf("S3 got %v", requests)
			}
		}
	})
}

func TestRangesWriteAndReadARecordOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{})
		cold, opened := c.put("cold", "1", 3*mib, s3test.Meta{}), c.put("opened", "1", 3*mib, s3test.Meta{})
		c.expect(head("opened"), opened, object.Miss, object.SourceOrigin)
		c.expectTraffic(1, 0)
		for _, o := range []pattern.Object{cold, opened} {
			c.expect(coldRange(o.Key, mib, mib+9), o, object.Miss, object.SourceOrigin)
		}
		c.replaceNodes()
		for _, o := range []pattern.Object{cold, opened} {
			c.expect(coldRange(o.Key, 10, 19), o, object.Hit, object.SourceRedis)
			c.expect(coldRange(o.Key, 2*mib, 2*mib+9), o, object.Hit, object.SourceDisk)
			c.expectRequests(o.Key, 0, 0)
		}
		c.expectTraffic(2, 0)
		c.expect(head("cold"), cold, object.Revalidated, object.SourceDisk) // the record came from a 206
		c.expectTraffic(2, 1)
	})
}

// Each case keeps the node from trusting a record. S3 confirms it and sends no bytes.
func TestS3ConfirmsARecord(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, alone, tiers)
		for i, doubt := range []func(){
			func() { c.clock.pass(2 * time.Hour) },
			func() { c.clock.pass(-time.Minute) },
			func() { c.soft(everything); c.clock.pass(61 * time.Minute) },
			func() { c.joinCouncil(2) },
		} {
			whole := c.put(fmt.Sprint("whole", i), "1", mib+5, s3test.Meta{})
			part := c.put(fmt.Sprint("part", i), "1", 500_000, s3test.Meta{})
			c.expect(get(whole.Key), whole, object.Miss, object.SourceOrigin)
			c.expect(get(part.Key), part, object.Miss, object.SourceOrigin)
			doubt()
			for _, outcome := range []object.Outcome{object.Revalidated, object.Hit} { // the first read renews the record
				c.replaceNodes()
				c.expect(get(whole.Key), whole, outcome, object.SourceRedis)
				c.expect(coldRange(part.Key, 5, 9), part, outcome, object.SourceRedis)
				requests := map[object.Outcome]int{object.Revalidated: 1}[outcome]
				c.expectRequests(whole.Key, requests, 0)
				c.expectRequests(part.Key, requests, 0)
				c.expectNoBytes(whole.Key)
				c.expectTraffic(2, 2*requests)
			}
		}
	})
}

func TestRecordsWithoutALeaseOrS3(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, alone, tiers)
		o := c.put("k", "1", 1000, s3test.Meta{})
		c.expect(get("k"), o, object.Miss, object.SourceOrigin)
		c.replaceNodes()
		c.clock.pass(time.Hour + time.Second)
		c.expect(get("k"), o, object.Stale, object.SourceRedis) // and S3 confirms it in the background
		c.expectNoBytes("k")
		c.replaceNodes()
		c.expect(get("k"), o, object.Hit, object.SourceRedis)

		c.replaceNodes()
		c.clock.pass(2 * time.Hour)
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		c.expect(get("k"), o, object.Stale, object.SourceRedis)
		c.replaceNodes()
		c.revokeLeases("alone")
		c.nodes["alone"].expectStatus(t, get("k"), 503)
		c.s3.Everything(nil)
		c.replaceNodes()
		for range 3 {
			if res := c.nodes["alone"].read(t, get("k"), o); res.Outcome != object.Revalidated {
				t.Errorf("without a lease: %v", res.Outcome)
			}
		}
		c.expectRequests("k", 3, 0)
		c.expectNoBytes("k")
		if c.rest(); c.tier.puts != 1 {
			t.Errorf("the record was written %d times, want once", c.tier.puts)
		}
	})
}

// A read may get what the tier had before a write, although the write ends first.
func TestReadThatAWriteOvertakesCausesNoSecondWrite(t *testing.T) {
	for name, isRenewal := range map[string]bool{"first write": false, "renewal": true} {
		runInBubble(t, name, func(t *testing.T) {
			c := newTiered(t, alone, object.Tiers{NoDisk: true, NoMemory: true})
			o := c.put("k", "1", 1000, s3test.Meta{})
			if isRenewal {
				c.expect(get("k"), o, object.Miss, object.SourceOrigin)
				c.replaceNodes()
				c.clock.pass(2 * time.Hour)
				c.revokeLeases("alone")
			}
			n, began, end := c.nodes["alone"], make(chan struct{}, 2), make(chan struct{})
			c.tier.onPut = func() { began <- struct{}{}; <-end }
			n.read(t, get("k"), o)
			<-began
			expectAtRest(t, "no record is held", func() bool { return n.HeldRecords() == 0 })
			c.tier.afterGet = sync.OnceFunc(func() { close(end); synctest.Wait() })
			n.read(t, get("k"), o)
			if c.rest(); c.tier.puts != 1 {
				t.Errorf("the record was written %d times, want once", c.tier.puts)
			}
		})
	}
}

func TestReadersShareOneRecord(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{})
		o := c.put("k", "1", 2*mib, s3test.Meta{})
		c.expect(get("k"), o, object.Miss, object.SourceOrigin)
		c.replaceNodes()
		n, begin := c.nodes["alone"], make(chan struct{})
		c.tier.onGet = func() { <-begin }
		var readers sync.WaitGroup
		for range 8 {
			readers.Go(func() { n.read(t, get("k"), o) })
		}
		expectAtRest(t, "all readers wait", func() bool { return n.InfoFetchReaders(get("k").Key) == 8 })
		close(begin)
		readers.Wait()
		c.expectTraffic(1, 0)
		c.expectRequests("k", 0, 0)
		if reads := n.Reads()[bucket]; reads.Redis != 8 || reads.Misses != 0 {
			t.Errorf("counted %+v", reads)
		}
		expectAtRest(t, "the memory is free", func() bool { _, held := n.Flights(); return held == 0 })
	})
}

func TestWhatTheTierNeverGets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{}, func(o *node.Options) { o.FlightBytes = 4 * mib })
		n := c.nodes["alone"]
		control := func(value string) s3test.Meta { return s3test.Meta{Header: http.Header{"Cache-Control": {value}}} }
		for _, o := range []pattern.Object{
			c.put("no-store", "1", 10, control("no-store")), c.put("private", "1", 10, control("private")),
			c.put("weak", "1", 10, s3test.Meta{ETag: `W/"1"`}), c.put("no ETag", "1", 10, s3test.Meta{NoETag: true}),
			c.put("above a quarter of the memory", "1", mib+1, s3test.Meta{}),
		} {
			n.read(t, get(o.Key), o)
		}
		n.expectStatus(t, get("missing"), 404)
		unstored := get("unstored")
		unstored.CacheControl = &object.CacheControl{NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
		n.read(t, unstored, c.put("unstored", "1", 10, s3test.Meta{}))
		c.expectTraffic(6, 0)
	})
}

func TestAFailingTierFailsNoRead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{})
		a, b := c.put("a", "1", 1000, s3test.Meta{}), c.put("b", "1", 1000, s3test.Meta{})
		c.expect(get("a"), a, object.Miss, object.SourceOrigin)
		c.expect(get("b"), b, object.Miss, object.SourceOrigin)
		c.replaceNodes()
		records := c.tier.records
		records[get("b").Key] = records[get("a").Key]
		records[get("a").Key] = append([]byte{}, records[get("a").Key]...)
		records[get("a").Key][500] ^= 1
		c.expect(get("a"), a, object.Miss, object.SourceOrigin)
		c.expect(get("b"), b, object.Miss, object.SourceOrigin)
		c.expectTraffic(2, 2)

		c.replaceNodes()
		c.tier.isDown = true
		c.expect(get("a"), a, object.Miss, object.SourceOrigin)
		large := c.put("large", "1", 3*mib, s3test.Meta{})
		c.expect(coldRange("large", 0, 9), large, object.Miss, object.SourceOrigin)
		c.expectRequests("large", 0, 1) // the rest would be fetched in vain
	})
}

// A slow tier delays no client, and its records keep within their part of the memory.
func TestRecordsWaitForMemory(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{}, func(o *node.Options) { o.FlightBytes = 16 * mib })
		recorded := c.put("recorded", "1", mib, s3test.Meta{})
		c.expect(get("recorded"), recorded, object.Miss, object.SourceOrigin)
		c.replaceNodes()
		n, end := c.nodes["alone"], make(chan struct{})
		c.tier.onPut = func() { <-end }
		defer close(end)
		for i := range 8 {
			o := c.put(fmt.Sprint(i), "1", mib, s3test.Meta{})
			n.read(t, get(o.Key), o)
		}
		expectAtRest(t, "the records have a quarter of the memory", func() bool {
			fetches, held := n.Flights()
			return fetches == 0 && held == 4*mib
		})
		n.read(t, get("recorded"), recorded)
		c.expectRequests("recorded", 0, 0)
	})
}

// More records arrive than fit into the memory, and all wait for S3's confirmation.
func TestRecordsBeyondTheMemoryAreReadAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, alone, object.Tiers{}, func(o *node.Options) { o.FlightBytes = 8 * mib })
		var all []pattern.Object
		for i := range 5 {
			all = append(all, c.put(fmt.Sprint(i), "1", mib, s3test.Meta{}))
			c.expect(get(all[i].Key), all[i], object.Miss, object.SourceOrigin)
		}
		c.joinCouncil(2)
		c.replaceNodes()
		n := c.nodes["alone"]
		confirm := make(chan struct{})
		b := n.BucketSettings(bucket)
		s3 := b.Origin
		b.Origin = &fakeOrigin{head: func(ctx context.Context, key object.Key) (*object.Info, error) {
			<-confirm
			return s3.Head(ctx, key, object.Attempt{})
		}}
		n.Use(n.Prepare(map[string]node.Bucket{bucket: b}))
		var readers sync.WaitGroup
		for _, o := range all {
			readers.Go(func() { n.read(t, get(o.Key), o) })
		}
		expectAtRest(t, "all records are read", func() bool { return n.HeldRecords() == len(all) })
		if _, held := n.Flights(); held != 2*mib {
			t.Errorf("the records have %d bytes, want a quarter of the memory", held)
		}
		close(confirm)
		readers.Wait()
		for _, o := range all {
			c.expectNoBytes(o.Key)
		}
	})
}

func TestUploadIsWrittenToTheTier(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newTiered(t, three, object.Tiers{})
		o := c.object("k", "1", mib+5)
		_, others := c.owner("k")
		if err := c.upload(others[0], o, s3test.Meta{}); err != nil {
			t.Fatal(err)
		}
		c.expectTraffic(0, 1)
		c.expectRequests("k", 1, 0)
		c.replaceNodes()
		c.expect(get("k"), o, object.Hit, object.SourceRedis)
	})
}
