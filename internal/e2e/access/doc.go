// Package access checks, with real S3 stores and real nodes, that S3 receives only authorized requests and that no
// request body can crash a node. `make test-real` runs it.
package access
