package prewarm

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"rookery/internal/lib/pause"
)

// Peers sends requests to other nodes. Safe for concurrent use.
type Peers interface {
	// Records returns the other node's Tasks.Records.
	Records(ctx context.Context, node string) ([]Record, error)
	// List opens the list of a task at the other node.
	List(ctx context.Context, node, id string) (io.ReadCloser, error)
	// Nudge makes the other node call Tasks.Learn.
	Nudge(ctx context.Context, node string) error
}

// Record is what a node tells the others of a task.
type Record struct {
	Order  Order  `json:"order"`
	State  State  `json:"state"`
	Reason string `json:"reason,omitempty"`
	// HasList says that others can copy the list.
	HasList bool   `json:"has_list"`
	Listed  Listed `json:"listed"`
	// Walked is the digest of the ring for which the node has read its share, in place of the nodes in Replaced too; 0
	// for none.
	Walked   uint64   `json:"walked"`
	Replaced []string `json:"replaced,omitempty"`
	// Absent nodes do not answer this node about prewarming.
	Absent []string `json:"absent,omitempty"`
	Share  Share    `json:"share"`
	// Others are the shares of the other nodes, once the task has ended. A node that learns of the end may have an
	// earlier state of them.
	Others []Share `json:"others,omitempty"`
}

const (
	// nudgeTimeout is how long a new task waits until other nodes have it, with its list of keys.
	nudgeTimeout = 20 * time.Second
	// syncTimeout limits a request for another node's records.
	syncTimeout = 5 * time.Second
	// maxSilent is after how many failed requests in a row a node counts as absent.
	maxSilent = 3
	// atOnce is how many nodes are asked at once.
	atOnce = 16
)

// Records returns what other nodes need to know.
func (t *Tasks) Records() []Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := []Record{}
	for _, one := range t.all {
		if !one.order.OnlyCheck { // other nodes take no part
			r := one.record()
			r.Absent = slices.Collect(maps.Keys(t.absent))
			all = append(all, r)
		}
	}
	return all
}

// Learn asks another node for its tasks, and starts those that this node does not have. It returns when their
// lists of keys have been copied.
func (t *Tasks) Learn(ctx context.Context, from string) error {
	records, err := t.peers.Records(ctx, from)
	if err != nil {
		return err
	}
	t.merge(from, records)
	for _, r := range records {
		if one := t.find(r.Order.ID); one != nil && r.Order.Keys {
			select {
			case <-one.ready:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// follow exchanges records with the other nodes while tasks are in progress.
func (t *Tasks) follow() {
	for {
		interval := time.Second + 20*time.Millisecond*time.Duration(len(t.node.Ring().Members()))
		if pause.For(t.ctx, interval) != nil {
			return
		}
		if t.unended() > 0 {
			t.sync()
		}
	}
}

// sync asks all nodes for their records. Nodes that lack a task are told to learn it.
func (t *Tasks) sync() {
	t.eachOther(syncTimeout, func(ctx context.Context, node string) {
		records, err := t.peers.Records(ctx, node)
		if err == nil {
			t.merge(node, records)
			if t.lacks(records) {
				err = t.peers.Nudge(ctx, node)
			}
		}
		t.recordResponse(node, err)
	})
}

// spread tells all nodes of a new task, or of the end of one.
func (t *Tasks) spread() {
	t.eachOther(nudgeTimeout, func(ctx context.Context, node string) {
		t.recordResponse(node, t.peers.Nudge(ctx, node))
	})
}

// eachOther calls do for the other nodes in the ring, several at once.
func (t *Tasks) eachOther(timeout time.Duration, do func(ctx context.Context, node string)) {
	if t.peers == nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	slots := make(chan struct{}, atOnce)
	var work sync.WaitGroup
	for _, node := range t.node.Ring().Members() {
		if node == t.name {
			continue
		}
		slots <- struct{}{}
		work.Go(func() {
			defer func() { <-slots }()
			do(ctx, node)
		})
	}
	work.Wait()
}

// recordResponse records which nodes are absent.
func (t *Tasks) recordResponse(node string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.absent, node)
		delete(t.silent, node)
		return
	}
	if t.silent[node]++; t.absent[node] || t.silent[node] < maxSilent {
		return
	}
	t.absent[node] = true
	t.log.Info("a node takes no part in prewarming, and others read its objects through it", "from", node, "err", err)
}

// lacks reports whether a node without these records is missing a task in progress.
func (t *Tasks) lacks(records []Record) bool {
	has := make(map[string]bool, len(records))
	for _, r := range records {
		has[r.Order.ID] = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.all {
		if !one.isEnded() && !one.order.OnlyCheck && !has[one.order.ID] {
			return true
		}
	}
	return false
}

// merge uses another node's records.
func (t *Tasks) merge(node string, records []Record) {
	for i := range records {
		r := &records[i]
		one := t.find(r.Order.ID)
		if one == nil && !r.State.Ended() {
			one = t.adopt(r.Order)
		}
		if one != nil {
			one.learn(node, r)
		}
	}
}

// adopt starts a task that another node has told of; nil if that is not possible.
func (t *Tasks) adopt(o Order) *task {
	if !o.isValid() {
		return nil
	}
	one, err := t.begin(o, nil)
	if err != nil {
		t.log.Warn("taking part in prewarming failed", "task", o.ID, "err", err)
	}
	return one
}

// learn stores another node's record, and ends the task if it has ended there.
func (t *task) learn(node string, r *Record) {
	t.mu.Lock()
	if !t.state.Ended() || r.Share.isAtLeast(t.others[node].Share) {
		t.others[node] = *r
	}
	for _, share := range r.Others {
		if known := t.others[share.Node]; share.Node != t.name && share.isAtLeast(known.Share) {
			known.Share = share
			t.others[share.Node] = known
		}
	}
	t.mu.Unlock()
	if r.State.Ended() {
		var reason error
		if r.Reason != "" {
			reason = errors.New(r.Reason)
		}
		t.end(r.State, reason)
	}
}

// division returns which node reads which extents from now on. If one node gets no answers from another, all nodes
// count that one as absent. Otherwise no node would read its objects.
func (t *task) division() *division {
	d := &division{name: t.name, ring: t.node.Ring()}
	t.Tasks.mu.Lock()
	d.absent = maps.Clone(t.absent)
	t.Tasks.mu.Unlock()
	own := maps.Clone(d.absent)
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, r := range t.others {
		if own[node] || !d.ring.Has(node) {
			continue
		}
		for _, absent := range r.Absent {
			if absent != t.name {
				d.absent[absent] = true
			}
		}
	}
	return d
}

// allHaveWalked reports whether all nodes have read their shares of a division.
func (t *task) allHaveWalked(d *division) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range d.ring.Members() {
		r := t.others[node]
		if node != t.name && !d.absent[node] && (r.Walked != d.ring.Digest() || !d.isReplacedBy(r.Replaced)) {
			return false
		}
	}
	return true
}
