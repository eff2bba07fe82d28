// Package access tests with real stores and real nodes that S3 gets only what was authorised, and that no body ends a
// node. make test-real runs it.
package access
