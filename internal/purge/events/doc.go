// Package events turns the council's log of purges into a feed of events. All nodes have the same events in the same
// order. An event becomes readable when its purge is complete, so a read through any node is never older than the
// event. Each node keeps a bounded journal, and a reader is only a position in it.
//
// The package decides nothing about access, and has no transport: see serve/events.
//
// # The journal
//
// The journal records the events of all buckets while any bucket has events. Recording only appends to memory; once a
// second, new events are written to the store's database. The store never evicts them, so the journal is limited to an
// eighth of the cache's disk. A reload or a start without events deletes it.
//
// The journal has every event between its floor and its newest index. After a restart, Raft repeats entries, which
// replace the events that a crash has lost. A new council gets a new journal. The floor rises:
//
//   - to a step that begins after the journal's end, as after a snapshot or a time without events;
//   - to the oldest event in memory, if a write fails;
//   - once 16 MiB wait in memory for a disk that hangs;
//   - past a block that is damaged, too old, or beyond events.disk.
//
// # Release
//
// One goroutine waits until the newest entry with an event is complete. It asks the leader, which asks the members once
// for all nodes. Entries without events are released without a request. A reset and a new reader wait for the release
// too, because the client's next list must be current.
//
// # Beginnings
//
// For each bucket with events, the journal stores the origin ID, and the position since which the bucket has had events
// with that ID. A cursor from before this beginning gives a reset. Each node has its own beginnings, because each
// changes its configuration at its own time. A bucket also begins anew when strangers get the right to read its events.
//
// A node with a lease puts a new beginning before the next entry's first event. A node without a lease may still be
// applying entries from before the change, so the beginning waits for its next lease. So do the beginnings of a new
// journal, and damaged ones.
//
// A node cannot see a change that was made and undone while it was down. An operator's purge has no origin ID, so
// its name also reaches nodes that already show other objects under the bucket's name.
//
// # Writes
//
// A write gives an event in each bucket that shows the object. S3 reports no size for copies and completed uploads, so
// the node sends a HEAD before the purge, and waits at most a second.
//
// # Keys of other origins
//
// A notification also purges buckets with the same name at another origin, whose clients must not learn the object's
// key (object.StoreViews.Relate). The details of the purge therefore decide what a stream gets:
//
//   - An origin ID marks the object as the bucket's own. The stream gets the key if the recording node has the same ID
//     for the bucket. Otherwise it gets a reset, because the nodes are between two configurations.
//   - Quiet details give no event, or a reset if they have Resets.
//   - If there are no details, and the order's id begins with "s3-withholding-", the details were lost. The stream gets
//     a reset.
//   - Another "s3-" order without an origin ID, or a "write-" order whose details are lost, gives a reset if another
//     origin has a bucket of that name, whatever its prefix. Otherwise the stream gets the key.
package events
