// Package delegate lets S3 authorise the requests to a bucket. Clients sign for S3, with credentials whose secrets the
// node does not have, and S3 gets their own requests. An object comes from the cache only after S3 has allowed the
// read.
//
// S3 gets every field that the client has signed, even Content-Length: 0, Expect and Connection. Three rules make its
// decision one about the object that the node means:
//
//   - S3 must be known to find the same bucket in the host and the path (address.go).
//   - A "+" in the path, and "+", ";" and "#" in the query are escaped, so that S3 reads the same name and parameters.
//   - The client gets cached bytes only if they have the ETag in S3's response to that client (ownreader.go). That also
//     covers what no probe can show, such as a store in which each tenant has its own bucket of a name.
//
// On a hit, a trusted store usually sends a 304 to a condition that the node has added. That shows the client's right
// and whether the cached object is current, and the client gets the cached header without the fields that depend on
// rights. If that header may not be the client's, S3 sends one byte with the client's own header instead (permit.go,
// personal.go, permission.go).
//
// Some stores answer 304 before they check rights. So at any other store only a 2xx is a right: one byte for a whole
// read, and all of a signed range or a part. A 304 to the client's own condition is only passed on (notmodified.go).
//
// A small miss comes with the client's own request, and fills the cache (misses.go). An object that S3 refuses to the
// node comes in the same way, and is not cached (ownreader.go).
//
// A link with Signature Version 2 (version2.go) and a request with a key for SSE-C (customerkeys.go) always go to S3,
// and their responses are neither cached nor remembered.
//
//   - A remembered permission never outlasts the signature, nor the cached info that it was given for. With replicas,
//     the first one decides.
//   - A write that S3 refuses causes no purge. After a 5xx or a lost response, the node cannot tell whether S3 has
//     accepted the signature. It then keeps a cached object while S3 still has that version, and purges other objects
//     and all names of DeleteObjects.
//   - S3 begins to send a large uncached object twice, because only its response tells the size.
//
// # When a 304 is not enough
//
// At a trusted origin, the node asks for the first byte instead of a 304 in these cases:
//
//   - The node has seen a header of the object that depends on permissions. It remembers 10,000 such objects until a
//     reload, and 100,000 that were written with tags or a lock until a restart.
//   - The origin has shown other metadata for the same bytes, or its 304 lacks Last-Modified.
//   - The object has a KMS key, or came from a replica.
//   - The client has signed its own condition.
//
// # Filling the cache, and probing addresses
//
// A forwarded read fills the cache only with complete blocks, and only if it has no response-* parameter, part number
// or unusual header. After three identical reads that could not fill the cache, the node fetches the bytes itself.
//
// Only the first requests at a host name wait for its probe, and an outage of the origin does not undo the result. Path
// style needs no probe at an IP address, or at the name in s3.endpoint if the node uses path style there itself.
package delegate
