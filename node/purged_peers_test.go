package node_test

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
)

// readEverywhere puts an object and reads it through every node, so that the owner and the hot
// copies have it.
func (c *purgedCluster) readEverywhere(t *testing.T, key, version string, size int64, m s3test.Meta) {
	t.Helper()
	o := c.put(key, version, size, m)
	for range 2 {
		for _, name := range c.names {
			c.nodes[name].read(t, get(key), o)
			c.settle(t)
		}
	}
}

// An owner that has not applied a purge answers with the purged object. The asking node repeats the request
// with the purge's number, and then passes the owner over. Its client never gets the purged object.
func TestOwnerThatMissedPurge(t *testing.T) {
	for scope, size := range map[string]int64{"object": 1000, "tag": 2 * mib, "all": 1000} {
		runInBubble(t, scope, func(t *testing.T) {
			s := coveringScopes[scope]
			c := newPurged(t, three)
			c.readEverywhere(t, "k", "1", size, withTags("red"))
			owner, others := c.owner("k")
			now := c.put("k", "2", size, withTags("red"))
			c.s3.Forget()
			sender := others[0].name(c.testCluster)
			c.order(false, []purge.Scope{s}, sender)
			others[0].read(t, get("k"), now)
			c.settle(t)
			if heads, gets := c.s3.Count("HEAD", "", ""), c.s3.Count("GET", "", ""); heads != 0 || gets != 1 {
				t.Errorf("S3 got %d HEADs and %d GETs, want one GET: %v", heads, gets, c.s3.Requests())
			}
			// The owner has not applied the purge, so it still serves the old version.
			owner.read(t, get("k"), c.object("k", "1", size))
		})
	}
}

// watchedPeers calls asked before each request.
type watchedPeers struct {
	node.Peers
	asked func(peerop.Operation)
}

func (p *watchedPeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	p.asked(op)
	return p.Peers.Do(ctx, name, op)
}

// If the owner applies the purge while the other node waits, it answers. No other node is asked,
// and S3 once.
func TestOwnerAppliesPurgeInTime(t *testing.T) {
	for scope, s := range coveringScopes {
		runInBubble(t, scope, func(t *testing.T) {
			var mu sync.Mutex
			var marks []uint64
			var c *purgedCluster
			var owner string
			c = newPurged(t, three, func(kit *testCluster) {
				kit.adjustNode = func(o *node.Options) {
					o.Peers = &watchedPeers{o.Peers, func(op peerop.Operation) {
						mu.Lock()
						defer mu.Unlock()
						mark := op.Subject().Mark.Applied
						marks = append(marks, mark)
						if mark == c.number && c.number > 100 {
							time.AfterFunc(time.Millisecond, func() {
								c.states[owner].Apply(mark, &purge.Order{ID: "late", Scopes: []purge.Scope{s}})
							})
						}
					}}
				}
			})
			c.readEverywhere(t, "k", "1", 2*mib, withTags("red"))
			first, others := c.owner("k")
			owner = first.name(c.testCluster)
			now := c.put("k", "2", 2*mib, withTags("red"))
			c.s3.Forget()
			c.order(false, []purge.Scope{s}, others[0].name(c.testCluster))
			mu.Lock()
			marks = nil
			mu.Unlock()
			if res := others[0].read(t, get("k"), now); res.Source != object.SourcePeer {
				t.Errorf("the source is %v, want the owner", res.Source)
			}
			c.settle(t)
			c.expectRequests("k", 0, 1)
			mu.Lock()
			defer mu.Unlock()
			if len(marks) != 2 || marks[0] != 0 || marks[1] != c.number {
				t.Errorf("the owner was asked under the purge marks %v, want none and then %d", marks, c.number)
			}
		})
	}
}

// localPeers are the nodes of one process, by name.
type localPeers map[string]*testNode

func (p localPeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	return p[name].Perform(ctx, op)
}

// An owner that does not apply the purge is waited for 500 ms, and then passed over.
func TestLaggingOwnerIsPassedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s3 := newHeldS3()
		peers, nodes := make(localPeers), new(ring.Ring)
		nodes.Store(ringOf([]string{"a", "b"}))
		states := map[string]*purge.State{"a": leasedState(100), "b": leasedState(100)}
		for name, state := range states {
			peers[name] = newSingleNode(t, s3, func(o *node.Options) {
				o.Name, o.Ring, o.Peers, o.Purges = name, nodes, peers, state
			})
		}
		owner := nodes.Load().Owners(object.Key{Bucket: bucket, Name: "k"}, 0)[0]
		sender := map[string]string{"a": "b", "b": "a"}[owner]
		s3.put(heldObject{testObject("k", "1", 2*mib), `"1"`, ""})
		peers[owner].read(t, get("k"), testObject("k", "1", 2*mib))
		s3.put(heldObject{testObject("k", "2", 2*mib), `"2"`, ""})
		applyPurge(states[sender], false, objectScope("k"))
		start := time.Now()
		peers[sender].read(t, get("k"), testObject("k", "2", 2*mib))
		if took := time.Since(start); took != 500*time.Millisecond {
			t.Errorf("it took %v, want 500 ms", took)
		}
		// One read per second waits for the owner, until it has applied the purge.
		for i, want := range []time.Duration{0, 0, 500 * time.Millisecond, 0} {
			if i == 2 {
				elapse(time.Second)
			}
			start = time.Now()
			peers[sender].read(t, getRange("k", 5, 99), testObject("k", "2", 2*mib))
			if took := time.Since(start); took != want {
				t.Errorf("read %d after it took %v, want %v", i+1, took, want)
			}
		}
		elapse(time.Second)
		applyPurge(states[owner], false, objectScope("k"))
		s3.requests()
		peers[sender].read(t, get("k"), testObject("k", "2", 2*mib))
		if res := peers[sender].read(t, get("k"), testObject("k", "2", 2*mib)); res.Source != object.SourcePeer {
			t.Errorf("from %v, want the owner, which has applied the purge", res.Source)
		}
	})
}

// A purge covers the copies in the hot sets of all nodes.
func TestPurgeCoversHotCopies(t *testing.T) {
	for scope, s := range coveringScopes {
		runInBubble(t, scope, func(t *testing.T) {
			c := newPurged(t, three)
			c.readEverywhere(t, "k", "1", 1000, withTags("red"))
			_, others := c.owner("k")
			if res := others[0].read(t, get("k"), c.object("k", "1", 1000)); res.Source != object.SourceHot {
				t.Fatalf("the source is %v, want a copy", res.Source)
			}
			now := c.put("k", "2", 1000, withTags("red"))
			c.purge(s)
			for _, n := range c.nodes {
				n.read(t, get("k"), now)
				n.read(t, head("k"), now)
			}
			c.settle(t)
			c.expectRequests("k", 0, 2)
		})
	}
}

// A body that began before a purge continues with its version. The owner of a later extent may
// refuse the purged bytes; they are then fetched from S3.
func TestPurgeDoesNotCutBodies(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		key, _, far := c.splitKey(t)
		o := c.put(key, "1", 70*mib, s3test.Meta{})
		far.read(t, get(key), o)
		c.settle(t)
		res, err := far.Open(context.Background(), get(key))
		if err != nil {
			t.Fatal(err)
		}
		first := make([]byte, mib)
		if _, err := io.ReadFull(res.Body, first); err != nil {
			t.Fatal(err)
		}
		c.s3.Forget()
		c.purge(everything)
		if err := o.Check(first, 0); err != nil {
			t.Error(err)
		}
		res.Offset, res.Length = mib, 69*mib
		if err := check(res, o); err != nil {
			t.Error(err)
		}
		c.settle(t)
		c.expectRequests(key, 0, 1)
	})
}

// A former owner's objects are checked against the new owner's purge marks.
func TestPurgeCoversFormerOwnersObjects(t *testing.T) {
	for scope, s := range coveringScopes {
		for kind, etag := range map[string]string{"another version": "", "the same ETag": `"x"`} {
			for applied, which := range map[string][]string{"all": four, "the new owner": four[3:]} {
				runInBubble(t, scope+"/"+kind+"/"+applied, func(t *testing.T) {
					c := newPurged(t, four)
					c.members(four[:3]...)
					key := movedKey(t, "k")
					s := s
					if s.Name == "k" && s.Kind == purge.Object {
						s.Name = key
					}
					m := withTags("red")
					m.ETag = etag
					size := lessUnderRace[int64](3*mib, 300<<10)
					c.nodes[four[0]].read(t, get(key), c.put(key, "1", size, m))
					c.settle(t)
					now := c.put(key, "2", size, m)
					c.s3.Forget()
					c.order(false, []purge.Scope{s}, which...)
					c.members(four...)
					n := c.nodes[four[3]]
					n.read(t, get(key), now)
					c.settle(t)
					n.read(t, get(key), now)
					c.expectRequests(key, 0, 1)
				})
			}
		}
	}
}
