// Package origin is a bucket's S3 as a node uses it: one or more replicas, each protected from overload.
// Origin.Get (read.go) chooses a replica (plan.go, route.go), which admits the request (admission.go),
// sends it, and observes the answer (replica.go).
//
// The package owns the choice between replicas, failover, and each replica's breaker, limits, rate,
// hedging and probes. It neither builds requests nor parses answers: each replica has an
// s3client.Client for that.
//
// # Protection
//
// Each request passes these protections of its replica, in this order:
//
//   - The limit bounds the requests in progress by a pool of slots (limit.go, budget.go), and by the controller of
//     package congestion, which finds out how many S3 takes (control.go). Further requests wait (queue.go), and take
//     the slots of parts and of paused GETs (offers.go). A GET keeps its slot until its body is closed, or until it
//     gets one of the node's Bodies instead (bodies.go). Lists may have half of the slots.
//   - The breaker refuses requests after several keys have failed in a row (breaker.go). Canceled requests, 4xx and 501
//     do not count, because clients can cause them. Neither do failures of optional work, nor those that the controller
//     explains by the load.
//   - If they are configured, the hedge sends a second request when the first is late (hedge.go), and the rate limit
//     bounds the requests per second (rate.go).
//
// A request's context says what it is for (object.Priority). One table has the rules for each kind (kinds.go), and the
// limit and the rate limit use the same queue. The rest of a body that has begun goes first and is
// never refused; parts and read-ahead never wait.
//
// A refusal is a 503 with object.OriginError.Unsent, and is not retried. Hits never pass the protections, and
// stale-if-error treats a refusal like a failure of S3. Package flight decides about retries, above this package, so
// each attempt may use another replica.
//
// The breaker is not failsafe-go's, which does not give back the permit of a trial whose caller has left. Three such
// callers would keep it half open for ever.
//
// # Failover
//
// Replicas are tried within one request, before any byte has arrived, and those with closed breakers first. If another
// replica works, a replica may take 2 s at most to answer. Then the next is tried, and the silent one's breaker opens.
// A timeout in a body opens it too, and the next replica sends the rest. After a failure a replica is probed every
// second, and two successful probes close its breaker (probe.go). Infos and refusals from any replica but the first are
// marked, and nodes use them for 30 s at most.
package origin
