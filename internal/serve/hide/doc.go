// Package hide leaves a bucket's hidden names out of its lists of objects, versions and uploads. It edits the response
// of the rest of the chain, so cached pages stay complete and outlast a change of the patterns. A list that it cannot
// read is an error.
//
// One filter thus covers cached lists, passed-on lists and those of GraphQL. If a store answers another operation with
// a list, the client gets 501.
//
// A page must not tell where the hidden names are, or a search with markers could spell them. So a page ends with a
// visible entry, and is filled from further pages of S3 (walk.go). Tokens stay S3's own, so they work on every node,
// and in requests that clients sign for S3. With auth.s3 one visible entry is enough, because further pages come with
// the node's credentials.
//
// Nor may the form of a page tell. So the package writes every page itself (rewrite.go), and a page is truncated only
// if a visible entry follows, which costs a short further list. The node caches further pages apart from clients' ones.
//
// A common prefix that may begin a hidden name is shown only if a list of it has a visible name. Folders are exempt,
// because "*.bak" would otherwise cost a list for each folder.
package hide
