// Package tiers reads and writes the records of objects in a store outside the cluster, such as Redis. A record has an
// object's info and all its bytes (format.go).
//
// An info fetch reads a record and holds it for its readers (read.go). They check its info like a stored one, and their
// chunk fetch takes the bytes like those of a former owner. Objects that S3 sends are written in the background
// (write.go). The package does not decide when a tier is asked: package node does.
package tiers
