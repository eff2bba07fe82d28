package store

import (
	"slices"
	"time"

	"rookery/internal/lib/wakeup"
)

// This file gathers the writes of infos and small objects into groups. The records of a group share their system calls
// and their commit to the index. Until a group is written, lookups find its records in queuedInfos and queuedChunks.

const (
	// groupWait is the longest that a record waits for others to join its group.
	groupWait = 5 * time.Millisecond
	// groupBytes is the weight at which a group is complete. A record weighs its size, but at least leastMemberBytes.
	groupBytes, leastMemberBytes = 512 << 10, 2 << 10
)

// member is a queued write that belongs to a group.
type member interface {
	// begin returns the record to write, or nil if the member has ended without one.
	begin() *newRecord
	// end receives the result of writing the record.
	end(error)
}

// openGroup is the group that a writeQueue is gathering. The queue's lock guards it.
type openGroup struct {
	members []member
	bytes   int64
	timer   *time.Timer // completes the group after groupWait; nil while the group is empty
	write   func([]member)
}

// join adds a write of about n bytes to the open group.
func (q *writeQueue) join(m member, n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g := &q.group
	g.members, g.bytes = append(g.members, m), g.bytes+max(n, leastMemberBytes)
	if g.bytes >= groupBytes || q.isClosed {
		q.completeGroup()
	} else if g.timer == nil {
		g.timer = time.AfterFunc(groupWait, func() {
			q.mu.Lock()
			defer q.mu.Unlock()
			q.completeGroup()
		})
	}
}

// completeGroup turns the open group into a job. The caller holds mu.
func (q *writeQueue) completeGroup() {
	members, write := q.group.members, q.group.write
	if len(members) == 0 {
		return
	}
	if q.group.timer != nil {
		q.group.timer.Stop()
	}
	q.group = openGroup{write: write}
	q.jobs = append(q.jobs, func() { write(members) })
	wakeup.Send(q.wake)
}

// putGroup writes the records of a group, and ends its members.
func (n *inserter) putGroup(members []member) {
	begun, records := make([]*newRecord, len(members)), make([]*newRecord, 0, len(members))
	for i, m := range members {
		if begun[i] = m.begin(); begun[i] != nil {
			records = slices.Insert(records, placeOf(begun[i], records), begun[i])
		}
	}
	n.putAll(records)
	for i, m := range members {
		if begun[i] != nil {
			m.end(begun[i].err)
		}
	}
}

// placeOf returns the position of a new record among the earlier records of its group. A chunk goes right behind its
// info, so that one read gets both. The records of one key keep their order.
func placeOf(r *newRecord, earlier []*newRecord) int {
	for i := len(earlier) - 1; i >= 0 && r.h.kind == kindChunk; i-- {
		if earlier[i].hash == r.hash {
			return i + 1
		}
	}
	return len(earlier)
}
