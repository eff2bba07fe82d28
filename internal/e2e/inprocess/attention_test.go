package inprocess

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/admin"
	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// attention is what a node tells operators about the cluster: the nodes without a report, the warnings, and the
// nodes whose ledgers today's sum lacks.
type attention struct{ silent, warnings, missing string }

// awaitAttention waits until each running node reports want. The warnings only have to begin with its text.
func (c *testCluster) awaitAttention(when string, want attention) {
	c.T.Helper()
	var got attention
	defer func() {
		if c.T.Failed() {
			c.T.Logf("%s: got %+v, want %+v", when, got, want)
		}
	}()
	for _, i := range c.Running() {
		testkit.Until(c.T, nodeName(i)+" reports the state "+when, func() bool {
			var v admin.Nodes
			c.getAdmin(i, "/admin/nodes", &v)
			got = attention{warnings: strings.Join(v.Warnings, " ")}
			for _, n := range v.Nodes {
				if n.Status == nil {
					got.silent += n.Name + " " + n.State
				}
			}
			for _, m := range c.savings(i, "").Missing {
				got.missing += m.Node
			}
			warns := strings.HasPrefix(got.warnings, want.warnings) && (got.warnings == "") == (want.warnings == "")
			return warns && got.silent == want.silent && got.missing == want.missing
		})
	}
}

const twoOfThree = "The cluster has only 2 of 3 nodes (`cluster.expect`)."

func TestAFailedNodeIsNamedAfterRestarts(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	testkit.Until(t, "all nodes vote", func() bool {
		var v admin.Cluster
		c.getAdmin(0, "/admin/cluster", &v)
		return len(v.Council.Voters) == 3
	})
	c.awaitAttention("at first", attention{})
	c.Crash(2)
	failed := attention{"rook-2 failed", twoOfThree, "rook-2"}
	c.awaitAttention("after the crash", failed)
	c.CloseAll()
	c.start(0, "127.0.0.1:0")
	c.start(1, "127.0.0.1:0")
	c.AwaitReady()
	c.awaitAttention("after the restarts", failed)

	testkit.Until(t, "the node is forgotten", func() bool {
		return c.admin(0, http.MethodPost, "/admin/forget", web.Body(`{"name": "rook-2"}`)).Status == http.StatusOK
	})
	c.awaitAttention("after forget", attention{warnings: twoOfThree, missing: "rook-2"})
	testkit.Must(t, os.RemoveAll(c.Dirs[2]))
	c.start(2, "127.0.0.1:0")
	c.AwaitReady()
	c.awaitAttention("with a new disk", attention{missing: "rook-2"})
	if got := c.savings(2, "from=3d&to=2d").Missing; len(got) != 0 {
		t.Errorf("got %v for a time before the cluster, want nothing missing", got)
	}
}

func TestADrainedNodeIsOnlyCounted(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for expect, warnings := range map[int]string{2: "", 3: twoOfThree + " The council's only voter is rook-"} {
		c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
			fastGossip(cfg, o)
			cfg.Cluster.Expect = expect
		})
		c.leave(2)
		c.awaitAttention("after the drain", attention{warnings: warnings})
		c.CloseAll()
		c.start(0, "127.0.0.1:0")
		c.start(1, "127.0.0.1:0")
		c.awaitAttention("after the restarts", attention{warnings: warnings})
		c.CloseAll()
	}
}

// lossyGossip is a transport that sends nothing to some addresses.
type lossyGossip struct {
	memberlist.Transport
	isLost func(to string) bool
}

func (g lossyGossip) WriteTo(packet []byte, to string) (time.Time, error) {
	if g.isLost(to) {
		return time.Now(), nil
	}
	return g.Transport.WriteTo(packet, to)
}

func (g lossyGossip) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	if g.isLost(to) {
		return nil, os.ErrDeadlineExceeded
	}
	return g.Transport.DialTimeout(to, timeout)
}

func TestANodeThatMissesADrainLearnsOfIt(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var isCutOff atomic.Bool
	var gossipOf sync.Map // the addresses, by name
	c := newCluster(t, 4, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		cfg.Cluster.Expect = 3
		sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{"127.0.0.1"}, Logger: log.New(io.Discard, "", 0),
		})
		testkit.Must(t, err)
		gossipOf.Store(cfg.Node.Name, fmt.Sprint("127.0.0.1:", sockets.GetAutoBindPort()))
		o.AdjustGossip = func(g *cluster.Options) {
			g.Transport = lossyGossip{sockets, func(to string) bool {
				victim, _ := gossipOf.Load("rook-1")
				return isCutOff.Load() && (g.Name == "rook-1" || to == victim)
			}}
		}
	})
	c.awaitMembers(1, 3)
	c.awaitAttention("at first", attention{})
	isCutOff.Store(true)
	c.leave(3)
	isCutOff.Store(false)
	c.awaitAttention("after the drain", attention{})
}

func TestDeniedMissesNeedAttentionButLeaveTheNodeHealthy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, alone)
	for k := range 100 {
		c.read(0, c.put(fmt.Sprint("warm-", k%20), 10, s3test.Meta{}))
	}
	c.S3.Everything(&s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	for k := range 10 {
		c.expectStatus(http.StatusForbidden, 0, http.MethodGet, fmt.Sprint("cold-", k), "", nil)
	}
	c.awaitAttention("while S3 denies", attention{warnings: "S3 has denied nearly all misses of bucket b on rook-0 in"})
	var v admin.Nodes
	c.getAdmin(0, "/admin/nodes", &v)
	s := v.Nodes[0].Status
	if !s.S3[0].DeniesReads || s.Health.State != admin.HealthOK || !s.Ready.Ready || len(s.Ready.Reasons) > 0 {
		t.Errorf("got %+v, %+v and %+v, want denied reads on a healthy and ready node", s.S3, s.Health, s.Ready)
	}
	c.S3.Everything(nil)
	for k := range 2 {
		c.read(0, c.put(fmt.Sprint("new-", k), 10, s3test.Meta{}))
	}
	c.awaitAttention("after the repair", attention{})
}
