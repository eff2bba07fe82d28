// Package store caches on one node what the node has read from S3. It keeps the objects' bytes in append-only segment
// files, their locations in a Pebble database (the index), and whole small objects in memory (the hot set).
//
// The store owns its directory, and its files on a disk never exceed that disk's capacity. It chooses what to evict. It
// never returns a byte that does not match its checksum, and never rewrites or reuses a file that a reader may have
// open. It does not handle freshness, purges, owners or requests, but stores the purge indexes and times for them.
//
// The store is a cache and not a source of truth, except for the small amount of data in a Durable. Every other fault
// on the disk (a bad block, a lost index entry, a hash collision of two keys, a full or failing disk, a corrupt index)
// is counted and treated as a miss, by callers too. Fetching the object again repairs it.
//
// # Files
//
//	DIR/LOCK                          locked by the process that uses the store
//	DIR/index/                        the Pebble database (entry.go)
//	DIR/segments/0000000000000001.seg records, one after the other (record.go)
//	DISK/rookery-segments/            LOCK, ID (diskid.go) and segments/ of each of Options.Disks
//
// # Several disks
//
// There is one index and one sequence of segment ids; only the segments' files spread. The home disk (DIR) has the
// index, so its failure stops all writes. An extra disk costs only its own segments: each of its operations passes a
// guard, which lets the caller continue if the disk hangs. An entry whose segment is missing is a miss.
//
// # Parts, from the lowest up
//
// A part calls only those that precede it. The function assemble connects them, and Store's methods call them.
//
//	tiers        which keys may use the disk, and which the memory
//	hotSet       the objects in memory, and the records of keys without the disk
//	windows      the bytes that were fetched ahead of a reader
//	popularity   the clock of requests, and the policy of eviction
//	directory    the names of the files, and LOCK
//	database     the open index, its id, and the locks of its entries
//	verifier     which blocks were verified in a file that has not changed since
//	segments     the segments' files, and the table of the open ones
//	space        compares the files' size with the capacities, and chooses the disk for a segment
//	fullness     whether the home disk fails, and when to try it again
//	reader       finds, reads and verifies records
//	writer       the open segments (streams), and the ids of new ones
//	liveness     decides whether a record is current and not purged
//	reserves     counts which bytes of each segment a reserve keeps
//	sweeper      deletes the index entries of evicted records
//	reclaimer    evicts segments; owns the budget for copies
//	inserter     adds records: calls the writer and, without room, the reclaimer
//	backlog      runs the writes of queuedInfos and queuedChunks in its goroutines
//	extraDisks   opens, probes and gives up the extra disks
//	recovery     opens the index, and makes it consistent with the segments
//	scrubber     verifies all records in turn
//	recounter    counts all segments for the reserves in turn
//	maintenance  does the work that no request triggers
//
// # Writes in the background
//
// A node sets Options.Background, so that no read waits for a disk. A change is then queued, and lookups find it in
// memory until it is written. A write is never abandoned: a disk that hangs only makes the store refuse new records
// until it resumes. Reads of the home disk pass a runner, which makes them misses after 3 s. Without the option each
// caller does its own writes and evictions, which makes tests and the benchmark of hit ratios repeatable.
//
// After a failed write the index is opened again. If the disk still refuses, it is opened for reading only, and the
// changes of infos stay queued.
//
// # Locks, in the order in which they are taken
//
//	reclaimer.mu      held while a segment is reclaimed or the index is reopened
//	stream.mu         guards the end of an open segment; that of the active stream is the last
//	database.stripes  held while an index entry is compared and changed
//
// A hit takes none of these locks. It looks up a segment in the table, and holds a reference to it while it reads.
//
// # Why segments
//
// The objects' bytes are not in Pebble, which wrote them twenty times slower and exceeded the capacity
// (docs/dev/benchmarks.md, "Settled questions"). docs/dev/formats.md has the layout of records and index entries.
//
// # Eviction
//
// Package eviction chooses the victim, and docs/dev/eviction.md has the figures. An eviction reads the victim twice in
// large pieces, and uses the index only for the records that it copies. Reserves record nothing on the disk: a victim
// is counted before it is evicted, so they hold from the first write after a start.
//
// The hot set's admission favours the number of hits over their bytes, because large objects are cheap to send from the
// disk.
package store
