// Package trace records where a read spends its time: as OpenTelemetry spans for reads that are
// traced, and as sums for the log of slow requests.
//
// A context carries the Scope of the read that it belongs to. Begin measures one part of that read.
// A fetch from S3 that several reads may share is a Fetch. Without a Scope in the context both do
// nothing, so code on the read path needs no conditions. A context also carries the read's Client, which Share and
// Detach pass on.
//
// The package owns the connection to the receiver of the spans. It has no global state: each node
// has its own Tracer.
package trace
