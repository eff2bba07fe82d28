package prewarm

import (
	"slices"
	"strings"
	"time"
)

// record returns what other nodes need to know of the task.
func (t *task) record() Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := Record{
		Order: t.order, State: t.state, Reason: t.reason, HasList: t.hasList, Listed: t.listed, Share: t.own,
	}
	if t.walked != nil {
		r.Walked, r.Replaced = t.walked.ring.Digest(), t.walked.replaced()
	}
	r.Share.State = t.state
	r.Share.Errors = slices.Clone(t.own.Errors)
	if t.state.Ended() {
		for _, other := range t.others {
			r.Others = append(r.Others, other.Share)
		}
	}
	return r
}

// view returns the task for operators, with the progress of all nodes.
func (t *task) view() Task {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := Task{Order: t.order, State: t.state, Reason: t.reason, Listed: t.listed, Errors: []Failure{}}
	shares := []Share{t.own}
	shares[0].State = t.state
	for _, r := range t.others {
		shares = append(shares, r.Share)
		if r.Listed.Objects > v.Listed.Objects { // this node has not copied the list yet
			v.Listed = r.Listed
		}
		if t.state == Waiting && r.State == Warming {
			v.State = Warming
		}
	}
	slices.SortFunc(shares, func(a, b Share) int { return strings.Compare(a.Node, b.Node) })
	for _, s := range shares {
		if t.state.Ended() { // it has ended on all nodes
			s.State, s.Pause = t.state, ""
		}
		v.Counts.add(&s.Counts)
		v.Errors = append(v.Errors, s.Errors...)
		s.Errors = nil
		v.Nodes = append(v.Nodes, s)
	}
	v.Errors = v.Errors[:min(len(v.Errors), maxFailures)]
	v.Objects = min(v.Objects, v.Listed.Objects) // several owners count an object if the ring changes
	if !t.ended.IsZero() {
		ended := t.ended
		v.Ended = &ended
	}
	if v.State == Warming && v.Objects > 0 && !t.began.IsZero() {
		left := int64(time.Since(t.began).Seconds() * float64(v.Listed.Objects-v.Objects) / float64(v.Objects))
		v.SecondsLeft = &left
	}
	return v
}
