// Package readpath bounds the allocations and the depth of the way from a client's socket to S3's. The package has only
// tests. They run one node in the test's process, between a client and an S3 that allocate nothing for a request.
//
// To see where the allocations come from, run one case with a profile:
//
//	go test -run Allocations/miss -memprofilerate 128 -memprofile /tmp/allocs -o /tmp/test ./internal/e2e/readpath
//	go tool pprof -sample_index alloc_objects -lines -top -ignore 'e2e/|rookery/ring|scrubber' /tmp/allocs
//
// A case sends 2,000 requests, so a line with about 2,000 objects allocates once for each request. The option -ignore
// hides the test's preparations and the node's periodic work.
//
// world_test.go has the bounds for a read's allocations, and bounds_test.go those for the depth of its call stack.
package readpath
