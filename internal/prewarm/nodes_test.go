package prewarm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/ring"
)

// network connects the tasks of several nodes. Nodes without tasks never answer.
type network struct {
	names []string
	tasks map[string]*prewarm.Tasks
	fakes map[string]*fakeNode
	cut   atomic.Pointer[string] // a node that does not answer
	// late are the answers that node a gets from node c, whatever c does later.
	late atomic.Pointer[[]prewarm.Record]
}

// link implements prewarm.Peers for one node.
type link struct {
	*network
	from string
}

func (l link) to(node string) (*prewarm.Tasks, error) {
	if cut := l.cut.Load(); cut != nil && (*cut == node || *cut == l.from) {
		return nil, errors.New("no answer")
	}
	if t := l.tasks[node]; t != nil {
		return t, nil
	}
	return nil, errors.New("no tasks")
}

func (l link) Records(_ context.Context, node string) ([]prewarm.Record, error) {
	t, err := l.to(node)
	if err != nil {
		return nil, err
	}
	if late := l.late.Load(); late != nil && l.from == "a" && node == "c" {
		return *late, nil
	}
	return t.Records(), nil
}

func (l link) List(_ context.Context, node, id string) (io.ReadCloser, error) {
	t, err := l.to(node)
	if err != nil {
		return nil, err
	}
	return t.OpenList(id)
}

func (l link) Nudge(ctx context.Context, node string) error {
	t, err := l.to(node)
	if err != nil {
		return err
	}
	return t.Learn(ctx, l.from)
}

// newNetwork returns nodes a, b and so on, of which the last silent ones never answer.
func newNetwork(t *testing.T, nodes, silent int, objects ...object.Listed) *network {
	n := &network{tasks: map[string]*prewarm.Tasks{}, fakes: map[string]*fakeNode{}}
	for i := range nodes {
		n.names = append(n.names, string(rune('a'+i)))
	}
	for _, name := range n.names[:nodes-silent] {
		n.tasks[name], n.fakes[name] = newTasksOf(t, name, link{n, name}, objects...)
		n.fakes[name].ring.Store(ring.Build(n.names))
	}
	return n
}

// leave removes a node from the others' rings, and no node reaches it any more.
func (n *network) leave(name string) {
	n.cut.Store(&name)
	var rest []string
	for _, one := range n.names {
		if one != name {
			rest = append(rest, one)
		}
	}
	for _, f := range n.fakes {
		f.ring.Store(ring.Build(rest))
	}
}

// await waits until a task has ended on a node.
func (n *network) await(name, id string) prewarm.Task {
	for {
		if v, ok := n.tasks[name].Get(id); ok && v.State.Ended() {
			return v
		}
		time.Sleep(time.Second)
	}
}

func many(count int, size int64) (all []object.Listed) {
	for i := range count {
		all = append(all, object.Listed{Name: fmt.Sprintf("%03d", i), Size: size})
	}
	return all
}

// reads returns how often the nodes have read an object's bytes.
func (n *network) reads() (all int) {
	for _, f := range n.fakes {
		f.mu.Lock()
		all += len(f.reads)
		f.mu.Unlock()
	}
	return all
}

func TestNodesThatNeverAnswerAreReplaced(t *testing.T) {
	for silent := range 3 {
		t.Run(fmt.Sprint(silent, " of 3"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork(t, 3, silent, many(100, 1000)...)
				if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
					t.Fatal(err)
				}
				for name := range n.tasks {
					if v := n.await(name, "x"); v.State != prewarm.Complete ||
						v.Objects != 100 || v.Fetched != 100 || len(v.Nodes) != 3-silent {
						t.Errorf("%s: %+v", name, v)
					}
				}
				if reads := n.reads(); reads != 100 {
					t.Errorf("%d reads of 100 objects", reads)
				}
			})
		})
	}
}

// A node that does not answer about prewarming, but is still in the ring, does not stop the task.
func TestSilentNodesAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3, 0, many(100, 1000)...)
		silent := "c"
		n.cut.Store(&silent)
		if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		if v := n.await("b", "x"); v.State != prewarm.Complete || v.Fetched != 100 {
			t.Errorf("%+v", v)
		}
	})
}

// A node that learns of the end from one node has the final counts of all.
func TestTheEndComesWithAllCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3, 0, many(100, 1000)...)
		for _, f := range n.fakes {
			f.setBusy("until all nodes know of the task")
		}
		if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		late := n.tasks["c"].Records()
		n.late.Store(&late)
		for _, f := range n.fakes {
			f.setBusy("")
		}
		for name := range n.tasks {
			v := n.await(name, "x")
			if v.State != prewarm.Complete || v.Objects != 100 || v.Fetched != 100 || len(v.Nodes) != 3 {
				t.Errorf("%s: %+v", name, v)
			}
			for _, s := range v.Nodes {
				if s.State != prewarm.Complete || s.Objects == 0 {
					t.Errorf("%s: %+v", name, s)
				}
			}
		}
	})
}

// The extents of a large object are read by their owners.
func TestExtentsAreDivided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const extents = 40
		n := newNetwork(t, 3, 0, object.Listed{Name: "large", Size: extents * object.ExtentBytes})
		if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		v := n.await("a", "x")
		if v.State != prewarm.Complete || v.Objects != 1 || v.Bytes != extents*object.ExtentBytes {
			t.Errorf("%+v", v)
		}
		for _, s := range v.Nodes {
			if s.Bytes == 0 {
				t.Errorf("%s has read nothing", s.Node)
			}
		}
	})
}

func TestCancelReachesAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3, 0, many(100, 1000)...)
		for _, f := range n.fakes {
			f.setBusy("for ever")
		}
		if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		n.tasks["b"].Cancel("x")
		for name, tasks := range n.tasks {
			if v, ok := tasks.Get("x"); !ok || v.State != prewarm.Cancelled {
				t.Errorf("%s: %v, %+v", name, ok, v)
			}
		}
	})
}

// The node that makes the list fails, and another one makes it.
func TestTheListerFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 3, 0, many(100, 1000)...)
		n.fakes["a"].setBusy("for ever")
		if _, err := n.tasks["a"].Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if v, _ := n.tasks["b"].Get("x"); v.State != prewarm.Listing {
			t.Fatalf("%+v", v)
		}
		n.leave("a")
		for _, name := range []string{"b", "c"} {
			if v := n.await(name, "x"); v.State != prewarm.Complete || v.Fetched != 100 {
				t.Errorf("%s: %+v", name, v)
			}
		}
	})
}

// records are what another node answers, whatever the request.
type records []prewarm.Record

func (r records) Records(context.Context, string) ([]prewarm.Record, error)   { return r, nil }
func (r records) List(context.Context, string, string) (io.ReadCloser, error) { return nil, io.EOF }
func (r records) Nudge(context.Context, string) error                         { return nil }

// The ID of a task names the file of its list. One from another node must not lead out of the directory.
func TestIDsFromOtherNodesAreFileNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told records
		for _, id := range []string{"../x", "a/b", "/x", "", "..", "good"} {
			told = append(told, prewarm.Record{Order: order(id), State: prewarm.Listing})
		}
		tasks, _ := newTasksOf(t, "rook-0", told)
		if err := tasks.Learn(t.Context(), "rook-1"); err != nil {
			t.Fatal(err)
		}
		if all := tasks.All(); len(all) != 1 || all[0].ID != "good" {
			t.Errorf("%d tasks: %+v", len(all), all)
		}
	})
}
