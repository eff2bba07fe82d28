//go:build linux

// Package speed compares Rookery with nginx, Varnish and Traffic Server as caching proxies. It measures the requests
// for each second of CPU time of the server, for the same objects from the same origin, in interleaved rounds of one
// run. It also measures the time of cold reads, and the reads from the disk for each hit.
//
// The servers share one core, and only one of them is busy at a time. The origin and the clients are this
// process, on the other cores.
//
// # Choosing a bar
//
// The bars guard against regressions. Two runs of one build differ by a tenth or more, so a bar leaves room. To choose
// a bar for CPU time, measure the row's ratio on an AMD EPYC and on an Intel Xeon, and set the bar about a tenth below
// the lower ratio. Tighten the bar when the row has become faster on both.
//
// # Method
//
// Other work on the machine affects the requests per CPU second far less than the requests per second. After one
// warm-up round, the servers take turns in rounds of one second, in changing order. A server's CPU time is the sum over
// all its processes or nodes.
//
// 32 clients with persistent connections send each request after the previous response. They check every status and
// length, and every byte of one response in 64. A row of hits fails if Rookery or nginx misses more than once in 1,000
// responses.
//
// The rivals have these configurations:
//
//   - nginx has proxy_cache, sendfile and one worker. tcp_nopush is off, because responses of 64 KiB would otherwise
//     take 40 ms on loopback.
//   - Varnish has one thread pool and 4 GiB of memory. It ignores Authorization, because it would otherwise pass signed
//     requests on.
//   - Traffic Server has one network thread. It bypasses the page cache, so it gets a RAM cache of 3 GiB that admits an
//     object at its first hit.
//
// # Other servers and other measurements
//
// -against compares this build with another one. The builds alternate, and each bar becomes 0.97. "-rounds 61 -for
// 150ms" gives the steadiest medians, but the rows "hop*" need rounds of a second. With -against, the rows "shards*",
// "hooks", "session" and "policy" run only if -only names them.
//
// -beside adds a server that you have started. Point that server at the address of -origin, and pin it with
// "taskset -c 0".
//
// -memory and -start measure the memory and the start of a single node. On Linux a node releases its program's pages
// after the start, but a container's memory usage may still include them as page cache.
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
//   - "2k-evict": 1,500 new objects of 2 KiB a second, on a fixed schedule, with a full disk of 512 MiB. A round of 5 s
//     has about one eviction. The bar is 1.5 times the previous release's median p99.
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
// Each row has a bar over 0.10.0, and some have another over nginx (originrows.go). A row must meet all its bars. The
// origin responds at once, except in the rows "*-distant", which show the cost of timers and of many waiting requests.
//
// A row also fails unless the origin gets one request for each response, within 1 %. This build revalidates with a
// HEAD, and 0.10.0 with a conditional GET. The origin counts both alike, and sends no body for either.
//
// The benchmark builds 0.10.0 as bin/rookery-0.10.0, unless that file exists. Put the published program there to
// compare two optimised builds.
//
// # Other operations
//
// These rows run only if -only names them, or "wide" for all. `make bench-wide` runs them in five rounds of 400 ms,
// which takes about three minutes. Only "list-1000" and "delete-1000" have bars (wide.go). The single node has 100 idle
// buckets besides those in use, so that a cost for each bucket shows. A suffix such as "-10" counts keys, and "-1k"
// means 1 KiB.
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
// # Figures of the other operations
//
// The figures are requests per CPU second on an AMD EPYC with two processors on a busy host, with rounds of 300 ms.
// Neither build had profile-guided optimisation. A ratio is the median of the rounds' own ratios, so it can differ from
// the quotient of two cells.
//
// In these rows, both servers respond from their caches. nginx does not check tokens.
//
//	row            Rookery   nginx  over nginx  over 0.10.0
//	head            23,000  32,000        0.98         0.95
//	head-large      18,000  36,000        0.46         1.07
//	404             23,000  29,000        0.86         1.38
//	jwt             23,000  21,000        1.01         0.94
//	jwt-many         5,100  18,000        0.29         0.97
//	jwt-large        2,500   2,700        0.98         1.01
//	list-hit-10     20,000  21,000        0.95         0.96
//	list-hit-1000    4,000   7,300        0.55         0.95
//
// If the cached listings fit into the node's memory only in compressed form, a page of 1,000 keys takes about three
// times the CPU time.
//
// In the next rows, each request reaches the origin, and the node has no TTL. nginx is a plain proxy that parses no
// body and stores nothing, so its figure is a ceiling. A node checks each listed key's prefix, and takes all steps of a
// write (docs/dev/architecture.md, "Writes").
//
//	row          Rookery   nginx  over nginx  over 0.10.0
//	list-10        3,000  19,000        0.17         1.53
//	list-1000        810   3,600        0.22         3.44
//	put-1k           660  11,000        0.06         1.07
//	put-256k         520   3,200        0.16         1.14
//	delete-1         640  17,000        0.04         1.15
//	delete-1000       39   2,900        0.01         1.39
//
// The last rows count objects and keys instead of requests. nginx is warmed by a GET of each object, and has no purges.
//
//	row          Rookery  nginx  ratio
//	warm-2k        3,300  4,500   0.73
//	warm-1m          240    290   0.79
//	purge-1          960      -      -
//	purge-10000  120,000      -      -
//
// # Limits of a large node
//
//   - "fill" writes 2 GiB to a store that is configured for 1 TiB and 32 processors. The busiest writer's CPU time
//     gives a ceiling for the rate, because it leaves out locks, the device and evictions.
//     The row mostly measures the kernel's cost of new pages.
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
// One client reads new objects directly from the simulated S3, and through nodes that share one processor. The rivals
// are left out, because they need further modules or settings to cache parts of objects.
//
// A round of "cold-range" reads ten random ranges of 64 KiB from new objects of 64 MiB; each must cost one request.
// "cold-get" and "cold-get-hop" read 192 MiB through one node and through three, for at most three rounds.
//
// # Bars that are missed
//
// These results are from each row's last run. docs/dev/benchmarks.md names the same rows.
//
//   - Rows miss their bars while the host is busy. In the published run, most rows of small hits missed theirs by up to
//     30 %, and "h2-1m", "cold-get-hop" and "victim" missed theirs too. Yet the two rows of small hits that also
//     measure release 0.10.0 had 1.01 and 1.05 times its rate.
//   - The rows of revalidated reads and small misses ("-only origin") have 1.1 to 1.4 times the rate of 0.10.0, instead
//     of 1.6 or 2. Their profile is flat: system calls take a quarter of the time, and no function in Go more than 5 %.
//   - "16m" and "1m" have 0.59 of nginx's rate on an AMD EPYC with Linux 7.3, and 1.32 and 0.99 times that of 0.10.0. A
//     node without any limit on unsent bytes is no faster there.
//   - "full" has the rate of 0.10.0, instead of 1.3 times as much.
package speed
