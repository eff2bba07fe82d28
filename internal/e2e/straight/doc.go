// Package straight tests that what works straight at a store also works through a cluster (make test-straight).
//
// s5cmd, rclone with 64 transfers, aws-cli and boto3 upload, list, copy, read and delete files, each with its defaults.
// They do so straight at MinIO, and through three nodes from rookery init behind a balancer: over HTTP, over TLS, over
// a slow link, and with a store that takes 500 ms for each request. Clients hide errors by retrying, so the test also
// counts the 5xx in the nodes' access logs.
//
// The suite needs micromamba.
package straight
