// Package savings keeps a node's ledger: what its clients read, and what was requested from S3 for
// that, per hour, bucket and prefix. It also turns the sums into money (Prices). Prices are applied
// when somebody asks, so a corrected price also corrects the past.
//
// Counting a request costs a map lookup and two atomic additions. Flush writes the sums to the disk.
// The ledger is bounded in time and bytes (ledger.go, record.go). If there are too many prefixes, the
// smallest are counted together.
//
// Each node counts only its own clients and requests. Merge adds up the nodes of a cluster. It does not
// ask them. A node that stops hands a copy of its ledger to another node (copies.go). A second ledger, with the same
// limits, counts accepted requests by client (clients.go). It holds fewer clients if their names are long, because
// each hour or day must fit in one record.
//
// # What is counted
//
// Two formulas (formula.go) give the cost of S3 alone, and the cost with the cluster:
//
//   - S3 alone is a GET for each read of a client, also if it got 304 or 404, a list for each listing, and the egress
//     of the bytes sent. A cached 404 therefore saves money.
//   - Paid is the nodes' GETs, HEADs and lists, including the requests that they forward to check a permission, and
//     the bytes from S3, between zones and to clients. A request without a response counts as a 5xx, which is free.
//   - Writes and other forwarded requests are in neither, because they cost the same without a cache. Nor are
//     preflights, requests for unknown buckets and refused requests, which AWS does not bill to the bucket's owner.
//
// Requests for attributes and tags count as lists in both formulas, although AWS bills them as GETs. A listing counts
// under the directory of its prefix. With a wildcard bucket, a request counts under the real bucket's name only if the
// response proves that this bucket exists, and otherwise under "*".
//
// Each request to S3 has exactly one cause (causes.go), so the causes and the transfers add up to what was paid. A read
// that fails with a 5xx or gets a stale copy is no miss of its client, so an outage moves no cost between clients.
package savings
