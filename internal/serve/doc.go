// Package serve answers requests as S3 would, independently of the HTTP server that has read them.
//
// The Core finds a request's bucket, applies the limits, and runs the bucket's chain of handlers (core.go). The chain
// of a plain bucket is authorise (authorize.go), then Read (read.go). A feature is a Middleware in a package of its
// own, and stands before these two. When the response has been sent (send.go), each Observer gets one Event.
//
// Only the read handler can reach the node, and it refuses a request that was not authorised for its key. The package
// never changes an object's name (paths are decoded once and not cleaned), never finishes a response with bytes of
// another version, and never lets a truncated body look complete.
package serve
