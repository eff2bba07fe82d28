// Package jwt authenticates clients by JSON Web Tokens. It owns the issuers and their keys, the
// fetching of published keys, the search for a token in a request, and the cache of verified
// tokens. It does not decide what a token's claims allow: package auth does.
package jwt
