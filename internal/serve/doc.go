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
package serve
