package history

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
)

// Violation is an answer that should not have been given.
type Violation struct {
	Get Get
	// Purge is the purge that forbids the answer, or nil if the answer is wrong regardless of purges.
	Purge *Purge
	Why   string
}

func (v Violation) String() string {
	text := fmt.Sprintf("%s at %d–%d (%s %s): %s",
		v.Get.Key, v.Get.Invoked, v.Get.Completed, v.Get.Node, v.Get.Via, v.Why)
	if v.Purge != nil {
		text += fmt.Sprintf("; purge of %v at %d–%d (%s), seen %v",
			v.Purge.Scopes, v.Purge.Invoked, v.Purge.Completed, v.Purge.Via, v.Purge.Seen)
	}
	return text
}

// Summary holds the counts and the violations that Check found.
type Summary struct {
	Overwrites, Purges, Gets int
	// Complete counts the hard purges that were reported complete.
	Complete int
	// Acknowledged, Pending and Interrupted count the writes through the cluster by outcome. Purges and Complete
	// do not include them.
	Acknowledged, Pending, Interrupted int
	// Bound counts the answers that some purge covered. Newer counts those among them for which the origin had an
	// older version before that purge, so that a stale answer was possible.
	Bound, Newer int
	Changes      Changes
	Lists        Lists
	Confirmed    Confirmed
	Violations   []Violation
}

// Operations returns the total number of overwrites, purges and reads.
func (v *Summary) Operations() int { return v.Overwrites + v.Purges + v.Gets }

// count tallies the purges and writes by kind.
func (v *Summary) count(purges []Purge) {
	for i := range purges {
		switch p := &purges[i]; p.Write {
		case Acknowledged:
			v.Acknowledged++
		case Pending:
			v.Pending++
		case Interrupted:
			v.Interrupted++
		case NoWrite:
			v.Purges++
			if !p.Soft && p.Completed != 0 {
				v.Complete++
			}
		}
	}
}

// Check verifies the history in one ordered pass, in O(n log n). The history may continue afterwards, but each
// change at the origin so far must be recorded.
func (r *Recorder) Check() (*Summary, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := &Summary{Gets: len(r.gets)}
	v.count(r.purges)
	for key, all := range r.overwrites {
		v.Overwrites += len(all)
		if err := rising(all); err != nil {
			return nil, fmt.Errorf("the history of %s is none: %w", key, err)
		}
	}
	slices.SortFunc(r.gets, func(a, b Get) int { return cmp.Compare(a.Invoked, b.Invoked) })
	r.checkLists(v)
	r.checkConfirmed(v)
	begins := r.begins(append(r.checkChanges(v), r.checkOrders(v)...))
	bindings := map[string]*binding{everywhere: newBinding()}
	for _, g := range r.gets {
		for len(begins) > 0 && begins[0].at < g.Invoked {
			b := begins[0]
			if bindings[b.node] == nil {
				bindings[b.node] = newBinding()
			}
			bindings[b.node].add(b.purge)
			begins = begins[1:]
		}
		r.checkGet(v, bindings, g)
	}
	return v, nil
}

// begin is the moment from which a purge binds a node.
type begin struct {
	at    Moment
	node  string
	purge *Purge
}

// everywhere stands for all nodes.
const everywhere = ""

// readsOfObjects stands for all nodes, but only for their reads of objects, not for their lists.
const readsOfObjects = "objects"

// asWriter returns the name under which a node's own writes bind it.
func asWriter(node string) string { return "writer " + node }

// begins returns the moments at which the purges start to bind, in order. The purges in ofChanges are complete.
func (r *Recorder) begins(ofChanges []*Purge) (all []begin) {
	for _, p := range ofChanges {
		bound := everywhere
		if p.sparesLists {
			bound = readsOfObjects
		}
		all = append(all, begin{p.Completed, bound, p})
	}
	for i := range r.purges {
		p := &r.purges[i]
		if p.Soft {
			continue
		}
		if p.Completed != 0 {
			all = append(all, begin{p.Completed, everywhere, p})
		}
		for _, s := range p.Seen {
			if p.Write == Pending {
				s.Node = asWriter(s.Node)
			}
			all = append(all, begin{s.At, s.Node, p})
		}
	}
	slices.SortFunc(all, func(a, b begin) int { return cmp.Compare(a.at, b.at) })
	return all
}

// rising returns an error if the changes of one key overlap or are not numbered consecutively.
func rising(all []Overwrite) error {
	for i, o := range all {
		if o.Invoked == 0 || o.Completed <= o.Invoked || o.Version != i+1 {
			return fmt.Errorf("change %d: version %d, %d–%d", i, o.Version, o.Invoked, o.Completed)
		}
		if i > 0 && o.Invoked <= all[i-1].Completed {
			return fmt.Errorf("version %d begins at %d, before version %d has ended", o.Version, o.Invoked, i)
		}
	}
	return nil
}

// checkGet checks one answer against the purges that bind it.
func (r *Recorder) checkGet(v *Summary, bindings map[string]*binding, g Get) {
	all := r.overwrites[g.Key]
	if g.Wrong != "" {
		v.Violations = append(v.Violations, Violation{Get: g, Why: g.Wrong})
		return
	}
	var tags []string
	if g.Version > 0 && g.Version <= len(all) {
		tags = all[g.Version-1].Tags
	}
	p := bindings[everywhere].over(g.Key, tags)
	if own := bindings[g.Node]; own != nil && g.Version != 0 {
		p = later(p, own.over(g.Key, tags))
	}
	if reads := bindings[readsOfObjects]; reads != nil && !g.IsList {
		p = later(p, reads.over(g.Key, tags))
	}
	if written := bindings[asWriter(g.Node)]; written != nil {
		p = later(p, written.over(g.Key, tags))
	}
	oldest := 0 // the oldest version that the purge allows; 0 if the object did not exist yet
	if p != nil {
		oldest = versionAt(all, p.Invoked)
		v.Bound++
	}
	if oldest > 1 {
		v.Newer++
	}
	why := served(all, g, oldest)
	if why == "" {
		return
	}
	v.Violations = append(v.Violations, Violation{Get: g, Purge: p, Why: why})
}

// served checks that an answer has the version oldest or a newer one. It returns what is wrong, or "".
func served(all []Overwrite, g Get, oldest int) string {
	newest := sort.Search(len(all), func(i int) bool { return all[i].Invoked > g.Completed })
	if g.Version != 0 {
		switch {
		case g.Version < 0 || g.Version > newest || all[g.Version-1].Deleted:
			return fmt.Sprintf("version %d was served, there had been %d", g.Version, newest)
		case g.Version < oldest:
			return fmt.Sprintf("version %d was served, version %d had been purged for", g.Version, oldest)
		}
		return ""
	}
	// The object was also absent before its first version.
	if oldest == 0 {
		return ""
	}
	for i := oldest - 1; i < newest; i++ {
		if all[i].Deleted {
			return ""
		}
	}
	return fmt.Sprintf("no object was found, of versions %d to %d none is a deletion", oldest, newest)
}

// versionAt returns the newest version that the origin certainly had at a moment;
// 0 if there was none.
func versionAt(all []Overwrite, at Moment) int {
	return sort.Search(len(all), func(i int) bool { return all[i].Completed > at })
}

// String formats the summary on one line.
func (v *Summary) String() string {
	return fmt.Sprintf("%d operations: "+
		"%d overwrites (%d of them acknowledged writes, %d with a pending purge), %d purges (%d complete and hard), "+
		"%d answers (%d bound by a purge, %d with something older to serve); %d violations",
		v.Operations(), v.Overwrites, v.Acknowledged, v.Pending, v.Purges,
		v.Complete, v.Gets, v.Bound, v.Newer, len(v.Violations))
}
