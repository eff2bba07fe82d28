// Package inprocess tests whole nodes and clusters in the test's own process, with real sockets, real disks and a
// scripted S3. It checks that each configuration key has its effect, and that the packages work together.
//
// The package has only tests. `make test` runs them, except those that need a browser, a proxy or a real S3.
package inprocess
