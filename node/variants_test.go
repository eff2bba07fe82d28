package node_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestVariantIsMadeOnce(t *testing.T) {
	for _, size := range []int64{0, 1000, 2*mib + 5} {
		runInBubble(t, fmt.Sprint(size), func(t *testing.T) {
			c := newCluster(t, three)
			d := c.deriving()
			want := d.of(c.put("k", "1", 3*mib, s3test.Meta{}), size)
			owner, _ := c.owner("k")
			_, proceed := d.hold()
			var made atomic.Int64
			var readers sync.WaitGroup
			for i := range 64 {
				readers.Go(func() {
					res, err := c.nodes[three[i%3]].Open(t.Context(), variant("k", size))
					if err == nil && res.Made {
						made.Add(1)
					}
					if err != nil || res.Length != size || check(res, want) != nil {
						t.Errorf("reader %d did not get the variant: %v", i, err)
					}
				})
			}
			expectAtRest(t, "all readers wait", func() bool { return owner.JobReaders() == 64 })
			proceed()
			readers.Wait()
			c.readOnAll(variant("k", size), want)
			c.expectRequests("k", 0, 1)
			if !slices.Equal(d.makers, []string{owner.name(c)}) || made.Load() != 1 {
				t.Errorf("made by %v for %d readers, want by the owner for 1", d.makers, made.Load())
			}
			c.restart()
			expectOutcome(t, c.nodes[three[0]].read(t, variant("k", size), want), object.Hit, false)
		})
	}
}

// The Deriver closes its first body early, while S3 is still sending.
func TestSourceThatIsOpenedTwiceCostsOneGet(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		source := c.put("k", "1", 4*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "k", mib/2)
		owner, _ := c.owner("k")
		d.before = func(ctx context.Context, source object.Original) error {
			_, err := readOriginal(ctx, source, 10)
			gate.Open()
			expectAtRest(t, "the first chunk is stored", func() bool {
				info, _ := owner.store.Info(get("k").Key)
				return owner.store.Has(get("k").Key, info.Version, 0)
			})
			return err
		}
		owner.read(t, variant("k", 100), d.of(source, 100))
		c.expectRequests("k", 0, 1)
	})
}

func TestInfoOfAVariant(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		meta := withChecksumOf(pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 5000})
		maps.Copy(meta.Header, http.Header{"Content-Type": {"image/png"}, "Cache-Control": {"max-age=100"}, "X-Amz-Meta-A": {"b"}})
		source := c.put("k", "1", 5000, meta)
		owner, others := c.owner("k")
		if owner.read(t, get("k"), source).Info.Get("X-Amz-Checksum-Crc32") == "" {
			t.Fatal("the source has no checksum")
		}
		c.clock.pass(40 * time.Second)
		want := d.of(source, 700)
		res := others[0].read(t, asVariant(head("k"), 700), want)
		expectOutcome(t, res, object.Miss, true)
		sum := sha256.Sum256(want.Bytes(0, 700))
		if info := res.Info; info.ETag != fmt.Sprintf(`"%x"`, sum[:20]) || info.Get("Content-Type") != "fake/variant" ||
			info.Get("X-Amz-Meta-A") != "b" || info.Get("X-Amz-Checksum-Crc32") != "" ||
			!info.LastModified.Equal(s3test.LastModified) || res.TTL != time.Minute {
			t.Errorf("got %+v, fresh for %v", info, res.TTL)
		}
		others[1].read(t, asVariant(getRange("k", 100, 199), 700), want)
		if err := others[1].errorOf(asVariant(getRange("k", 700, 800), 700)); !errors.Is(err, object.ErrUnsatisfiableRange) {
			t.Errorf("a range within the source and beyond the variant: %v", err)
		}
		d.expectJobs(t, 1)
	})
}

func TestVariantsOfVersions(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		first, second := c.put("k", "1", 500, s3test.Meta{VersionID: "v1"}), c.put("k", "2", 500, s3test.Meta{VersionID: "v2"})
		old := variant("k", 100)
		old.Key.Version = "v1"
		c.readOnAll(old, d.of(first, 100))
		c.readOnAll(variant("k", 100), d.of(second, 100))
		d.expectJobs(t, 2)
	})
}

func TestJobOutlivesItsReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		want := d.of(c.put("k", "1", 2*mib, s3test.Meta{}), 100)
		owner, others := c.owner("k")
		began, proceed := d.hold()
		ctx, leave := context.WithCancel(t.Context())
		go func() { <-began; leave() }()
		if _, err := owner.Open(ctx, variant("k", 100)); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		wait := others[0].readLater(t, variant("k", 100), want)
		expectAtRest(t, "the second reader waits", func() bool { return owner.JobReaders() == 1 })
		proceed()
		wait()
		d.expectJobs(t, 1)
		c.expectRequests("k", 0, 1)
	})
}

func TestTransientVariant(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		want := d.of(c.put("k", "1", 5000, s3test.Meta{}), 100)
		_, others := c.owner("k")
		req := variant("k", 100)
		req.Transient = true
		for range 2 {
			expectOutcome(t, others[0].read(t, req, want), object.Bypass, true)
		}
		if name := others[0].name(c); !slices.Equal(d.makers, []string{name, name}) {
			t.Errorf("made by %v, want twice by %s", d.makers, name)
		}
		c.expectRequests("k", 0, 1)
		for _, n := range c.nodes {
			if _, ok := n.store.Info(req.Key); ok {
				t.Error("the variant is stored")
			}
		}
		// Nobody could use the result of a job whose reader has left.
		ctx, leave := context.WithCancel(t.Context())
		ended := make(chan struct{})
		d.before = func(job context.Context, _ object.Original) error {
			leave()
			<-job.Done()
			close(ended)
			return job.Err()
		}
		_, _ = others[0].Open(ctx, req)
		select {
		case <-ended:
		case <-time.After(time.Second):
			t.Error("no job has ended with its reader, want one")
		}
	})
}

func TestUnchangedVariant(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		d.unchanged = func(source *object.Info) bool { return source.Size == 5000 }
		source := c.put("k", "1", 5000, s3test.Meta{})
		owner, others := c.owner("k")
		res := others[0].read(t, asVariant(getRange("k", 200, 299), 100), source)
		if expectOutcome(t, res, object.Miss, true); !res.Unchanged || res.Info.ETag != s3test.ETag(source) {
			t.Errorf("got %+v, want the source", res)
		}
		c.readOnAll(variant("k", 100), source)
		res, asked := others[1].readCountingRequests(t, asVariant(getRange("k", 200, 299), 100), source)
		if expectOutcome(t, res, object.Hit, false); !res.Unchanged || asked != 0 {
			t.Errorf("unchanged: %v, after %d requests to the owner", res.Unchanged, asked)
		}
		d.expectJobs(t, 1)

		// These nodes order no purges, so the markers outlive their source.
		source = c.put("k", "2", 6000, s3test.Meta{})
		for _, n := range append(others, owner) {
			n.read(t, withCacheControl(get("k"), wantsNoCache), source)
		}
		c.readOnAll(variant("k", 100), d.of(source, 100))
		d.expectJobs(t, 2)
	})
}

func TestFailedJobs(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		_, others := c.owner("k")
		for i, f := range []struct {
			give   error
			status int
		}{
			{&object.DeriveError{Status: 413}, 413},
			{fmt.Errorf("the worker crashed: %w", object.ErrUnreachable), 500}, // no other node tries
		} {
			d.before = func(context.Context, object.Original) error { return f.give }
			err := others[0].errorOf(variant("k", 100))
			if refused, ok := errors.AsType[*object.DeriveError](err); !ok || refused.Status != f.status {
				t.Errorf("got %v, want %d", err, f.status)
			}
			d.expectJobs(t, int64(i+1))
		}
		d.before = nil
		others[0].read(t, variant("k", 100), d.of(source, 100))

		part, long := variant("k", 100), get("k")
		part.Key.Part, long.Key.Variant = 1, strings.Repeat("x", object.MaxVariantBytes+1)
		for _, req := range []*object.ReadRequest{part, long} {
			if refused, ok := errors.AsType[*object.DeriveError](others[0].errorOf(req)); !ok || refused.Status != 400 {
				t.Errorf("%.30v: got %v, want 400", req.Key, refused)
			}
		}
	})
}

// Another node makes what the owner cannot, from the owner's source.
func TestOwnerThatCannotDerive(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		source := c.put("k", "1", 2*mib, s3test.Meta{})
		owner, others := c.owner("k")
		owner.UseDeriver(nil)
		for _, n := range others {
			n.read(t, variant("k", 100), d.of(source, 100))
		}
		d.expectJobs(t, 1)
		owner.read(t, get("k"), source)
		c.expectRequests("k", 0, 1)
		for _, n := range others {
			n.UseDeriver(nil)
		}
		if err := others[0].errorOf(variant("k", 200)); !errors.Is(err, object.ErrCannotDerive) {
			t.Errorf("got %v, want %v", err, object.ErrCannotDerive)
		}
	})
}

func TestEachZoneMakesItsVariant(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a1", "a2", "b1", "b2"}, inZones(true, new(atomic.Int64)))
		d := c.deriving()
		c.readOnAll(variant("k", 100), d.of(c.put("k", "1", 2*sharedSize, s3test.Meta{}), 100))
		if len(d.makers) != 2 || zoneOf(d.makers[0]) == zoneOf(d.makers[1]) {
			t.Errorf("made by %v, want once in each zone", d.makers)
		}
	})
}
