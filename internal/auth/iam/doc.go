// Package iam parses and applies session policies: the part of AWS's policy language that catalogs use to hand out
// credentials for one table. docs/features/sessions.md lists that part.
//
// A policy only takes rights away from an access key. Parse refuses every element that it does not know, because
// ignoring one could allow more than its author meant. For the same reason, an operation that operations.go does not
// list is denied.
//
// The package knows nothing of tokens or signatures. Package session seals a policy's text, and the Guard applies it.
package iam
