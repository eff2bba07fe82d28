// Package upload passes requests on to S3 with the node's credentials: writes, browsers' forms, and the reads that only
// S3 can answer. It calls the bucket's guard itself, because a write may need several rights, and a form has its
// credentials in its body. It reads nothing from the cache.
//
// # What S3 gets
//
// The package builds a new request from the operation that the guard has allowed:
//
//   - A malformed query, or a repeated or missing parameter, gets 400.
//   - Unknown parameters, signatures, tokens and x-amz-request-payer are left out. For a copy, the target bucket's
//     s3.requester_pays counts.
//   - The x-amz-* parameters of a presigned URL become header fields, except the checksum of an empty body, which SDKs
//     add before they have the body.
//   - A condition (conditions.go) is passed on, or the write is refused. A form's conditions become header fields, and
//     S3's 304 becomes 412, because the form would otherwise report a success. DeleteObjects keeps ETag,
//     LastModifiedTime and Size, and gets 400 for other elements.
//   - A source in another store's header, such as x-goog-copy-source, gets 501. The guard has not checked it, and
//     without it the copy would store an empty object.
//
// RenameObject and MinIO's unpacking of archives are refused because they change objects that they do not name. A
// bucket's sub-resource on an object is refused because MinIO takes "POST /bucket/key?delete" for DeleteObjects.
//
// For ListParts and ListMultipartUploads the guard is first asked for the right to write, so a policy server sees that
// question for readers too. The same holds for ACLs, locks and versioning (settings.go).
//
// # What the client gets
//
// The package rewrites Bucket, Name and Location directly below the root of the responses to multipart calls,
// ListObjectVersions and ListObjectAnnotations. With s3.prefix it also rewrites keys, prefixes and markers, those of
// DeleteObjects included. All other bodies stay as they are.
//
// # When a write is repeated
//
// A write is repeated only if S3 cannot have done it:
//
//   - A redirect is a 301, 307 or 308, or names another region of AWS. With auth.s3, the node follows only a change of
//     region.
//   - After a 417, all later uploads to the bucket omit Expect.
//   - After a closed connection, the node repeats no request that S3 can carry out without a body, such as a deletion
//     or copy.
//
// A body of 1 MiB or more waits up to 1 s for S3's 100 Continue, and can be sent again until its first byte is read. A
// smaller body stays in memory until S3 has responded, unless reads need more than half of the memory for fetches. If a
// redirect or a 417 comes for a body that cannot be sent again, the client gets 503, which SDKs retry.
//
// # Responses that stream
//
// mayStream selects the responses that pass through as they arrive. Such a request changes no object, so it ends when
// its client leaves. Its body keeps the slot of its connection until it is closed. A body without a length is sent in
// chunks, and counts against byte rates when it has ended. A handler that must check the body calls TakeBody, which
// reads up to 4 MiB into memory.
//
// If the origin sends whitespace during a long operation, the client gets an early 200 after 5 s.
package upload
