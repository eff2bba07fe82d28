// Package object holds the types that all other packages share: the name of an object
// (Key), the metadata of one version of it (Info), the division of its bytes (chunks and
// extents), a read (ReadRequest) and its result (Result), and the errors that packages and nodes
// exchange.
//
// It is pure: it uses no files, sockets, clocks or goroutines, and imports no other
// package of Rookery.
package object
