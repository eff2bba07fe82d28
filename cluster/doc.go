// Package cluster maintains the list of nodes by gossip (hashicorp/memberlist). It finds other
// nodes, detects failures, announces this node's state, and rebuilds the ring from the members
// that are ready. The list is eventually consistent, which is enough to route reads. The members
// that a purge must wait for are in the council's log instead.
//
// Reads do not call this package. They use the ring that it stores and the addresses that it
// passes to OnChange. It transfers no objects and has no connections for reads.
//
// # Accepted limits
//
//   - A node retries 16 failed members every 15 s, or every second while alone. With 100 failed members, a partition
//     can outlast its fault by about 100 s.
//   - A starting node tries at most 64 addresses of cluster.join at once, each for 5 s.
//   - A joining node contacts about four nodes, plus the addresses in cluster.join that these do not list.
//
// # What to know about memberlist
//
// Its callbacks run under its lock. Without DeadNodeReclaimTime, it refuses a pod that returns at another address. A
// node must join again periodically, or a long partition never heals.
package cluster
