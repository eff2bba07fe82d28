// Package estimate predicts from access logs what a cluster would save.
//
// Run reads the logs once (intake.go), and sorts their requests by time in a temporary file (spool.go). Then it replays
// them for each layout (replay.go) through a model of the nodes (cluster.go), with their disks (disk.go) and with
// the caches of package forecast for their memory.
// The results are the counts of a ledger, and package savings turns them into money (report.go).
//
// What clients read is counted exactly. If a log has many objects, what the nodes request from S3 is simulated for a
// sample of the chunks (sample.go).
//
// Without a range in the log, a part of 1 MiB or more is taken to follow the object's last part, and a smaller part to
// be anywhere in the object.
//
// # The model
//
// The model follows the nodes' rules for eviction, loops, ranges, read-ahead and copies on other nodes. It ignores the
// hits and misses that a log reports, and simulates each kind of request as follows:
//
//   - A GET or HEAD is a read, also if it got 304, 412 or 416. A stale object that S3 revalidates is a hit, but costs a
//     request. An object whose size changes counts as a new version, and each variant as an object of its own.
//   - A 404 is cached for negative_404. The cost of S3 alone includes every 404.
//   - A listing goes to S3, unless the bucket has cache.lists. Any write drops all cached listings.
//   - A write or deletion removes the object from the cache, as if it went through the cluster. It adds no cost.
//   - A 403, a 5xx or a request for settings is counted without a cost.
//
// Clients use all nodes of their zone equally, and no node fails. The model omits reserves, purges, cache.on_write,
// cache.warm_writes, the read-ahead for clients that disconnect, and s3.parallel, which needs a GET for each 8 MiB
// instead of each 64 MiB. With a sample, the number of revalidations is rough if TTLs are only seconds long.
package estimate
