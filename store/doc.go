// Package store is a node's local cache of the data that the node has read from S3. It keeps the objects' bytes in
// append-only segment files, their locations in a Pebble database (the index), and whole small objects in memory (the
// hot set).
//
// The store owns its directory, and its files on a disk never exceed that disk's capacity. It chooses what to evict. It
// never returns a byte that does not match its checksum, and never rewrites or reuses a file that a reader may have
// open. The caller decides whether an object is fresh or purged and which node owns it, and the caller handles the
// requests. For the first two decisions the store records times and purge indexes (positions in the cluster's log of
// purges).
//
// The store is a cache and not a source of truth, except for the small amount of data in a Durable. For all other data,
// the store counts a fault and reports a miss, and the caller repairs the fault by fetching the object again. Faults
// include a bad block, a lost index entry, a hash collision of two keys, a full or failing disk, and a corrupt index.
//
// An info is an object's metadata (object.Info). An object's bytes are divided into chunks, and each chunk into
// checksummed blocks; a block run is a series of consecutive blocks of one chunk. A record is one info, chunk or block
// run in a segment. A memory-only key belongs to a bucket that may not use the disk, so its records are kept in the hot
// set.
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
// All disks share one index and one sequence of segment ids; only the segment files are spread over the disks. The home
// disk (DIR) holds the index, so its failure stops all writes. The failure of an extra disk loses only that disk's
// segments. Each operation on an extra disk runs through a guard, which lets the caller continue if the disk hangs. An
// index entry whose segment is missing is a miss.
//
// # Parts, from the lowest up
//
// A part calls only the parts that are listed before it. The function assemble connects the parts, and Store's methods
// call them.
//
//	tiers        decides which keys may use the disk, and which may use memory
//	hotSet       holds the objects in memory, and the records of memory-only keys
//	windows      protects prefetched bytes from eviction until their reader arrives
//	popularity   counts requests, and reports them to the eviction policy
//	directory    provides the paths of the files, and holds LOCK
//	database     holds the open index, its id, and the locks of its entries
//	verifier     records which blocks were verified since their file last changed
//	segments     manages the segment files, and the table of open segments
//	space        compares the files' size with the capacities, and chooses the disk for a segment
//	fullness     records whether the home disk is full or failing, and when to retry it
//	reader       finds, reads and verifies records
//	writer       appends records to the open segments (streams), and assigns segment ids
//	liveness     decides whether a record is current and not purged
//	reserves     counts which bytes of each segment a reserve keeps
//	sweeper      deletes the index entries of evicted records
//	reclaimer    evicts segments; owns the budget for copies
//	inserter     adds records: calls the writer and, without room, the reclaimer
//	backlog      runs the writes of queuedInfos and queuedChunks in its goroutines
//	extraDisks   opens, probes and gives up the extra disks
//	recovery     opens the index, and makes it consistent with the segments
//	scrubber     verifies all records, a few at a time
//	recounter    keeps the reserves' byte counts up to date, a few segments at a time
//	maintenance  does the work that no request triggers
//
// # Writes in the background
//
// A node sets Options.Background, so that no read waits for a disk. With that option, the store queues each change, and
// lookups find the change in memory until it is written. A write is never abandoned: while a disk hangs, the store only
// refuses new records. Reads of the home disk go through a runner, which turns a read into a miss after 3 s. Without
// the option each caller does its own writes and evictions, which makes tests and the benchmark of hit ratios
// repeatable.
//
// Infos and small objects are written in groups that share one commit, and wait up to 5 ms for each other (group.go). A
// renewal of an info stays in memory for up to a second, so that one write stands for all renewals in that time.
//
// After a failed write the store reopens the index. If the disk still refuses writes, the store opens the index
// read-only, and changes to infos stay queued.
//
// # Locks, in the order in which they are taken
//
//	reclaimer.mu      held while a segment is reclaimed or the index is reopened
//	stream.mu         guards the end of an open segment; the active stream is locked after any other
//	database.stripes  held while an index entry is compared and changed; several in ascending order
//
// A hit takes none of these locks. The reader looks up a segment in the table of segments, and holds a reference to the
// segment during the read.
//
// # Why segments
//
// The objects' bytes are not stored in Pebble, because in measurements Pebble wrote them twenty times more slowly than
// segment files, and Pebble's files exceeded the capacity (docs/dev/benchmarks.md, "Settled questions").
// docs/dev/formats.md has the layout of records and index entries.
//
// # Eviction
//
// Package eviction chooses the segment to evict (the victim), and docs/dev/eviction.md has the measurements. An
// eviction reads the victim twice in large pieces, and uses the index only for the records that it copies. Reserves
// (space that is set aside for certain objects) keep no state on the disk. They are still enforced from the first write
// after a start, because the store counts a victim's reserved bytes before it evicts the victim.
//
// The hot set's admission filter maximises the number of hits and not the bytes served, because large objects are cheap
// to send from the disk.
package store
