// Package store caches on one node what the node has read from S3. It has three parts: append-only
// segment files with the objects' bytes, a Pebble database that maps keys to locations in these
// files (the index), and the hot set, which keeps whole small objects in memory. The records of a bucket
// without the disk are in the hot set too (tiers.go, memory.go).
//
// The store owns its directory: nothing else writes there, and all its files together never exceed
// Options.Capacity. The store also chooses what to evict: the segment with the fewest reads, of which
// it keeps the most popular records. It never returns a byte that does not match its checksum.
//
// The store is a cache and not a source of truth, except for the small amount of data in a Durable.
// Every other fault on the disk (a bad block, a lost index entry, a hash collision of two keys, a
// full or failing disk, a corrupt index) is counted and treated as a miss, by callers too. Fetching
// the object again repairs it. The store does not handle freshness, purges, owners or requests: it
// stores the purge indexes and times that other packages need for their decisions. It never rewrites or
// reuses a file that a reader may have open.
//
// # Files
//
//	DIR/LOCK                          locked by the process that uses the store
//	DIR/index/                        the Pebble database
//	DIR/segments/0000000000000001.seg records, one after the other
//
// # Locks, in the order in which they are taken
//
//	Store.reclaiming   held while a segment is reclaimed or the index is reopened
//	Store.stripes      held while an index entry is compared and changed
//	writer.mu          guards the end of the segment that is open for writing
//
// Readers take none of these locks. They look up a segment in the table and hold a reference to it
// while they read.
package store
