package council

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// ballotWorld runs proposers in one goroutine. While one waits for a vote, others make whole attempts. Messages are
// lost, or arrive again much later; disks fail; proposers restart.
type ballotWorld struct {
	random    *rand.Rand
	quorum    int
	acceptors []*acceptor
	proposers []*proposer
	busy      map[int]bool
	late      []func()
	chosen    []string
}

// simulateBallots returns the different founders that were chosen.
func simulateBallots(seed uint64, nodes, quorum int) []string {
	w := &ballotWorld{random: rand.New(rand.NewPCG(seed, 1)), quorum: quorum, busy: map[int]bool{}}
	for i := range nodes {
		w.acceptors = append(w.acceptors, &acceptor{key: voteKey, disk: newDisk()})
		w.proposers = append(w.proposers, w.newProposer(i))
	}
	for range 12 {
		w.step()
	}
	slices.Sort(w.chosen)
	return slices.Compact(w.chosen)
}

func (w *ballotWorld) newProposer(i int) *proposer {
	send := func(p proposal) (votes []vote) {
		for _, to := range w.random.Perm(len(w.acceptors)) {
			if w.random.IntN(8) == 0 {
				w.step()
			}
			if to == i {
				continue
			}
			w.late = append(w.late, func() { _, _ = w.acceptors[to].receive(p) })
			if w.random.IntN(4) == 0 {
				continue
			}
			if v, err := w.acceptors[to].receive(p); err == nil && w.random.IntN(8) > 0 {
				votes = append(votes, v)
			}
		}
		return votes
	}
	return &proposer{id: fmt.Sprint(i), quorum: w.quorum, own: w.acceptors[i], sendToOthers: send}
}

func (w *ballotWorld) step() {
	i := w.random.IntN(len(w.proposers))
	disk, _ := w.acceptors[i].disk.(*memDisk)
	switch kind := w.random.IntN(10); {
	case kind == 0:
		disk.fail(errors.New("full"))
	case kind < 3 && len(w.late) > 0:
		w.late[w.random.IntN(len(w.late))]()
	case w.busy[i]:
	case kind == 3:
		w.proposers[i] = w.newProposer(i)
	case len(w.late) < 500:
		disk.fail(nil)
		w.busy[i] = true
		if founder, _ := w.proposers[i].attempt(); founder != "" {
			w.chosen = append(w.chosen, founder)
		}
		w.busy[i] = false
	}
}

func TestBallotsChooseOneFounder(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the simulation takes one step at a time, and needs all its seeds")
	}
	const seeds = 500
	for _, size := range [][2]int{{2, 2}, {3, 2}, {3, 3}, {4, 3}, {5, 3}, {4, 2}} {
		nodes, quorum := size[0], size[1]
		var runs [3]int // with no founder, with one, and with more
		for seed := range uint64(seeds) {
			runs[min(len(simulateBallots(seed, nodes, quorum)), 2)]++
		}
		// Half of the nodes are too few, which shows that the simulation can find two founders.
		if runs[1] < seeds/10 || (runs[2] > 0) != (2*quorum <= nodes) {
			t.Errorf("%d of %d nodes: %v runs with no, one and several founders", quorum, nodes, runs)
		}
	}
}

func electing(expect int) func(*Options) {
	return func(o *Options) {
		o.Elect, o.DefaultFounder, o.Founder, o.Expect = true, "n-0", o.Name == "n-0", expect
	}
}

func (w *world) founders() (names []string) {
	for _, n := range w.all() {
		if mark, _ := n.disk.Get([]byte(foundKey)); mark != nil {
			names = append(names, n.name)
		}
	}
	return names
}

func TestNodesWithoutAFounderChooseOne(t *testing.T) {
	for names, want := range map[string]string{"n-3 n-2 n-1": "n-1", "n-2 n-1 n-0": "n-0", "n-1 n-0 a": "n-0"} {
		bubble(t, func(t *testing.T, w *world) {
			for name := range strings.FieldsSeq(names) {
				if time.Sleep(time.Minute); len(w.founders()) > 0 {
					t.Fatalf("%s: a council before %s has started", names, name)
				}
				w.open(w.add(name), electing(3))
			}
			w.settle(3)
			if got := w.founders(); !slices.Equal(got, []string{want}) {
				t.Errorf("%s: founded by %v, want %s", names, got, want)
			}
		})
	}
}

// Nodes that give no votes count for the default founder, and for no other node.
func TestNodesThatDoNotElect(t *testing.T) {
	for name, want := range map[string]int{"n-0": 1, "n-1": 0} {
		bubble(t, func(t *testing.T, w *world) {
			for _, old := range []string{"n-2", "n-3"} {
				w.open(w.add(old), func(o *Options) { o.Founder, o.Expect = false, 3 })
			}
			w.open(w.add(name), electing(3))
			if time.Sleep(time.Minute); len(w.founders()) != want {
				t.Errorf("beside %s: founded by %v", name, w.founders())
			}
		})
	}
}

// Gossip is no help here: each node lists some others, and none shows its council. Nodes restart meanwhile.
func TestElectionsWithPartialViews(t *testing.T) {
	for seed := range uint64(sized(12, 2)) {
		bubble(t, func(t *testing.T, w *world) {
			random, first := rand.New(rand.NewPCG(seed, 2)), int(seed%2)
			views := map[string]func(*Options){}
			for i := range 5 {
				name, hidden := fmt.Sprint("n-", first+i), random.Perm(5)[:2]
				views[name] = func(o *Options) {
					o.Directory = func() (seen []Member) {
						for _, m := range w.directory(name) {
							m.Council = [16]byte{}
							if m.Name == name || !slices.Contains(hidden, int(m.Name[2]-'0')-first) {
								seen = append(seen, m)
							}
						}
						return seen
					}
				}
				w.open(w.add(name), electing(3), views[name])
			}
			for range 8 {
				time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
				n := w.all()[random.IntN(5)]
				w.stop(n)
				w.open(n, electing(3), views[n.name])
			}
			if time.Sleep(time.Minute); len(w.founders()) != 1 {
				t.Errorf("seed %d: founded by %v", seed, w.founders())
			}
		})
	}
}
