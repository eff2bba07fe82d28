// Package purge decides whether a cached object may be served after purges. The
// council applies the purges of its log here, and the node checks cached objects
// against them. The package uses no disk, no network and no goroutines.
//
// A purge's number is its index in the council's log. Every cached object carries a
// purge index: the number that its node had applied before the object was fetched. A purge
// leaves a purge mark for each of its scopes, and objects in the scope with a lower purge index
// are dead. A mark costs the same however many objects it covers.
//
// A purge mark covers everything that the configured bucket has served. So objects stay purged if the bucket is
// switched to another S3 bucket and back. Purged objects leave the disk with their segment. A hard purge also ends
// corrupted bytes under an unchanged ETag, unless its mark has been merged.
//
// # Marks of single objects
//
// Each write through the cluster, each event of S3 and each hard purge of a key leaves a mark for one object. There may
// be hundreds a second, so a table of 16 MiB keeps them by a hash of the name: 262,144 lines with 8 marks each. In a
// full line, a new mark replaces the oldest. From then on, S3 revalidates each object of that line once if the object
// is older than the line's marks, and if anything in its bucket was purged since.
//
// With 100 new keys a second, that happens to an object after 6 hours on average, and to each object at another time.
// If objects are read four times an hour on average, their hit ratio falls by less than 5 points.
//
// # Merged marks
//
// Above 200,000 other marks, the council merges the older half of the marks of the bucket that has the most. S3 must
// revalidate cached objects and cached 404s with a purge index below the merged mark, and the bucket's cached lists
// end. A node that was down receives all marks as a snapshot, however long it was down.
//
// # Purges that only force a revalidation
//
// A hard purge whose id begins with RevalidationID discards no bytes. Like a merged mark, it makes S3 revalidate older
// objects, but only those in its scopes. The admin API sends such a purge to buckets with the same name at another
// endpoint. A snapshot stores it as a merged mark of the bucket. Release 0.10.0 applies it as an ordinary hard purge.
//
// # Accepted limits
//
//   - A data directory of 0.5.0 can hold an outdated claim in the council's register. If the claim's member is gone,
//     the node reports no outside writer of that bucket until it leads the council or receives a snapshot.
//   - Cached listings can be invalidated needlessly. A node keeps the full names of only the last 4,096 purges. For
//     earlier ones, it keeps hashes of up to 128 leading bytes of each name. These can confuse long folder names, or
//     thousands of names in one folder. When the purge of a prefix drops out of the 4,096, it invalidates all earlier
//     lists of its bucket.
package purge
