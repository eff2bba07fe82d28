// Package cluster maintains the list of nodes by gossip (hashicorp/memberlist). It finds other
// nodes, detects failures, announces this node's state, and rebuilds the ring from the members
// that are ready. The list is eventually consistent, which is enough to route reads. The members
// that a purge must wait for are in the council's log instead.
//
// Reads do not call this package. They use the ring that it stores and the addresses that it
// passes to OnChange. It transfers no objects and has no connections for reads.
//
// # A node's metadata
//
// The metadata has these fields, in this order (meta.go). Numbers are little endian, and sizes are in bytes. A text is
// a uvarint length and that many bytes.
//
//   - The format, which is 1 (1), the node's state (1), and its highest and lowest protocol (2 each).
//   - The council's id (16).
//   - Four texts: the zone, the release, the peer address and the ring's fingerprint.
//   - The disk's id (16), the flags (1), and the node's weight (8, IEEE 754).
//   - When the node's data directory was created (8, seconds since 1970).
//
// Three groups of fields may follow. A group is left out if there is no room for it. All three groups are left out if
// all their fields are empty.
//
//   - Three Bloom filters (8 each): the buckets whose S3 the node cannot use, the nodes that it finds slow, and the
//     buckets that it offers to fetch for other nodes.
//   - Three fields about delays (8 each): a Bloom filter of the buckets whose S3 responds late to the node, a lower
//     bound on that delay in nanoseconds, and a Bloom filter of the buckets that are delayed for another node and far
//     faster for this one.
//   - A hash (8) of the names of the buckets whose listings the node does not need, unless it is 0. A node passes
//     listings on only while all members announce the same hash as it does (internal/run/passedlists).
//
// In a Bloom filter, a name sets three bits. Their positions are the lowest three 6-bit groups of the name's XXH3 hash.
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
