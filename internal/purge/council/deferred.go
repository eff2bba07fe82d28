package council

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wakeup"
)

// maxDeferredBytes limits the total size of the log entries that wait for a background write. Once the limit is
// reached, further entries are written synchronously.
const maxDeferredBytes = 4 << 20

// deferringDisk is a Disk that can also write in the background. A node that never votes stores its log entries in the
// background, so that its disk delays no purge. Writes reach the disk in order, so a crash loses only the end of the
// log, which the leader sends again. Scan does not return the entries that are still waiting to be written.
//
// Entries reach the disk before any later term, vote or snapshot, so the log on the disk is a prefix of the one in
// memory.
//
// No commit depends on a lost entry. A member syncs its whole log with an entry that gives it a vote, and syncs every
// entry while it has a vote. A leader that has just appended that promotion may count the member for an earlier entry.
// But a candidate that lacks the earlier entry also lacks the promotion. It needs a majority of the former voters, and
// one of them has synced the entry. docs/dev/purge.md shows that purges stay correct too.
type deferringDisk struct {
	Disk
	added   chan struct{} // wakes the method run when entries are queued; buffered for one value
	writing chan struct{} // a lock, held while the waiting entries are written

	mu        sync.Mutex
	waiting   [][2][]byte
	bytes     int
	hasFailed bool // true if the last write of waiting entries has failed
}

func newDeferringDisk(d Disk) *deferringDisk {
	return &deferringDisk{Disk: d, added: make(chan struct{}, 1), writing: make(chan struct{}, 1)}
}

// takeEntriesOf makes a replica write its log entries in the background. The replica's raft must have started. While
// the node is a voter, entries are still written synchronously. A node that was just configured with NoVote can be a
// voter, because it keeps its vote until the leader has replaced it.
func (d *deferringDisk) takeEntriesOf(s *replica) {
	s.logs.deferred.Store(new(func(entries []*raft.Log, set [][2][]byte) bool {
		return !s.votes() && !givesVote(entries, s.id) && d.tryDefer(set)
	}))
	s.running.Go(func() { d.run(s.ctx) })
}

// tryDefer queues new keys and values for a background write. It returns false if the disk is failing, or if too many
// bytes are already queued.
func (d *deferringDisk) tryDefer(set [][2][]byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hasFailed || d.bytes >= maxDeferredBytes {
		return false
	}
	for _, one := range set {
		d.waiting, d.bytes = append(d.waiting, one), d.bytes+len(one[0])+len(one[1])
	}
	wakeup.Send(d.added)
	return true
}

// Get implements Disk.
func (d *deferringDisk) Get(key []byte) ([]byte, error) {
	d.mu.Lock()
	waiting := d.waiting
	d.mu.Unlock()
	for _, one := range slices.Backward(waiting) {
		if bytes.Equal(one[0], key) {
			return bytes.Clone(one[1]), nil
		}
	}
	return d.Disk.Get(key)
}

// Write implements Disk. It first writes the entries that are queued for a background write, to keep the order of
// writes.
func (d *deferringDisk) Write(drop, set [][2][]byte) error {
	if err := d.flush(); err != nil {
		return err
	}
	return d.Disk.Write(drop, set)
}

// flush writes the entries that are waiting now.
func (d *deferringDisk) flush() error {
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	d.mu.Lock()
	set, size := d.waiting, d.bytes
	d.mu.Unlock()
	if len(set) == 0 {
		return nil
	}
	err := d.Disk.Write(nil, set)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hasFailed = err != nil
	if err == nil {
		d.waiting, d.bytes = slices.Clone(d.waiting[len(set):]), d.bytes-size
	}
	return err
}

// run writes the queued entries in the background until ctx ends. It ignores a failed write, because the next call of
// Write tries those entries again and reports the error.
func (d *deferringDisk) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.added:
			_ = d.flush()
		}
	}
}

// givesVote reports whether any of the entries is a configuration in which the member is a voter.
func givesVote(entries []*raft.Log, member string) bool {
	isVoter := func(m raft.Server) bool { return string(m.ID) == member && m.Suffrage == raft.Voter }
	return slices.ContainsFunc(entries, func(e *raft.Log) bool {
		return e.Type == raft.LogConfiguration && slices.ContainsFunc(raft.DecodeConfiguration(e.Data).Servers, isVoter)
	})
}
