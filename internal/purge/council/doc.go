// Package council orders purges in a Raft log (hashicorp/raft) that all nodes replicate; one, three or five of the
// nodes are voters. The package applies committed entries to the node's purge.State, renews the node's lease, and
// reports the progress of purges.
//
// The package owns the log, the list of members and the id of the council (the Raft cluster) that this node belongs to.
// It has no access to cached objects: a purge costs the same however many objects it covers.
//
// docs/dev/purge.md describes the protocol for leases and completion, and proves it correct. Before the leader grants
// leases, it commits a log entry called a tick, which proves that it is still the leader.
//
// # Purges
//
// A node that receives a purge tries to reach a leader for 4 s. If gossip lists a majority of the voters as running,
// the node keeps trying for as long as the client waits. If it still has not reached a leader, the node queues the
// purge on its disk, and submits the purge when there is a quorum again. Only this node can report the progress of a
// queued purge.
//
// Sending a purge again with the same id has no further effect. The council remembers the newest 10,000 ids, and a new
// council starts with none. If another purge has used the id of a queued purge, the queued purge gets a new id, which
// the node logs.
//
// A purge's report names the members that have not applied the purge. A member that has left the cluster is named only
// until it can no longer hold a lease, whereas a failed member stays in the report. No purge is complete while a
// running node belongs to another council.
//
// # Members
//
// Gossip finds the running nodes and their addresses, and the log decides which of them are members. DNS does not
// affect membership: while DNS lists no node, each node behaves as it does without a quorum.
//
//   - The founder founds the council once, when the expected nodes are running and none of them belongs to a council.
//     All other nodes wait until they are added. If the configuration names no founder, the nodes choose one.
//   - A council has a random id, which is part of gossip, of the handshakes between nodes, and of every purge index.
//     Nodes of different councils neither read from each other nor vote for each other. Nodes with different ring
//     fingerprints do share one council.
//   - A member is identified by its name and the random id of its disk. A node that returns with another disk replaces
//     its old member at once. A node that has taken over another node's address does not respond in that node's place.
//   - A voter that has not responded to the leader for 10 s, or that lags, is replaced as a voter if another member
//     can be one. A member is removed after cluster.forget_after, or by "rookery forget".
//   - A draining voter hands its vote to another member. If no member can take it, the council shrinks to a lower odd
//     number of voters until the node returns.
//   - With cluster.recover_after, the nodes replace a council that has lost its quorum, and two councils merge.
//   - If a node's disk fails, or takes more than 4 s for a write, the node takes no part in the council and has no
//     lease until the disk has recovered.
//
// # What to know about hashicorp/raft
//
//   - VerifyLeader does not prove enough to grant a lease. A committed log entry does.
//   - It does not check a message's recipient, so the handshake verifies node ids.
//   - Its pipelines can wait for ever: set MaxRPCsInFlight: 1.
//   - It panics if a term cannot be stored, so the log blocks while the disk fails.
package council
