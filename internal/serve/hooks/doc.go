// Package hooks applies an operator's rules to the requests and responses of a bucket. Request hooks change names,
// redirect or refuse; the bucket's access rules then decide about the final name. Response hooks change header fields.
// It grants nothing, and never sees a body.
//
// Hooks are written in CEL (package expr). CEL has no unbounded loops and no side effects, so an expression's cost is
// known when the configuration is loaded.
//
// # Uploads
//
// A hook that reads content_type or content_length is a candidate only for requests that store content:
//
//   - PutObject and forms have both values. The node enforces the decoded length on the body.
//   - CopyObject has the source's length. Its type is the header's with REPLACE; otherwise both the source's and the
//     header's type are checked.
//   - CreateMultipartUpload has a type, and an unknown length.
//   - Parts and CompleteMultipartUpload have no type, and an unknown length.
//   - For an operation that the node does not know, both are unknown. So is a repeated or malformed Content-Type.
//
// An unknown value is an error in CEL. Unless the rest of the condition decides the result, the request gets a 403 that
// names the cause. A condition that needs an absent type does not hold.
//
// The source of a copy is revalidated only if a condition needs it, and x-amz-copy-source-if-match then pins its bytes.
// That does not pin its type, which a client that may write the source can change between the check and the copy. With
// auth.s3 the source is unknown, because the node looks nothing up for a client that S3 has not verified.
//
// # Shared caches
//
// Each candidate up to the first without "when" affects caching, whether it was evaluated or not. The headers that it
// reads join Vary. If it reads claims, cookies or the address, the response is private, even if the object says public.
// A request with an AWS signature skips rewrites and redirects, so its response is private if one of them matches.
//
// A response is personal if it is private, if its request has Authorization, or if the object says private or no-store.
// A hook's Cache-Control then gets "private", and keeps only the directives for browsers. The hook can neither set nor
// remove Expires, Surrogate-Control, Edge-Control, X-Accel-Expires and *-Cache-Control.
//
// # When hooks are called
//
//   - Middleware runs after the website's handler and before authorisation. It sees GET and HEAD.
//   - CheckRead runs after the guard. It sees a fallback, an index or error document, or the source of a copy.
//   - CheckWrite runs after the guard, just before S3 gets the write. It sees each name, and the header and length that
//     S3 gets.
//   - Respond runs when the status is known, for every response of the bucket.
//
// A request that is refused before it has a bucket gets no hooks.
//
// # A read
//
//  1. The candidates are the hooks whose "match" fits the name as sent, and whose effect is possible for the request.
//     Without one, steps 2 and 3 are skipped.
//  2. Identify verifies the credentials, so that no expression sees unverified claims. It refuses only clients that may
//     read no name at all. An anonymous client therefore gets no redirect from a private bucket.
//  3. The first candidate whose "when" holds applies.
//  4. The guard authorises the final name. Watermarks, transforms, the cache key and purges use only that name.
//
// The node does not check a rewritten name against a "deny", unless that hook has "hide". An operator can thus deny
// users/*, and still rewrite me/* to a name below users/.
//
// A "transform" with "hide" takes precedence over other transforms, but not over other kinds of hook. It would
// otherwise bypass an earlier "deny".
//
// The node uses a fallback only after S3 has responded with 404 or 403, so the client was already authorised for the
// missing name. The chain of handlers then runs again for the fallback. On a website, a request for a folder that has
// an index document gets a redirect instead. The hooks apply to the look-up of that document too, so a redirect reveals
// no folder outside a rewrite's target.
//
// If a hook has chosen the object, If-Modified-Since gives a 304 only for the object's exact date. A later date is not
// enough, because the client may hold a newer object that the hook chose earlier.
//
// # Clients' text and hidden keys
//
// A client's text counts as joined if an expression inserts it with +, join, format, substitute, strings.quote or
// replace. If the operator's text ends with a slash and the client's begins with one, the client's slash is encoded,
// and so is a slash within a subdomain.
//
// With "hide", markers and continuation tokens omit hidden keys too, and every page has the same form. The prefix of a
// "purged" event is shortened if a hidden key could start with it.
package hooks
