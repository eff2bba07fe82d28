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
// # The index
//
// A write to the index does not wait for a sync. Instead the index stores its tail, the position up to which the
// segments are indexed, and after a crash the store indexes the records after the tail again. segmentids.go explains
// how the tail and the segments' ids depend on each other. An entry whose record was evicted or never reached the disk
// is a miss.
//
// If the write of a group fails, the tail moves past all of the group's records, so that recovery indexes none of them.
// If a crash loses the renewal of an info, the info looks older than it is.
//
// A small object gets a joint entry, one index entry for its info and its only chunk, if both are written together
// (joint.go). A new joint entry replaces the old one, and so removes the previous version's chunk from the index.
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
// record.go has the layout of records, and docs/dev/formats.md that of index entries.
//
// # Eviction
//
// Package eviction chooses the segment to evict (the victim), and its comment has the measurements. An
// eviction reads the victim twice in large pieces, and uses the index only for the records that it copies. Reserves
// (space that is set aside for certain objects) keep no state on the disk. They are still enforced from the first write
// after a start, because the store counts a victim's reserved bytes before it evicts the victim.
//
// A segment's id does not show its age, so after a start the files' modification times give the order of eviction.
//
// The hot set's admission filter maximises the number of hits and not the bytes served, because large objects are cheap
// to send from the disk.
//
// Pebble's compactions pause, so that requests get two thirds of a single processor (timeslice.go). If requests get
// only one third, the p99 of misses beside evictions is four to five times as high.
//
// # Accepted limits
//
//   - A killed process loses its queued writes, and the index entries that it made for main segments in its last
//     second. An info that it had replaced can then return until it expires.
//   - If more than 16,000 infos are replaced while the disk hangs, the node revalidates every info once. If S3 fails
//     meanwhile, stale-if-error may serve a replaced info.
//   - A large disk tracks reads less precisely. If a node has more than 64 GiB of disk for each GiB of cache.memory, it
//     tracks reads in units above 4 KiB. A smaller cache.memory counts as 1 GiB here. When a client reads one record,
//     evictions and hand-overs then assume that its neighbours were read too.
//   - With segments of 1 GiB, a node tracks verified blocks for only 32 to 64 segments. Other hits are verified and
//     copied, without sendfile.
//   - An extra disk that hangs can still block sendfile. The node first checks that the bytes are in the page cache,
//     but the kernel can drop a page before the call. Such a disk holds up to 32 threads.
//   - Over plain HTTP, a change to a segment file can reach a response's last MiB and the socket's buffers. A segment
//     that was evicted during the response is not checked again.
//   - The file's change time misses writes through a memory mapping, the block device or another machine. It also
//     misses a write that takes more than 2 s, or 20 ms if the node appends simultaneously.
//   - Losing the synced end of the database's log looks like a power cut. Damage within the log is detected, and gives
//     the node a new disk id.
//   - The hand-over of a restart displaces objects on full disks. To make room, the receiving node evicts segments that
//     are little used. A segment qualifies if at most a quarter of it was read. It also qualifies if it has long had no
//     first read of a chunk: for twice as many requests as the disk has chunks.
//
// A collision of the 128-bit key hashes corrupts nothing, because each record is compared with the whole key.
//
// # What to know about Pebble
//
// Its default logger exits the process. Its package vfs simulates crashes and errors in tests.
//
// # Sizes and rates
//
// A segment has 64 MiB with up to 1 TiB of disks, 256 MiB with 4 TiB, and 1 GiB from 16 TiB. Resizing the cache does
// not resize existing segments. An info takes about 400 bytes in its segment. A full disk copies about 0.2 bytes for
// each fetched byte. The index is synced once a second while the node writes, and up to five times for each eviction.
//
// Objects above 256 KiB are stored by parallel writers. There is one for every two processors and for every 8 GiB of
// disk, and there are at most 16. An extra disk that is full of other data stops growing for a minute.
//
// These ceilings for 32 cores are calculated from CPU times on two cores, and were not measured: 16 GB/s for storing
// large objects, and 17 GB/s for choosing what to evict with 1 TiB. A full disk that keeps a fifth of the bytes reaches
// about 3 GB/s, because one thread copies them.
//
// A node evicts no recently read objects to take over a draining node's cache, because that node may be back soon. For
// ten minutes after its own start, it evicts none at all for that purpose.
package store
