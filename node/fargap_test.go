package node_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/node"
)

// farGap is the offset from which a gap gets a GET that is only held open.
const farGap = 4 * mib

// gappedObject is an object whose bytes are cached up to a gap. Node a owns its first extent, and node b its second.
type gappedObject struct {
	pattern.Object
	cluster *testCluster
	s3      *timedS3
	node    *testNode // the node that the client asks
}

// startGapped caches the bytes [0, gap) of an object, lets a minute pass, and clears the log of S3.
func startGapped(t *testing.T, through string, gap, size int64, adjust ...func(*node.Options)) *gappedObject {
	skipExtentsUnderRace(t, size)
	c, s3 := startTimed(t, []string{"a", "b", "c"}, adjust...)
	g := &gappedObject{Object: s3.put(c.keyWithOwners("a", "b"), "1", size), cluster: c, s3: s3, node: c.nodes[through]}
	c.nodes["a"].read(t, readOf(g.Key, 0, gap), g.Object)
	elapse(time.Minute)
	s3.serve(connection{})
	return g
}

// withFarGaps runs a test for each place of a far gap, and through each node. One GET can bring the rest of the object.
func withFarGaps(t *testing.T, test func(*testing.T, *gappedObject), adjust ...func(*node.Options)) {
	withFarGapsOf(t, 4*mib, test, adjust...)
}

// withLongGaps is withFarGaps for an object that goes on after the gap's extent.
func withLongGaps(t *testing.T, test func(*testing.T, *gappedObject)) {
	withFarGapsOf(t, object.ExtentBytes+mib, test)
}

func withFarGapsOf(t *testing.T, length int64, test func(*testing.T, *gappedObject), adjust ...func(*node.Options)) {
	for name, gap := range map[string]int64{"at the key's owner": farGap, "at another owner": object.ExtentBytes} {
		for _, through := range []string{"a", "b", "c"} {
			runInBubble(t, name+", through "+through, func(t *testing.T) {
				test(t, startGapped(t, through, gap, gap+length, adjust...))
			})
		}
	}
}

// readHeader opens the object without a range, and leaves after one block. It returns how long the open took.
func (g *gappedObject) readHeader(t *testing.T) time.Duration {
	t.Helper()
	res, took := g.node.openTimed(t, partial(get(g.Key)))
	consume(t, res, g.Object, 0, object.BlockBytes)
	res.CloseBody()
	synctest.Wait()
	return took
}

// expectUnread checks that the node has read at most so many bytes from S3, and that so many GETs are open.
func (g *gappedObject) expectUnread(t *testing.T, most int64, open int) {
	t.Helper()
	all := g.s3.requests()
	got := len(slices.DeleteFunc(slices.Clone(all), func(r timedRequest) bool { return !r.isOpen }))
	if sent := g.s3.sent(); sent > most || got != open {
		t.Errorf("the node has read %d bytes, and %d GETs are open: %v; want at most %d, and %d", sent, got, all, most, open)
	}
}

// From the third read on, a node that does not own the header has a copy of it.
func TestReadingAHeaderAgainFetchesNoBytes(t *testing.T) {
	withLongGaps(t, func(t *testing.T, g *gappedObject) {
		for reads := 1; reads <= 12; reads++ {
			if took := g.readHeader(t); took != roundTrip {
				t.Errorf("read %d began after %v, want %v", reads, took, roundTrip)
			}
			g.s3.expectRequests(t, 0, reads)
			g.expectUnread(t, int64(reads), 1)
			elapse(2 * time.Second)
		}
		elapse(time.Minute)
		g.expectUnread(t, 12, 0)
	})
}

// An open GET delays an upload at MinIO.
func TestRepeatedOpensDoNotKeepOneGetOpen(t *testing.T) {
	withLongGaps(t, func(t *testing.T, g *gappedObject) {
		for range 13 {
			g.readHeader(t)
			elapse(time.Second)
		}
		if first := g.s3.requests()[0]; first.isOpen {
			t.Errorf("%v is still open after 13 s", first)
		}
	})
}

func TestHeldGetEndsSoonAfterItsClientHasLeft(t *testing.T) {
	for _, stays := range []time.Duration{0, 3 * time.Second, 20 * time.Second} {
		for _, hasRange := range []bool{false, true} {
			withLongGaps(t, func(t *testing.T, g *gappedObject) {
				req := partial(get(g.Key))
				if hasRange {
					req = readOf(g.Key, 0, g.Size)
				}
				res, _ := g.node.openTimed(t, req)
				consume(t, res, g.Object, 0, object.BlockBytes)
				elapse(stays)
				g.expectUnread(t, g.Size, 1)
				res.CloseBody()
				elapse(2 * time.Second)
				g.expectUnread(t, g.Size, 0)
			})
		}
	}
}

// Clients may choose their request IDs, so two reads can have the same.
func TestHeldGetStaysForTheClientThatHasNotLeft(t *testing.T) {
	for _, id := range []string{"download", "other"} {
		for _, later := range []time.Duration{0, 10 * time.Second} {
			withFarGaps(t, func(t *testing.T, g *gappedObject) {
				leaves, stays := partial(get(g.Key)), partial(get(g.Key))
				leaves.RequestID, stays.RequestID = id, "download"
				first, _ := g.node.openTimed(t, leaves)
				elapse(later)
				second, _ := g.node.openTimed(t, stays)
				first.CloseBody()
				g.s3.put(g.Key, "2", 1000)
				elapse(10 * time.Second)
				consume(t, second, g.Object, 0, g.Size)
			})
		}
	}
}

func TestRevalidationHoldsAFarGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := startGapped(t, "a", farGap, 3*farGap)
		elapse(2 * time.Hour)
		res, _ := g.node.openTimed(t, partial(get(g.Key)))
		synctest.Wait()
		g.expectUnread(t, 0, 1)
		g.s3.put(g.Key, "2", 1000)
		consume(t, res, g.Object, 0, g.Size)
		g.s3.expectRequests(t, 0, 1)
	})
}

func TestReadersShareTheGetOfAFarGapForASecond(t *testing.T) {
	withLongGaps(t, func(t *testing.T, g *gappedObject) {
		for gets := 1; gets <= 2; gets++ {
			for _, n := range g.cluster.nodes {
				g.node = n
				g.readHeader(t)
				elapse(200 * time.Millisecond)
			}
			g.s3.expectRequests(t, 0, gets)
			elapse(time.Second)
		}
	})
}

func TestWholeReadWithAFarGapKeepsItsVersion(t *testing.T) {
	withFarGaps(t, func(t *testing.T, g *gappedObject) {
		res, _ := g.node.openTimed(t, partial(get(g.Key)))
		g.s3.put(g.Key, "2", 1000)
		elapse(20 * time.Second)
		consume(t, res, g.Object, 0, g.Size)
		g.s3.expectRequests(t, 0, 1)
	})
}

func TestRangeWithAFarGapIsConfirmedByItsGet(t *testing.T) {
	withFarGaps(t, func(t *testing.T, g *gappedObject) {
		res, _ := g.node.openTimed(t, readOf(g.Key, 0, g.Size))
		g.s3.expectRequests(t, 0, 1)
		consume(t, res, g.Object, 0, g.Size)
		g.s3.expectRequests(t, 0, 1)
	})
}

func TestNearGapIsFetchedAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := startGapped(t, "c", farGap-mib, 2*farGap)
		g.readHeader(t)
		if g.s3.expectRequests(t, 0, 1); g.s3.sent() < mib {
			t.Errorf("the node has read %d bytes of the gap, want a chunk or more", g.s3.sent())
		}
	})
}

func TestFarGapShowsANewVersion(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		withLongGaps(t, func(t *testing.T, g *gappedObject) {
			if isHeld {
				g.readHeader(t)
				elapse(1200 * time.Millisecond) // the GET is still open, but too old to be evidence
			}
			now := g.s3.put(g.Key, "2", 2*mib)
			if res := g.node.read(t, partial(get(g.Key)), now); res.Info.Size != now.Size {
				t.Errorf("got %d bytes, want %d", res.Info.Size, now.Size)
			}
		})
	}
}

func TestFarGapShowsADeletion(t *testing.T) {
	withFarGaps(t, func(t *testing.T, g *gappedObject) {
		g.s3.serve(connection{err: &object.OriginError{Status: http.StatusNotFound, Code: "NoSuchKey"}})
		_, err := g.node.Open(t.Context(), partial(get(g.Key)))
		if refused, ok := errors.AsType[*object.OriginError](err); !ok || refused.Status != http.StatusNotFound {
			t.Errorf("got the error %v, want a 404", err)
		}
	})
}

func TestResponseBeginsIfTheGetOfAFarGapFails(t *testing.T) {
	withFarGaps(t, func(t *testing.T, g *gappedObject) {
		g.s3.serve(connection{err: &object.OriginError{Status: http.StatusInternalServerError, Code: "InternalError"}})
		if took := g.readHeader(t); took >= precautionWait {
			t.Errorf("after errors, the response began after %v, want less than %v", took, precautionWait)
		}
		elapse(time.Minute)
		g.s3.serve(connection{delay: 20 * time.Second})
		if took := g.readHeader(t); took != precautionWait {
			t.Errorf("without a response from S3, the response began after %v, want %v", took, precautionWait)
		}
	})
}

// doubting is an S3 that needs a second request to find that a refused version is gone.
type doubting struct{ node.Origin }

func (o doubting) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	got, err := o.Origin.Get(ctx, f, a)
	if errors.Is(err, object.ErrGone) {
		(*f.OnRefusal)()
		_, _ = o.Head(ctx, f.Key, object.Attempt{})
	}
	return got, err
}

func TestASlowRefusalKeepsTheResponseFromBeginning(t *testing.T) {
	withFarGaps(t, func(t *testing.T, g *gappedObject) {
		now := g.s3.put(g.Key, "2", 1000)
		g.s3.serve(connection{delay: precautionWait * 2 / 3})
		g.node.read(t, partial(get(g.Key)), now)
	}, withBucket(func(b *node.Bucket) { b.Origin = doubting{b.Origin} }))
}

// The sockets to another node would take more than the stored bytes, and so make the owner fetch the gap.
func TestResultForAnotherNodeEndsBeforeAFarGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := startGapped(t, "a", farGap, 2*farGap)
		req := partial(get(g.Key))
		req.Asker = "c"
		res, err := g.node.OpenLocal(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		if err := check(res, g.Object); err != nil || res.Length != farGap {
			t.Errorf("got %d bytes and the error %v, want %d bytes", res.Length, err, farGap)
		}
		elapse(20 * time.Second)
		g.expectUnread(t, 0, 1)
	})
}
