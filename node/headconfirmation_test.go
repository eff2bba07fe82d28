package node_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestWhichHeadsAreConfirmed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		control := func(value string) s3test.Meta { return s3test.Meta{Header: http.Header{"Cache-Control": {value}}} }
		cases := map[string]struct {
			size, cached int64
			meta         s3test.Meta
			after        time.Duration
			heads        int
		}{
			"whole, small":        {1000, 1000, s3test.Meta{}, 59*time.Minute - 1, 0},
			"whole, large":        {2 * mib, 2 * mib, s3test.Meta{}, time.Minute, 0},
			"empty":               {0, 0, s3test.Meta{}, time.Minute, 0},
			"partly cached":       {2 * mib, mib, s3test.Meta{}, time.Second, 1},
			"just confirmed":      {2 * mib, mib, s3test.Meta{}, time.Second - 1, 0},
			"only the info":       {1000, 0, s3test.Meta{}, time.Second, 1},
			"several extents":     {65 * mib, 65 * mib, s3test.Meta{}, time.Second, 1},
			"the last minute":     {1000, 1000, s3test.Meta{}, 59 * time.Minute, 1},
			"the last tenth":      {1000, 1000, control("max-age=100"), 90 * time.Second, 1},
			"before that tenth":   {1000, 1000, control("max-age=100"), 89 * time.Second, 0},
			"immutable":           {2 * mib, mib, control("max-age=100, immutable"), 99 * time.Second, 0},
			"always/whole":        {1000, 1000, s3test.Meta{}, time.Second, 1},
			"always/just":         {1000, 1000, s3test.Meta{}, time.Second - 1, 0},
			"never/partly cached": {2 * mib, mib, s3test.Meta{}, 59 * time.Minute, 0},
		}
		c := newWatching(t, func(c *testCluster) {
			c.rules = object.FreshnessRules{
				{Match: "always/*", Freshness: object.Freshness{Default: time.Hour, OnHead: object.ConfirmAlways}},
				{Match: "never/*", Freshness: object.Freshness{Default: time.Hour}},
			}
		})
		for name, s := range cases {
			o := c.put(name, "1", s.size, s.meta)
			for range 4 { // fills the hot sets and the copies
				if s.cached > 0 {
					c.readThroughAll(t, readOf(name, 0, min(s.cached, mib)), o)
				}
				c.readThroughAll(t, partial(head(name)), o)
			}
			if s.cached > mib {
				c.nodes[three[0]].read(t, partial(get(name)), o)
			}
			c.settle(t)
			c.clock.pass(s.after)
			c.s3.Forget()
			c.readThroughAll(t, withPurpose(head(name), object.ToOpen), o)
			c.expectRequests(name, s.heads, 0)
		}
	})
}

func TestHeadIsServedIfS3CannotConfirmIt(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, func(c *testCluster) { c.fresh.StaleIfError = 0 })
		n, o := c.nodes[three[0]], c.put("k", "1", 2*mib, s3test.Meta{})
		n.read(t, readOf("k", 0, 5), o)
		c.clock.pass(time.Minute)
		c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
		if res := n.read(t, withPurpose(head("k"), object.ToOpen), o); res.Outcome != object.Hit || c.s3.Count("HEAD", bucket, "k") == 0 {
			t.Errorf("%v after %v", res.Outcome, c.s3.Requests())
		}
	})
}

// A node has copied a new object from a successor, while the owner still has its 404.
func TestACopyThatContradictsACached404CausesOnePurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		owner, successor, last := c.ownersOf("k")
		isMissing := func() bool {
			_, err := last.Open(t.Context(), get("k"))
			refused, ok := errors.AsType[*object.OriginError](err)
			return ok && refused.Status == http.StatusNotFound
		}
		wasMissing := isMissing()
		o := c.put("k", "1", 100, s3test.Meta{})
		c.disconnect(last, owner)
		for range 4 {
			last.read(t, head("k"), o)
		}
		c.reconnect()
		if isStillMissing := isMissing(); !wasMissing || !isStillMissing {
			t.Fatalf("the owner's 404 came first: %v, and later: %v; want both", wasMissing, isStillMissing)
		}
		successor.read(t, get("k"), o)
		c.expectPurges(t, 1)
	})
}

// The purge of the replaced version must not leave the cache without the new one.
func TestStaleIfErrorAfterAChange(t *testing.T) {
	for name, read := range map[string]func(string) *object.ReadRequest{"HEAD": head, "GET": get} {
		inBubble(t, func(t *testing.T) {
			c := newWatching(t)
			n := c.nodes[three[0]]
			n.read(t, get("k"), c.put("k", "1", 100, s3test.Meta{}))
			newer := c.put("k", "2", 100, s3test.Meta{})
			c.clock.pass(2 * time.Hour)
			n.read(t, read("k"), newer)
			c.expectPurges(t, 1)
			c.settle(t)
			c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
			c.clock.pass(2 * time.Hour)
			if res := n.read(t, read("k"), newer); res.Outcome != object.Stale {
				t.Errorf("%s: outcome %v, want STALE", name, res.Outcome)
			}
		})
	}
}

// Only a read that cannot become part of a mixed download is served while it is revalidated.
func TestWhichReadsAreServedStale(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		for name, s := range map[string]struct {
			req     *object.ReadRequest
			version string
		}{
			"whole":         {get(""), "1"},
			"a whole range": {readOf("", 0, 5000), "1"},
			"pinned":        {withPurpose(readOf("", 0, 10), object.ToReadPinned), "1"},
			"a range":       {readOf("", 0, 10), "2"},
			"a suffix":      {suffixOf("", 10), "2"},
		} {
			s.req.Key.Name = name
			c.readThroughAll(t, get(name), c.put(name, "1", 1000, s3test.Meta{}))
			c.put(name, "2", 1000, s3test.Meta{})
			c.clock.pass(time.Hour + time.Second)
			c.nodes[three[0]].read(t, s.req, c.object(name, s.version, 1000))
			c.settle(t)
		}
	})
}

// A node with a copy asks the owner only for the info, which may be stale. That must not decide for a part.
func TestPartOfACopyIsNotServedStale(t *testing.T) {
	for name, req := range map[string]*object.ReadRequest{"a range": readOf("k", 0, 10), "a suffix": suffixOf("k", 10)} {
		runInBubble(t, name, func(t *testing.T) {
			header := http.Header{"Cache-Control": {"max-age=3600, stale-while-revalidate=60"}}
			c, n, o := newCopyCluster(t, 2*mib, 1<<30, s3test.Meta{Header: header})
			c.readUntilCopied(t, n, get("k"), o)
			c.clock.pass(time.Hour + time.Second)
			n.read(t, req, c.put("k", "2", 2*mib, s3test.Meta{}))
		})
	}
}
