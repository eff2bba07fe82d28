// Package purgesim checks the guarantees of purges in a simulated cluster. Real nodes with real stores and purge
// states run in one process. The network, S3 and the disks are in memory, and the clock is fake
// (testing/synctest).
//
// Clients overwrite, purge and read objects, their parts and their variants through random nodes. Meanwhile fills are
// slow, and nodes are killed, restarted, paused for longer than their lease, partitioned and moved on the ring. Other
// writers change objects directly in S3, and the nodes find these changes through lists and revalidations. In one run
// the nodes share a tier, whose writes arrive late and whose backups are restored. Package history checks every answer.
//
// The package has only tests. A short simulation is part of every test run; `make purge-sim` runs a given number
// of operations, and an hour of churn. A seed, which the test prints, determines everything except the order of
// goroutines that are runnable at the same instant.
//
// # Runs and faults
//
// Four nodes run four times: with the council; with a plain log in its place, so that a violation is the node's fault;
// with that log and a tier; and with half as many operations in a healthy cluster, where only S3 is slow at times.
// Whenever a purge is complete, each node with a lease must have applied it. These faults occur:
//
//   - Processes: SIGKILL with a random share of unsynced data lost, orderly restarts that release the lease, stops of
//     any node and of the leader for up to three leases, and reloads of some or all nodes.
//   - Disks: lost disks, also those of most voters at once, after which a new council is founded.
//   - Network: partitions, messages that are out of order and up to 1.5 leases late, and rings that differ.
//   - S3: outages, responses that take up to two leases, deletions, copies in place under an equal ETag, objects
//     without a strong ETag, responses of another replica, and objects of two extents.
//   - Tier: writes that are up to three leases late, restored backups, outages, and nodes without disk or memory.
//   - Configuration: buckets that point to other S3 buckets in turn, and cached lists of several prefixes.
//   - Purge marks that are merged and dropped.
//
// # Claims
//
// Under the real council writers claim their buckets, and each successful write binds all later reads, even if
// its purge is pending. TestACoveredWriteIsSeenEverywhere causes such writes, under one leader and under a quick
// series. TestALostWriterLeavesNoOldResponse kills the leader or another node, or cuts it off for good, while it writes
// all objects of a bucket. S3 does some of the writes late. Two minutes later the other nodes must respond as S3
// does.
//
// # Churn
//
// TestChurnNeedsNoOperator runs 5 and 30 nodes with the real council and its default timeouts, under a light load. Each
// minute one machine in ten leaves for good, and within 30 s a machine with a new name and an empty disk arrives. In
// turn, machines vanish with their connections open, are killed, and drain. Gossip reports a failure after 14 s. On one
// node each sync of Raft's data takes 1.5 s, and about every three minutes another node takes its place. At least every
// second fault aims at the leader or a voter.
//
// The history is checked as in the other runs. In addition, nobody founds a council, its id never changes, and in the
// end every node but the slow one has a lease. Two probes a second purge an object, and each must be complete within
// 30 s unless its node leaves. The share of the probes through healthy nodes that take more than a second has a limit:
// each failure and each new slow disk may delay purges for 1.1 leases, or for twice as long if it strikes the leader.
//
// # Changes that nobody reports
//
// Other writers overwrite, delete and re-create objects at S3, also with an earlier ETag. The simulation checks the
// following rules, and fails if it has checked too few responses. In the healthy cluster, no change and no read after a
// list may be excused.
//
//   - If the first replica contradicts a stored version with a strong ETag, the response waits for the purge, and no
//     later read gets the old version. Excused: the purge failed or took more than 250 ms. If another purge has removed
//     the stored version first, only that purge binds later reads, and a cached list may still name the old version.
//   - A node orders a purge only after a response about the object, and only if the first replica has replaced a strong
//     ETag. So lists, weak ETags and other replicas cause none.
//   - No purge is ordered for a change whose purge is complete. Excused: the node cannot tell what was purged, because
//     it has no lease, its version is from another council or below a merged mark, or S3 has just failed. In runs with
//     faults, objects that may have copies on disk are excused too. If the object was created again since, another
//     node's cached 404 may contradict a copy, and that is a new change.
//   - No read that begins after a client got a list is older than the list. Excused: the list does not name the object,
//     or is of another S3 bucket; a node that answered had not received the list's message by then, or has crashed
//     since; or such a node got the version from a silent node after the message.
//   - A fresh hit is at most its lifetime behind S3, however often it is listed. One object is checked.
package purgesim
