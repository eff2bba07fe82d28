//go:build linux

// Package speed compares Rookery with nginx, Varnish and Traffic Server as caching proxies. It measures the requests
// for each second of CPU time of the server, for the same objects from the same origin, in interleaved rounds of one
// run. It also measures the time of cold reads, and the reads from the disk for each hit.
//
// The servers share one core, and only one of them is busy at a time. The origin and the clients are this
// process, on the other cores.
//
// The bars guard against regressions. docs/dev/benchmarks.md says how they are chosen.
//
// # Loads
//
// Small responses run before large ones, which scatter the kernel's socket buffers. For the first five rows, each
// server warms up with two reads of each object and 60,000 requests.
//
//   - "8k": 60,000 objects of 8 KiB, uniformly at random, from the page cache, with "cache.memory: 128MiB".
//   - "8k-large": 240,000 such objects with 512MiB.
//   - "range": 16 KiB from any byte of 12 objects of 64 MiB, with 128MiB.
//   - "signed": 64 objects of 4 KiB, each request signed anew.
//   - "8k-hop": as "8k", through one of three nodes with 64MiB each, encrypted between them. One nginx relays in clear
//     from another. In "own third" the first also caches a third.
//   - "shards", "shards-clear", "shards-unchecked": 48 objects of 32 MiB in shuffled epochs, four at a time, through
//     three nodes with 1 GiB of disk each. The hop is encrypted, in clear, or also without checksums. One nginx relays
//     in clear from another, with buffers of 256 KiB and no temporary files.
//   - "shards-tls": as "shards", with HTTPS for the clients and between the two nginx.
//   - "shards-ranges": as "shards", with two objects of 1 GiB in ranges of 8 MiB, and disks of 2 GiB.
//   - "hub": 32 files of 1 MiB from a mirror.
//   - "full": 60,000 objects of 64 KiB by Zipf's law (exponent 1), with 768 MiB of disk and 128MiB of memory, after
//     120,000 requests. nginx evicts without pauses.
//   - "4k", "64k", "304": 64 objects from memory; for "304", of 4 KiB with "If-None-Match".
//   - "after-put": as "4k", on connections that have sent a PUT, beside others to the same node.
//   - "4k-log": as "4k", while each server writes its access log to a file.
//   - "signed-log": as "4k-log", each request signed anew with all the headers that boto3 sends.
//   - "signed-log-disk": the same requests for the objects of "8k".
//   - "signed-log-range": the same requests for the ranges of "range". nginx ignores the signatures.
//   - "hooks": as "4k", while only Rookery rewrites the name and sets a header.
//   - "session": as "signed", with a session for each client, which has a pod's claims.
//   - "policy": as "session", but from AssumeRole, with a policy of ten statements of which only the last matches.
//   - "1m", "1m-one": 32 objects of 1 MiB in the page cache, different ones in each round; or a single one.
//   - "16m": as "1m", with four objects of 16 MiB.
//   - "cold-signed": objects of 2 KiB, each read once. Rookery alone signs its requests to S3.
//   - "cold-far": as "cold-signed", from an origin with TLS that answers after 20 ms, beside the previous release.
//   - "list": uncached pages of 1,000 names, beside the previous release.
//   - "upload": PUTs of 8 MiB with a token, four at a time. nginx relays them through a buffer of 256 KiB.
//   - "put": PUTs of 2 KiB with a token, 96 at a time through three nodes that sync their disks, beside the
//     previous release.
//   - "index-cold", "index-range": misses of 2 KiB, or of 16 KiB in large objects. The node has 4 GiB of memory, and
//     index entries for ten million objects without their segments.
//   - "open": 4 KiB at 4,000 requests a second, each sent when it is due. The latency includes the wait for a free
//     client.
//   - "light", "light-two": as "open", at a tenth of the rate that saturates one processor. "light-two" adds a
//     processor that the clients share.
//   - "tls-4k", "tls-64k", "tls-1m": TLS 1.3 with AES-128-GCM.
//   - "h2-4k", "h2-64k", "h2-1m": the same with HTTP/2: four connections with eight streams each, and frames of 16 KiB.
//   - "hop", "hop-first", "hop-clear": 32 objects of 1 MiB through a node that does not own them: repeated reads, first
//     reads, and unencrypted first reads.
//
// # Requests that reach the origin
//
// These rows compare with nginx and with release 0.10.0. The name "origin" in -only stands for all of them.
//
//   - "confirmed": as "signed", but without a TTL, so that the node revalidates each read. The clients divide 2,048
//     objects among themselves, so no two share a revalidation. nginx has no cache, and passes each request on.
//   - "head-s3", "404-s3": as "confirmed", with unsigned HEADs, or unsigned GETs of missing objects.
//   - "cold": objects of 2 KiB, each read once, which Rookery and nginx store.
//   - "confirmed-distant", "head-s3-distant", "404-s3-distant", "cold-distant": the same with 256 clients, and an
//     origin that responds after 30 ms.
//   - "confirmed-tls", "cold-tls": with TLS 1.3 from all servers to the origin. Rookery signs its requests to it.
//   - "confirmed-hop", "cold-hop": through one of three nodes, so that two of three reads pass another node. One nginx
//     relays in clear from another. -profiles covers only the node to which the clients connect.
//
// # Other operations
//
// These rows run only if -only names them, or "wide" for all. docs/dev/benchmarks.md has their figures.
//
//   - "head", "head-large", "404": HEADs of 64 cached objects of 4 KiB, or two of 64 MiB; GETs of eight missing ones.
//   - "jwt", "jwt-large": eight objects of 4 KiB or 1 MiB. Each client has a token with HS256 and a pod's claims.
//   - "jwt-many": as "jwt", with 20,000 tokens in turn, which is more than a node caches.
//   - "list-hit-10", "list-hit-1000": cached pages of eight folders.
//   - "list-10", "list-1000": uncached pages. Each client has a folder of its own.
//   - "put-1k", "put-256k": PUTs with a token. Each client has eight names of its own.
//   - "delete-1", "delete-1000": DeleteObjects with a token and new names, four at a time.
//   - "warm-2k", "warm-1m": prewarming of 2,000 or 64 new objects, 32 at a time. The latency is that of a whole task.
//   - "purge-1", "purge-10000": one purge of one new key, or ten of 1,000. The purges run one after the other.
//
// # Limits of a large node
//
//   - "fill" writes 2 GiB to a store that is configured for 1 TiB and 32 processors. The busiest writer's CPU time
//     gives a ceiling for the rate, because it leaves out locks, the device and evictions.
//   - "victim" measures the CPU time of a write that evicts one of 16,384 tiny segments in memory.
//
// # Reads from the disk
//
// "8k-disk" fails on tmpfs and overlayfs. "8k-uncached", "110k-uncached", "64m-mixed" and "64m-alone" compare with the
// previous release.
//
// "8k-disk" has the objects of "8k". Each round drops the server's files, including Rookery's index, from the page
// cache, and reads 400 random objects. Directories and inodes stay cached, which helps nginx. The figure is the
// device's read requests for each hit that reads the disk; other activity can raise it to 1.4.
//
// "8k-uncached" and "110k-uncached" drop the pages too. These rows, "64m-mixed" and "64m-alone" have two processors and
// one client. In "64m-mixed", the chunks of eight objects alternate on the disk. To try another read-ahead, put
// "TMPDIR" on a loop device and use "blockdev --setra".
//
// # Cold reads
//
// A round of "cold-range" reads ten random ranges of 64 KiB from new objects of 64 MiB; each must cost one request.
// "cold-get" and "cold-get-hop" read 192 MiB through one node and through three, for at most three rounds.
package speed
