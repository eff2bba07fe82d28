// Package serve answers requests as S3 would, independently of the HTTP server that has read them.
//
// # The path of a request
//
//  1. The HTTP server fills in Exchange.Request and calls [Core.Serve] (core.go). The Core finds the bucket, checks the
//     client's address, applies the limits that need no identity, and parses the operation.
//  2. The bucket's middleware runs. A feature is a [Middleware] in a package of its own. It may answer the request, or
//     change the operation. Package chain puts the built-in features in order.
//  3. The bucket's guard authorises the operation (access.go).
//  4. [Read] answers it from the node (objects.go). For an object, Route.Variants may first choose a variant.
//  5. The Core turns an error into S3's document, lets the hooks edit the header, and charges the response's bytes.
//  6. The server writes the header and calls [Exchange.Send] (send.go). Then each [Observer] gets one [Event].
//
// # The parts of an exchange
//
// An [Exchange] describes the request, and holds these parts. Each part sees the request's facts (facts.go), and uses
// only parts that come before it in this list:
//
//   - [Response] owns the status, the header and the body. The formatter makes their text.
//   - [Limits] owns what the request has taken of the rates, of the requests under way, and of
//     the memory for requests (memory.go).
//   - [Access] owns the grant, and records refusals. Its method mayRead (readright.go) decides about
//     every name besides the request's own: the source of a copy, an error page, the prefix of a stream.
//   - [UncheckedReader] reads from the node and authorises nothing.
//   - [Objects] owns the read from the node, and refuses one that the grant does not cover.
//
// An exchange belongs to one goroutine, so the parts have no locks. [Caller], [ListRight] and [MayReadSource] make
// further exchanges for the same client.
//
// The package never changes an object's name (paths are decoded once and not cleaned), never finishes a response with
// bytes of another version, and never lets a truncated body look complete.
//
// # Origins that read keys as paths
//
// object.Resolve gives a name's second reading, that of an origin that reads keys as paths. Routes, guards and S3
// clients assume such an origin unless they have LiteralNames, so new code fails closed.
//
//   - A name must stay in its bucket. Access.CheckNames checks that after the guard, Access.mayRead for other names,
//     and package s3client again, which also covers prewarming.
//   - Conditions and policy servers must allow both readings (see package auth).
//   - Hooks, watermarks and transforms see both readings (Hooks.spellings, ShortestName). They do so at AWS too.
//   - A final slash gives no refused file (finalslash.go). Patterns of paths and of hooks refuse such a name without a
//     look-up, so that a hidden file leaves no trace.
//
// object.IsOfObject refuses SeaweedFS's internal files for versions and parts. Listings can still show the ids in these
// files, except those of hidden names.
//
// # Truncated downloads
//
// If an overwrite truncates a download, the node tells all nodes before it aborts the connection, so that they can
// refuse a range that would resume the download (resume.go). It tells them again if a client behind a proxy starts over
// at byte 0.
//
// # Private responses
//
// An object's own "public" counts only with trust_public or trust_cdn. A response-cache-control in the URL never makes
// a response public. CDN-Cache-Control is made private too, because it takes precedence over Cache-Control (RFC 9213
// §2.2).
//
// A response to a request with Authorization keeps the object's Cache-Control, because S3 clients copy that header with
// the object. It gets Vary: Authorization instead, since nginx does not follow RFC 9111 §3.5, and CDN-Cache-Control:
// private for CDNs that ignore Vary.
//
// # Reuse of an exchange
//
// A reader that waits selects on its request's context. That allocates nothing, because the exchange keeps its
// cancellable context for the next request. The gateway reuses an exchange if the node has returned its result in the
// memory that the request provided (ReadRequest.Lent), or an error for a key without a variant. In both cases the node
// must keep no pointer to the request or its context.
//
// # Accepted limits
//
//   - A request for a listing, attributes or tags gets 503 if such documents fill their part of the memory for 2 s.
//   - One tag, text or comment in the body of DeleteObjects has at most 16 KiB.
//   - An invalid URL (/%zz) gets 400 with a line of text, not S3's XML. The order of S3's headers is not kept.
//   - Rate limits do not count traffic between nodes.
//   - Each request counts as at least 32 KiB of memory. Slow readers exceed the memory only while the hot set is full.
//   - A node's request for another node's stored bytes never waits for its turn as large bodies do, and gets a
//     connection ahead of clients' reads.
package serve
