// Package origin sends a node's requests to the S3 servers of a bucket. A bucket has one or more replicas, and the
// package protects each of them from overload. Origin.Get (read.go) chooses a replica (plan.go, route.go), which admits
// the request (admission.go), sends it, and records the result (replica.go).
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
//     optional work from package congestion, which gets the outcome of every request (send.go). Further requests wait
//     in a queue (queue.go), and can reclaim the slots of parallel parts and of GETs whose readers have paused
//     (reclaim.go). A GET keeps its slot until its body is closed, or until it moves to a slot of the node's Bodies
//     (bodylimit.go). Lists may use half of the slots.
//   - The breaker refuses requests after several keys have failed in a row (breaker.go). Canceled requests, 4xx and 501
//     do not count, because clients can cause them. Failures of optional work do not count either, nor do the
//     throttles of a bucket's only replica while it serves other requests.
//   - If they are configured, retry.Race hedges a late request, and a rate limit delays requests (rate.go).
//
// The object.Attempt of a request gives its kind. One table has the rules for each kind (kinds.go), and the limit and
// the rate limit share the code of the queue. A request for the remainder of a partly delivered body goes first and is
// never refused. Parallel parts and read-ahead never wait. The replica's client gets the attempt in an s3client.Call.
//
// When a protection refuses a request, the error is a 503 with object.OriginError.Unsent, which is not retried. Cache
// hits never reach the protections, and stale-if-error treats a refusal like a failure of S3. Package retry decides
// about retries and hedges, and each attempt may use another replica.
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
package origin
