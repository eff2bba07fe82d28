// Package freshness checks how old a read can be. Three whole nodes and their S3 run on a simulated clock
// (testing/synctest), with the network and the disks in memory. The package has only tests, which `make test` runs.
//
// A seed draws the TTL and the section that states it, the times at which objects are overwritten and deleted at S3,
// each version's Cache-Control, CDN-Cache-Control and Expires, S3's delays and outages, and the reads. No node is told
// of a change. Clients sign their requests, send a JWT, or have no credentials. They send GETs, HEADs, ranges and
// conditional GETs.
//
//   - With the key ttl, each response describes what S3 had at most that long before the read began. That holds for
//     404s and 304s too, and while S3 fails.
//   - Without a TTL, the reads of each object are linearisable with its changes (package history). The bucket then has
//     a replica that lags, and `stale_if_error: 0s`.
//
// The flags -seed and -seeds choose other schedules.
package freshness
