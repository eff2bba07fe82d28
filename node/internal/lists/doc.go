// Package lists answers queries to S3: lists of names, and documents about one object. Clients with the same query
// share one request (queryfetch.go). A list may be cached (documents.go), and then its owner fetches it for all nodes
// (owner.go).
//
// No read may return an older version than a list has shown. The package remembers what lists have shown (Recent), and
// schedules their comparison with the cached objects (Pending). It does not touch these objects: package node does.
package lists
