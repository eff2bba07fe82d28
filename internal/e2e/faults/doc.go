// Package faults checks that a cluster serves correct data during failures. Each node is a process in its own
// network namespace. Nodes are killed, paused, partitioned and given a lossy network while clients read through
// them, and every byte of every answer is verified.
//
// The package has only tests, because it needs the scripted S3. `make test-cluster` runs them, and requires root,
// iproute2 and nft. Otherwise TestFaults is skipped and says why. The test prints a table with the criteria that
// the nodes must meet. `make test-purge` runs TestPurge, and `make soak` runs TestSoak.
//
// `make soak` needs iproute2, nft, e2fsprogs, loop devices, 0.7 idle cores and 5 GB.
//
// TestPurge also checks that reads of keys without a TTL are linearisable, beside writers that go directly to S3. It is
// the only suite with a replica in that check, and the replica holds just the first version of each object.
//
// # TestFaults
//
// Three nodes have 128 MiB of memory and 1 GiB of disk each. Clients and S3 are on a bridge. The faults are:
//
//	kill -9          SIGKILL. After 20 s, when gossip has marked the node as failed, it starts again on its disk
//	kill -9 cold     the same for 8 s, with nothing cached before
//	stop             SIGSTOP, and SIGCONT 10 s later
//	stop cold        the same for 8 s, with nothing cached before
//	partition        for 12 s nothing passes between the node and the other nodes. Clients and S3 reach it
//	cut off          for 12 s nothing passes between the node and anything else
//	one way          for 12 s everything that the node sends to the others is lost
//	30 % loss        for 12 s, 30 % of the packets between all nodes are lost
//	rolling restart  SIGTERM, exit, start on the same disk, /ready; then the next node
//	3 → 4, 4 → 3     a fourth node joins. After everything was read again, it leaves by SIGTERM
//	overwrites       200 objects a second are overwritten while they are read. Nothing is fresh, and S3 sends
//	                 20 MiB/s and breaks off some bodies
//
// Clients read 2,000 objects of 64 KiB by Zipf's law (s = 1.1). One request in twenty reads 256 KiB of an object of 80
// MiB. Everything is read once before and after each fault, except before the cold faults and the overwrites.
//
// Requests start at fixed times, and their latency counts from the planned start. They go round robin to the nodes
// whose /ready answers 200, which is checked every 250 ms with a timeout of 0.5 s. If no connection can be opened, a
// request goes to the next node. A request that was sent is never repeated.
//
// A run fails unless all of this holds:
//
//   - No byte is wrong, and no cut response looks complete.
//   - The nodes that are not affected cause no errors. Only overwrites may cut a response or cause an error.
//   - After kill -9, at most 0.5 % of the requests of the first 5 s fail, and none later. With kill -9 cold, stop and
//     cut off, requests that were already sent to the affected node do not count. Other faults allow no error.
//   - During stop, partition, cut off and one way, the other nodes answer within 5 s. cluster.peer_timeout is 3 s.
//   - S3 sends each byte once before a fault. After a kill, a stop or a cut it sends again at most what the affected
//     node owned (a third on average, up to a half with some seeds), and after a partition everything at most once.
//   - Once all nodes are back with their disks, S3 sends at most 1 % again.
//   - With 3 → 4 → 3, S3 sends at most 5 % of the bytes that moved to another owner.
//
// # TestPurge
//
// Three nodes have leases of 2 s. They run in network namespaces if possible, and otherwise on loopback. The faults are
// kill -9, SIGSTOP of any node and of the leader, restarts, one node killed while another is stopped, partitions, cuts,
// bodies that S3 holds back at their first byte, and an unavailable S3. Package history checks every response.
//
// Clients with a signature, with a JWT and without credentials read the same objects through an entry without a TTL,
// before and after overwrites and deletions that go straight to S3. The entry has `stale_if_error: 0s`, and a replica
// with only the first versions. These reads must be linearisable for each object.
//
// # TestSoak
//
// Three nodes have 128 MiB of memory and 1 GiB of disk, each on an ext4 file system of 1.5 GiB. Leases, timeouts and
// breakers have their defaults. Everything is read once before the clock starts, so the disks are full. Requests start
// at fixed times, go to nodes that are ready, and are not repeated. They move about 40 MB a second:
//
//   - Whole objects of 0 bytes to 160 MiB, 9,230 with 4.4 GB, by Zipf's law: each second 100 small ones, and 29 MB of
//     larger ones. Ranges of 1 byte to 4 MiB add 7 MB.
//   - 45 reads a second of 64 changing objects: GET, HEAD, ranges, gzip and zstd of texts, and mirror images of
//     pictures. These objects have at most 1 MiB, because an overwrite may cut off the body of a larger one.
//   - 3 writes a second through the cluster. One response in ten takes S3 up to 2 s.
//   - 2 overwrites or deletions a second at S3, each with a purge of any scope, and 2 cached lists.
//   - 2 more overwrites or deletions a second without a purge. Clients read the object three times before and three
//     times afterwards, through an entry without a TTL. They send a signature, a JWT or neither.
//   - Six streams, Server-Sent Events and WebSockets, that resume on the next node every 15 s.
//
// A fault lasts 20 s. There is one every 150 s in an hour, and one each minute in runs of up to 24 minutes. The kinds
// take turns. Rounds 1 and 3 use the left target, and rounds 2 and 4 the right one:
//
//	kill         rook-1, rook-2  SIGKILL, then a start on the same disk
//	stop         rook-1, rook-0  SIGSTOP, then SIGCONT
//	partition    rook-2, rook-0  nothing passes between the node and the others
//	full disk    rook-1, rook-0  a file takes all free space, and whatever the node frees
//	frozen disk  rook-2, rook-0  each write to the data disk waits
//	outage       S3              S3 cuts every connection in one round, and answers 503 in the next
//
// After a fault, a node stays out of the load balancer for a back-off. The back-off doubles with each fault, and resets
// after 15 minutes without one. For that reason rook-0 has no faults in rounds 1 and 3. In runs of 20 to 45 minutes
// these rounds are too short for the reset, and the run can fail because rook-0 is not ready before the next fault.
//
// A run fails unless all of this holds:
//
//   - The bodies of successful requests add up to 115 GB an hour.
//   - Every byte and pixel is right, and package history accepts every version, also in lists. The confirmed reads of
//     each object are linearisable. S3 gets each write once, and each purge completes.
//   - Each stream has an event for each acknowledged write. A reset replaces the events of the minute before it, and
//     counts as an error, as do broken streams and writes with a pending purge.
//   - Errors reach clients only between the start of a fault and 30 s after its end.
//   - Resident memory (without workers), goroutines and descriptors grow by at most 10 % between the medians of the
//     second and the last quarter, sampled every 2 s. A restart would hide a leak, so rook-0 is never killed, and only
//     it is judged. In an hour the two quarters have the same faults. In shorter runs the comparison says less.
//   - The used blocks of each file system stay within cache.disk, so deleted files that are still open count.
//   - Loads and faults take effect: each load succeeds at times, most texts are compressed, a full disk makes its node
//     count a failed write, and all nodes are ready before each fault and at the end.
//
// The time to the first byte runs from the start of a request to the first byte of the body, or to the header if there
// is no body. The report has it for each load, and separately for the times in which errors are allowed.
package faults
