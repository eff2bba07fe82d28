// Package prefetch watches finished reads, and fetches what their readers will probably read next. No read waits for
// it, and any of its messages may be lost.
//
// A load balancer spreads one reader over all nodes, so the ring chooses one planner for each bucket and zone. Nodes
// report their misses and revalidations to it, and their hits below the prefixes that it follows. Lists reach every
// node anyway. The planner does no I/O, and has three rules:
//
//   - It follows the order of listed names, or of a number in them (order.go), with any constant stride (stride.go).
//   - It follows consecutive ranges of one object (ranges.go).
//   - It lists a folder to learn the names that a reader follows (folders.go), also with parallel workers (streak.go).
//
// A guess is a background read at the object's owner, so purges and shared fetches apply as for any read, and an
// expired object is revalidated. Only listed names are guessed, because the cached 404 of an invented name would hide
// the next segment of a stream or a log. One credit for each bucket limits the waste (credit.go).
//
// The planner's lists renew no objects. That would be cheaper than revalidating each, but a list also shows the objects
// that S3 now denies.
//
// Fetching a whole folder after its list, a whole file at its first range, or the footers of Parquet files would cost
// partial readers several times their bytes, or gain little.
//
// # Thresholds
//
// Without a listing, the order of parallel workers shows after at most 35 reads for four workers, and 215 for 16. For
// keys that ascend across small prefixes, the planner lists up to two levels above them.
//
// A node keeps listed keys in 1/128 of cache.memory, at most 16 MiB, which is about 45,000 keys by default.
//
// After a footer, ranges are prefetched only once the client has read 80 MiB in a row. Only a file above 16 MiB that
// was read whole lets the next file be prefetched despite its footer. Ranges of Intelligent-Tiering objects are
// prefetched, because the client's own read has already moved the object.
package prefetch
