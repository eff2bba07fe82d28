// Package auth decides whether a client may read or write. Each bucket has a Guard: its Schemes
// authenticate a request, and its Rules decide whether that identity may do what it requests.
//
// The package owns the Guard, signed URLs, and the rules on addresses and claims. Package jwt verifies
// tokens, sigv4 AWS signatures, and clientcert certificates; policy asks policy servers. Package authn
// has the types that all of them share.
//
// None of them depends on the cache, and they run before any lookup. A request that they cannot decide
// on is refused. Reasons go to the log and the metrics; a client is told only what Told says.
package auth
