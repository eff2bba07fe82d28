// Package sim checks the promises of the read path on whole nodes in a simulation. The gateway's core, node, peer,
// origin with s3client, store, writes and the council are real. The network and the disks are in memory (package
// simkit), S3 is package s3test on that network, and the clock is fake (testing/synctest). A loop stands in for gossip.
// The HTTP engines, system calls, TCP's windows, tiers and variants stay outside.
//
// The package has only tests. TestFixedSeeds is part of every test run, and `make sim` runs further seeds.
//
// # Schedules
//
// A seed fixes one schedule: the cluster's sizes, the objects, each client's steps, the faults with their times, and
// what S3 does with the nth request about each object. It does not fix the order of goroutines, so a failure may not
// repeat. Each failure therefore prints its seed and the last events of its object.
//
// `make sim SEED=7 DURATION=1ns` runs one seed. TESTARGS='-count 50 -history 200' repeats that run and prints more
// events. A run with at least 200 seeds is a long run, which the last check below refers to.
//
// Objects have 1 byte to 130 MiB, in a bucket with versioning and one without. Clients send HEADs, and read whole
// objects and ranges near a few offsets, among them the borders of extents. They come in herds, scan, pause and leave.
// The seed's remainder by four is the schedule's weather, and each has all that the one before has:
//
//   - Still: clients only read.
//   - Changing: objects are overwritten at S3, written through nodes, purged and listed, and may expire.
//   - Bad S3: single requests are refused, dropped, late or cut, or they hang or crawl. All connections are reset or
//     fall silent, or S3 refuses all requests or connections. Disks and the memory for fetches may be small.
//   - Stormy: nodes crash, drain and restart, stop, join and are cut off. Their connections are late, reset or silent.
//     They send slowly, have a wrong secret, or have no route to S3.
//     Disks are full. They are also slow or hang, unless the schedule has lists.
//     Several faults overlap, but a node has one at a time.
//
// A third of the schedules have seven nodes, with weights, and with some that own nothing. All of them read the same
// bytes at once, so that they form trees (trees_test.go).
//
// Independently, a third of the seeds have no TTL. Reads then come in turn with a signature, a JWT or neither.
// Objects are also overwritten and deleted at S3 between reads, and while a response of S3 is on its way.
// TestConfirmedSeeds runs 12 of these seeds in every test run.
//
// # Checks
//
//   - Without a TTL, all reads of each object are linearisable with its changes, in any weather.
//   - The status, length, range and every byte of a response are those of the version that its ETag names.
//   - No response is older than a purge or a write before it (package history). Unless the weather is stormy, none is
//     older than a list either.
//   - No response is older than the TTL, unless it is marked as stale, which a part never is. Bytes
//     from before a purge are not served after it, even under the same ETag. A hit needs no GET (sources_test.go).
//   - Without faults, no request fails, and no client waits 2 s for the headers or the next bytes. With faults, a read
//     may get a 5xx, and waits less than two minutes. After the faults, each node has a lease and serves each object.
//     A read may always get a 503 if three versions in a row are replaced before its first byte.
//   - A body is cut only if its node ends, or for a reason of the manual (rules_test.go).
//   - In still weather, no block is fetched twice, except for a reason that package version lists (fetches_test.go).
//   - The gauges of memory and slots return to zero. Chunks that could not be stored may stay for ten minutes.
//   - No goroutine is left after the nodes have closed. In still weather, one closes while a reader pauses.
//   - Fetches take only the steps of their diagrams. A long run must reach every state and transition (states_test.go).
package sim
