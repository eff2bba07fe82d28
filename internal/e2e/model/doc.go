// Package model compares reads through nodes with reads straight at an S3 that has rare faults and unseen overwrites.
// It also tests outages that hit all downloads at once, and readers that are slow or pause.
//
// The package has only tests, which `make test-model` runs.
//
// If tcp_rmem allows more than 6 MiB, the suite needs root or user namespaces.
//
// # The comparison
//
// The same 2,400 reads go straight to S3, and then through three nodes with 128 MiB of memory and 512 MiB of disk each.
//
//   - S3 answers after 10 ms, at 100 MiB/s. 1 % of the requests get SlowDown. 0.5 % each hang before the headers, hang
//     in the body, crawl at 4 KiB/s, are cut, or are reset. After every 300 requests S3 ends all its connections.
//   - Objects have 1 byte to 140 MiB. They are in an unversioned bucket, a versioned one, and an unversioned one with
//     the profile strict. The first two have a TTL of an hour. Objects are overwritten at S3 before and during reads,
//     and no node is told.
//   - 16 readers at once send HEADs, and read whole objects and closed, open and suffix ranges. They pause, seek and
//     leave.
//   - A read has five attempts, each at the next node. An attempt ends if the headers or the next 64 KiB take 2 s. A
//     broken body is resumed with If-Match.
//
// The seed decides the reads, the overwrites, and the fault of the nth request for each object. It does not decide how
// the readers interleave.
//
// A read that succeeds straight must succeed through the nodes, and no node may cut a body, even if a retry would hide
// that. Under strict, no read may get a version that was replaced before the read began. The test allows and counts
// these exceptions for overwritten objects. All but the last apply only to unversioned buckets:
//
//   - The overwrite came during the read, or after a shared GET that S3 received less than a second before the read.
//   - The read is an open range, which begins at once if its first byte is stored.
//   - S3 had a fault while the node checked the version.
//   - The response began as a HIT, so the bytes of its first extent were stored at the check. It is cut after its first
//     MiB, at a byte that was evicted since: one of that extent, or one that S3 had sent to a node.
//   - S3 hung or crawled, the reader gave up, and the rest of the body got 412. The same happens straight.
//
// # Strong consistency
//
// The comparison runs once more without a TTL. The readers sign their requests, send a JWT, or have no credentials. A
// fourth bucket accepts only signatures, and states no freshness. Beside twelve readers with the reads above, four read
// one small object, and overwrite it at S3 before every third read. The reads of each object must be linearisable with
// its overwrites (package history). Only the rest of a broken body is exempt, because it names its version.
//
// In a further test, all readers contend in that way for four objects. The buckets have a replica that is two versions
// behind, and `stale_if_error: 0s`. Beside its rare faults, the primary three times refuses, drops or ignores all
// requests. Reads may fail, but those that succeed must be linearisable.
//
// # Prefetching
//
// The comparison runs once more with cache.prefetch. Twelve readers each read a folder in order, half of them after a
// list. Two read a large object in consecutive ranges, and two read at random. About every 15 reads, a reader in order
// replaces an object just ahead of it: through a node, or at S3 with a purge of the object or its folder. No read that
// begins afterwards may get an older version. The test fails if no guess was used.
//
// # Outages
//
// Thirty downloads are under way, a third of them of objects that are not stored, through one node and through three.
// Then S3 ends all connections, and may refuse or drop every request for five seconds, or 120 further downloads begin.
// Or all open connections fall silent. The clients do not retry, and each download must end whole.
//
// # Slow readers
//
// Two more tests have an S3 without faults and no retries. Each runs with one node and with three. In the first, 200
// readers at 64 KiB/s need four times a node's connections to S3. None of them may fail, and 40 cold reads must succeed
// beside them. In the second, twelve readers pause twice in objects of 96 MiB, which together are more than twice a
// node's disk. S3 may send at most 1.1 times the objects' bytes. On Linux that test has a network namespace of its own,
// in which receive buffers grow to 6 MiB. Where it cannot have one, it is skipped if the machine allows larger buffers.
package model
