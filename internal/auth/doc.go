// Package auth decides whether a client may read or write. Each bucket has a Guard: its Schemes
// authenticate a request, and its Rules decide whether that identity may do what it requests.
//
// The package owns the Guard, signed URLs, and the rules on addresses and claims. Package jwt verifies
// tokens, sigv4 AWS signatures, and clientcert certificates; policy asks policy servers, and iam applies the
// policies of sessions. Package authn has the types that all of them share.
//
// None of them depends on the cache, and they run before any lookup. A request that they cannot decide
// on is refused. Reasons go to the log and the metrics; a client is told only what Told says.
//
// # Conditions on claims
//
// A condition on a claim of the wrong type is not met, and neither is its negation. The results of up to 8 conditions
// are cached with each token, but names are compared for every request. The conditions for tokens do not apply to
// clients with another proof of identity.
//
// A path pattern may have only one claim between two slashes: with the claims "a" and "bc", a client could otherwise
// read the objects of "ab" and "c". A claim that is a list, "." or ".." matches nothing. Nor does a name with a "." or
// ".." segment, because the storage behind S3 may interpret it.
//
// Unless a request has LiteralNames, conditions, policy servers and the policies of forms must allow its name both as
// it is spelled and as a store that takes keys for paths reads it. Signatures are verified only for the first.
//
// # Sessions
//
// A session has the scheme "session", because "sigv4" would bypass the conditions on claims. Code that looks at a
// scheme must use one of these:
//
//   - Identity.SchemeOfRights decides permissions, rates and the input of a policy server. A session counts as its
//     token.
//   - Identity.ApprovesQuery decides whether a signature allows parameters, such as any size of an image or an old
//     version. A session counts as its token.
//   - Identity.SignsQuery and isSigV4 decide what a signature covers, and when it expires. A session counts as an
//     access key.
//   - IsLink decides whether the client holds only a link. Never decide that by its header fields. A session counts as
//     an access key.
//
// A session's token appears in presigned URLs, where strangers can see it. The token therefore does not reveal the
// claims, and is useless without the secret key. A client cannot exchange it for a new session, so it cannot prolong
// its own session.
package auth
