package council

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"
)

// slowLink is the link to one node, which all connections to that node share.
type slowLink struct {
	limit   *rate.Limiter
	carried atomic.Int64
}

type slowConn struct {
	net.Conn
	link *slowLink
}

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), c.link.limit.Burst())])
	c.link.carried.Add(int64(n))
	time.Sleep(c.link.limit.ReserveN(time.Now(), n).Delay())
	return n, err
}

// throttle limits the bytes that new connections carry to a node.
func (w *world) throttle(n *node, bytesPerSecond int) *slowLink {
	link := &slowLink{limit: rate.NewLimiter(rate.Limit(bytesPerSecond), 4096)}
	w.change(func() {
		w.wire = func(from, to string) (ours, theirs net.Conn, err error) {
			ours, theirs, err = w.pipe(from, to)
			if to == n.name {
				theirs = slowConn{theirs, link}
			}
			return ours, theirs, err
		}
	})
	return link
}

func TestANodeOnASlowLinkCatchesUp(t *testing.T) {
	const purges, names, nameBytes = 20, 200, 1000
	const missed = purges * names * nameBytes
	name := func(purge, i int) string {
		return fmt.Sprintf("%03d %03d %s", purge, i, strings.Repeat("x", nameBytes-8))
	}
	for from, snapshotBytes := range map[string]int64{"the log": 2 * missed, "a snapshot": missed / 4} {
		for _, megabits := range []int{1, 10} {
			t.Run(fmt.Sprintf("from %s at %d Mbit", from, megabits), func(t *testing.T) {
				bubble(t, func(t *testing.T, w *world) {
					w.tune = func(o *Options) { o.SnapshotBytes = snapshotBytes }
					w.start(3)
					leader := w.settle(3)
					late := w.others(leader)[0]
					w.stop(late)
					for i := range purges {
						var all []string
						for j := range names {
							all = append(all, name(i, j))
						}
						if _, err := leader.Purge(t.Context(), order(fmt.Sprint(i), all...), time.Minute); err != nil {
							t.Fatal(err)
						}
					}

					bytesPerSecond := megabits * 1_000_000 / 8
					link := w.throttle(late, bytesPerSecond)
					w.open(late)
					w.until("a lease", time.Duration(missed/bytesPerSecond)*time.Second*5/4+testLease, late.leased)
					if got, most := link.carried.Load(), int64(missed*5/4); got > most {
						t.Errorf("the node was sent %d bytes for %d bytes of names, want at most %d", got, missed, most)
					}
					for i := range purges {
						if late.purgeMark(name(i, names-1)) == 0 {
							t.Errorf("the node has no mark of purge %d", i)
						}
					}
				})
			})
		}
	}
}

func TestPartsOfARequestFollowEachOtherAndCommitOnlyTheirEntries(t *testing.T) {
	q := &raft.AppendEntriesRequest{PrevLogEntry: 10, PrevLogTerm: 10, LeaderCommitIndex: 13}
	for i, size := range []int{maxCallBytes + 1, 1, maxCallBytes - 1, 1, maxCallBytes} {
		q.Entries = append(q.Entries, &raft.Log{Index: 11 + uint64(i), Term: 11 + uint64(i), Data: make([]byte, size)})
	}
	var got []string
	for q != nil {
		var part *raft.AppendEntriesRequest
		part, q = splitRequest(q)
		got = append(got, fmt.Sprintf("%d after %d/%d commit %d", len(part.Entries), part.PrevLogEntry, part.PrevLogTerm, part.LeaderCommitIndex))
	}
	want := "1 after 10/10 commit 11, 2 after 11/11 commit 13, 1 after 13/13 commit 13, 1 after 14/14 commit 13"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got the parts %s, want %s", got, want)
	}
}
