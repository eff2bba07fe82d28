package node_test

import (
	"net/http"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// askAhead asks for a slice that readSlices reads.
func (n *testNode) askAhead(t *testing.T, name string, number int) {
	t.Helper()
	req := slice(name, number, int64(number)*100, 100)
	req.HeadOnly, req.Purpose = true, object.ToMakeAhead
	if res, err := n.Open(t.Context(), req); err != nil || res.Body != nil {
		t.Fatalf("got %+v, %v, want an empty result", res, err)
	}
}

// awaitAhead lets the nodes make all variants that were requested ahead.
func (c *testCluster) awaitAhead() {
	for _, n := range c.nodes {
		expectAtRest(c.t, "the backlog is empty", func() bool { return n.AheadBacklog() == 0 })
	}
}

func TestVariantsAreMadeAhead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		c.put("private", "1", 5000, s3test.Meta{Header: http.Header{"Cache-Control": {"private"}}})
		c.nodes[three[2]].UseDeriver(nil)
		for _, name := range three[:2] {
			for number := range smallSlices {
				c.nodes[name].askAhead(t, "k", number)
				c.nodes[name].askAhead(t, "private", number)
				c.nodes[name].askAhead(t, "missing", number)
			}
			c.awaitAhead()
			d.expectJobs(t, smallSlices)
		}
		for number := range smallSlices {
			expectOutcome(t, c.nodes[three[0]].readSlice(t, source, number, int64(number)*100, 100), object.Hit, false)
		}
	})
}

func TestWorkAheadIsBounded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three[:1])
		d, n := c.deriving(), c.nodes[three[0]]
		c.put("k", "1", 50_000, s3test.Meta{})
		_, proceed := d.hold()
		for number := range 2 * node.MaxAhead {
			n.askAhead(t, "k", number)
			expectAtRest(t, "the request has arrived", func() bool { return n.AheadBacklog() == min(number+1, node.MaxAhead) })
		}
		slots := int64(min(n.AheadSlots(), node.MaxAhead))
		expectAtRest(t, "the jobs run", func() bool { return d.jobs.Load() >= slots })
		d.expectJobs(t, slots)
		proceed()
		c.awaitAhead()
	})
}
