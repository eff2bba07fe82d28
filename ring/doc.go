// Package ring maps each extent of an object to the node that owns it. It owns the placement
// scheme (partitions, replication, hash function, and the order of successors) and its
// fingerprint. Nodes with the same members, weights and fingerprint compute the same owners
// without communication.
//
// Every request reads a Snapshot, which is immutable and needs no locks. Package cluster keeps
// the list of members and stores a new Snapshot when it changes.
//
// The tests compare the ring with buraksezer/consistent v1. Earlier versions of that module depend on the order of
// joining.
package ring
