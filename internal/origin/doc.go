// Package origin sends a node's requests to the S3 servers of a bucket. A bucket has one or more replicas, and the
// package protects each of them from overload. Origin.Get (read.go) orders the replicas (plan.go, route.go) and tries
// them in turn (failover.go). A replica (replica.go) admits the request, sends it, and records the result (request.go).
//
// The package owns the choice between replicas, failover, and each replica's circuit breaker, concurrency limits, rate
// limit and probes. It neither builds requests nor parses responses: each replica has an s3client.Client for
// that.
//
// # Protection
//
// Each request passes these protections of its replica, in this order:
//
//   - The limit bounds the requests in progress. It has a pool of slots (limit.go, budget.go), and a window for
//     optional work from package congestion, which gets the outcome of every request (strain.go). Further requests wait
//     in a queue (queue.go), and can reclaim the slots of parallel parts and of GETs whose readers have paused
//     (reclaim.go). A GET keeps its slot until its body is closed, or until it moves to a slot of the node's Bodies
//     (bodylimit.go). Lists may use half of the slots.
//   - The breaker refuses requests after several keys have failed in a row (breaker.go). Canceled requests, 4xx and 501
//     do not count, because clients can cause them. Failures of optional work do not count either, nor do the
//     throttles of a bucket's only replica while it serves other requests.
//   - If it is configured, a rate limit delays requests (rate.go).
//
// The object.Attempt of a request gives its kind. One table has the rules for each kind (kinds.go), and the limit and
// the rate limit share the code of the queue. A request for the remainder of a partly delivered body goes first and is
// never refused. Parallel parts and read-ahead never wait. The replica's client gets the attempt in an s3client.Call.
//
// When a protection refuses a request, the error is a 503 with object.OriginError.Unsent, which is not retried. Cache
// hits never reach the protections, and stale-if-error treats a refusal like a failure of S3. Package retry decides
// about retries and hedges, and each attempt may use another replica. A replica only provides the credit for
// s3.hedge. To end a request, it cancels the attempt's context through object.Sender.
//
// The package does not use the breaker of failsafe-go, which does not release the permit of a trial request whose
// caller has canceled it. Three such callers would keep that breaker half open for ever.
//
// # Failover
//
// A request tries the replicas in turn until one responds, starting with those whose breakers are closed. While another
// replica is healthy, a replica has at most 2 s to respond. After that its breaker opens, and the request goes to the
// next replica. A timeout in a body also opens the breaker, and the next replica sends the rest. After a failure a
// replica is probed every second, and two successful probes close its breaker (probe.go). Any replica but the first
// may lag behind, so its metadata and error responses are marked as possibly out of date, and nodes use them for 30 s
// at most.
//
// # Accepted limits
//
//   - A body never continues with another replica's version: it is cut off. If the replica lacks a version that a node
//     has already promised, the response is 503, not 404.
//   - On macOS, a read that the network loses waits for TCP, whereas Linux sends it again after 3 s. A lost upload ends
//     after s3.timeout.
//   - If S3 closes a kept connection after a whole write, the node cannot tell whether S3 did the write. The client
//     gets 502.
//   - The circuit breaker ignores some broken GETs. It ignores one that had paused, and the retry budget is not charged
//     for that either. If no other replica is healthy, it also ignores one that had delivered 64 KiB.
//   - Long bodies can fill a fixed connection_pool_size, because the node does not know an object's size when it sends
//     the first request.
//   - An S3 that sends no lengths gets a second request for the size.
//
// # Slots and broken downloads
//
// A read above 64 KiB frees its slot when the headers have arrived. A node may run three such downloads for each 4 MiB
// of cache.memory, and at most 4,096. Beyond their first 50 slots, all buckets share a quarter of the file descriptors
// for clients. A client's first request and background work wait at most 10 s for a slot.
//
// A broken download is aborted if less than 64 KiB arrive in 30 s, or in 1.5 times s3.timeout if that is longer. It has
// one retry at a time, and ignores a Retry-After that would outlast this limit, such as MinIO's 60 s.
package origin
