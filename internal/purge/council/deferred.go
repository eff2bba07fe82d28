package council

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// maxDeferredBytes limits the log entries that wait for the disk. Further ones are written at once.
const maxDeferredBytes = 4 << 20

// deferringDisk is a Disk that can also write in the background. A node that never votes stores its log entries so, and
// its disk then delays no purge. Writes reach the disk in their order, so a crash loses only the end of the log, which
// the leader sends again. docs/dev/purge.md has the proof. Scan does not see the waiting entries.
type deferringDisk struct {
	Disk
	added   chan struct{} // wakes run; room for one
	writing chan struct{} // has an element while waiting entries are written

	mu        sync.Mutex
	waiting   [][2][]byte
	bytes     int
	hasFailed bool // the last write of waiting entries
}

func newDeferringDisk(d Disk) *deferringDisk {
	return &deferringDisk{Disk: d, added: make(chan struct{}, 1), writing: make(chan struct{}, 1)}
}

// takeEntriesOf defers the log entries of a replica whose raft has started. A node that has just been told not to vote
// still does so until the leader has replaced it.
func (d *deferringDisk) takeEntriesOf(s *replica) {
	s.logs.deferred.Store(new(func(entries []*raft.Log, set [][2][]byte) bool {
		return !s.votes() && !givesVote(entries, s.id) && d.tryDefer(set)
	}))
	s.running.Go(func() { d.run(s.ctx) })
}

// tryDefer sets new keys without waiting for the disk. It returns false if the disk fails or is too far behind.
func (d *deferringDisk) tryDefer(set [][2][]byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hasFailed || d.bytes >= maxDeferredBytes {
		return false
	}
	for _, one := range set {
		d.waiting, d.bytes = append(d.waiting, one), d.bytes+len(one[0])+len(one[1])
	}
	select {
	case d.added <- struct{}{}:
	default:
	}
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

// Write implements Disk. It first writes the waiting entries.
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

// run writes the waiting entries until ctx ends. After a failure, the next Write tries again and reports the error.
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

// givesVote reports whether one of some entries makes a member a voter.
func givesVote(entries []*raft.Log, member string) bool {
	isVoter := func(m raft.Server) bool { return string(m.ID) == member && m.Suffrage == raft.Voter }
	return slices.ContainsFunc(entries, func(e *raft.Log) bool {
		return e.Type == raft.LogConfiguration && slices.ContainsFunc(raft.DecodeConfiguration(e.Data).Servers, isVoter)
	})
}
