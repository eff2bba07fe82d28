// Package origin is a bucket's S3 as a node uses it: one or more replicas, each protected from overload.
// Origin.Get (read.go) chooses a replica (plan.go, route.go), which admits the request, sends it, and
// observes the answer (replica.go).
//
// The package owns the choice between replicas, failover, and each replica's breaker, limits, rate,
// hedging and probes. It neither builds requests nor parses answers: each replica has an
// s3client.Client for that.
package origin
