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
// # Waiting for a purge
//
// Each member sends the leader its applied index whenever that index rises (confirmations.go). The leader holds its
// response to a purge for up to 50 ms to collect these confirmations. While one is missing, the node that waits for the
// purge asks the leader four times a second (tracker.go). Each response says how long to wait for each member, and the
// node keeps the earliest end that it has been given for that member.
//
// If the leader fails, the waiting node asks each member itself. If no leader has told it how long to wait, it waits
// 1.1 times the longest lease for every member.
//
// A stopping node releases its lease, so that purges need not wait for it (release.go). If it cannot tell the leader
// within a second, it stops anyway, and purges wait for it as for a failed node.
//
// A new leader may lack recent horizons (horizon.go), so that the claims of writing members look overdue. In its first
// half lease, it therefore delays the tick instead of committing a merged mark, unless a member's lease is about to end
// (lostwriters.go). The writers normally send new horizons within a second. So elections and rolling restarts cause no
// merged mark, and no lease ends because of the delay.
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
// # Slow disks
//
// Every purge waits for each member that has a lease, so the leader refuses leases to a member that lags (lag.go). It
// measures the time from a tick's commit to the member's confirmation, less three round trips. A time above 0.5 s is
// added to the member's debt, up to 2.5 s at once and 3 s in all. Any other confirmation pays back 0.5 s. A member lags
// from when its debt exceeds 2.5 s until the debt is zero.
//
// Each node measures its own disk in the same way (ownlag.go). Its lease request says whether its disk lags or an
// earlier leader has refused it a lease, so a new leader need not measure again. A leader whose own disk lags refuses
// no lease, and hands over to a faster voter.
//
// A member that never votes (cluster.voter: false) acknowledges and applies entries before its disk has them
// (deferred.go). It still waits for the disk in these cases:
//
//   - It still has a vote, or an entry gives it one.
//   - Its last write has failed, or 4 MiB are queued.
//   - It stores a new term, or entries that replace others.
//
// A voter syncs twice before it grants its vote. To allow for slow disks, a candidate waits four times as long in its
// second election as in its first, and eight times as long in later ones (campaign.go). It gives the same time to a
// candidate that it has voted for.
//
// # Choosing a founder
//
// The founder is the node that bootstraps the Raft group. Without cluster.founder, and with a cluster.expect of 2 or
// more, a node founds a council only after single-decree Paxos has chosen its Raft id (ballot.go). The quorum is
// cluster.expect nodes, the proposer included. Gossip decides only which node proposes, and when (election.go). Gossip
// cannot choose the founder, because two nodes may each list enough other nodes without listing each other.
//
// There is at most one council while cluster.expect is above half of the nodes. A node that has lost its disk counts as
// one more node here. The proof has three steps:
//
//  1. Any two quorums share a node. Each node syncs its vote before it responds, and a proposer syncs its own vote
//     first, so no ballot is used twice.
//  2. Let ballot b choose founder F, and let c be the lowest later ballot that proposes another founder. A node of both
//     quorums accepted b before it promised c, or it would have refused b. So the highest accepted ballot that c's
//     proposer saw is b, or lies between b and c. That ballot proposed F, and c repeats its proposal: a contradiction.
//  3. Only F founds. It stores the council's id first, and a disk with a council founds no other. A node with a council
//     gives no vote, which only removes quorums.
//
// A node with cluster.founder gives no vote. A cluster must be able to start although only some nodes have that
// setting, so the default founder, whose name ends in "-0", counts such a node as agreeing. No other proposer does.
// Step 1 still holds: another proposer's quorum has only voting nodes, and two quorums of the default founder share the
// default founder itself.
//
// # Recovering from a lost quorum
//
// With cluster.recover_after, the same Paxos chooses the next council's founder (recovery.go). A node votes only after
// it has given up on its council. The vote is deleted with the council's log, so each lost council gets a fresh ballot.
// If the chosen node founds nothing for another recover_after, a proposer may replace it. docs/dev/purge.md shows that
// purges stay correct while no partition or pause lasts for recover_after.
//
// A majority in cluster.expect does not replace that assumption. The recovery's quorum counts all n nodes that may
// vote, while Raft's quorum q counts only the voters, and so is at most 3. The two quorums must intersect, which needs
// expect > n - q. With seven nodes and expect: 4, three voters can keep the old council while the other four nodes
// found a new one. The bound assumes that n and q do not change during the partition.
//
// After a longer partition there may be two councils, which then merge (invitation.go). Each leader invites the other
// council's nodes. A node accepts an invitation from its council's successor, or else from a council with a lower id.
// If its own council is lost, it accepts any invitation. The node then takes these steps:
//
//  1. It ends its lease, and waits 1.1 times the longest lease. Meanwhile it announces the old council, so that no
//     purge completes.
//  2. It queues a soft purge of everything, because the other council has missed purges.
//  3. It joins the other council. It never returns to the old one, because its votes there are deleted.
//
// # Formats in the log
//
// Numbers are little endian, and sizes are in bytes. A text is a uvarint length and that many bytes.
//
// A tick has these fields (entry.go, leaseless.go):
//
//   - Its kind (1) and the length of a lease (8).
//   - Optionally, the leader's term (8) and the members without a lease. Each member is the first 8 bytes of the
//     SHA-256 of its Raft id.
//   - Optionally, in the entry's Extensions, the leader's term (8) and a horizon that holds for all members (8).
//
// A merged mark has its kind (1), the index up to which it merges (8), and its bucket (a text). If it was made for the
// claims of some writers, their Raft ids follow as texts. Release 0.10.0 ignores these ids.
//
// An entry without data carries edits of the register in its Extensions (register.go). Each edit has a member and a
// bucket (texts), an origin id (8), and a log index (a uvarint). The index 0 sets the fact. Any other index drops the
// fact, unless the fact was set after that index.
//
// A settlement is encoded as an edit with a member, an empty bucket, and the member's horizon as its index. Release
// 0.10.0 ignores settlements.
//
// A snapshot encodes each fact of the register like an edit, with the index at which the fact was set. It stores the
// table of purged objects and the causes of merged marks as a pseudo bucket (internal/purge/packed.go). A cause is the
// Raft id of the writer for which the mark was made. An empty id stands for any other cause, and so does a missing one.
//
// # What to know about hashicorp/raft
//
//   - VerifyLeader does not prove enough to grant a lease. A committed log entry does.
//   - It does not check a message's recipient, so the handshake verifies node ids.
//   - Its pipelines can wait for ever: set MaxRPCsInFlight: 1.
//   - It panics if a term cannot be stored, so the log blocks while the disk fails.
package council
