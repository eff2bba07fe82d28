// Package jwt authenticates clients by JSON Web Tokens. It owns the issuers and their keys, the
// fetching of published keys, the search for a token in a request, and the cache of verified
// tokens. It does not decide what a token's claims allow: package auth does.
//
// # Rules for a token
//
//   - A token has at most 16 KiB, in canonical base64url. Its header and its claims are one JSON object each, in UTF-8,
//     without a repeated name at any depth. Encrypted tokens, the algorithm "none", and headers with crit or b64 are
//     refused.
//   - The key decides the algorithm, and the token only has to agree. kid is only compared, and never used as a file
//     name or in a query.
//   - A single issuer without a name accepts any iss, or none.
//   - RSA keys need an odd exponent, and must not come from the generator of CVE-2017-15361.
//   - A bucket with its own issuers accepts only their tokens, and no other bucket accepts them, even if two issuers
//     have the same name. Rate limits still count clients with the same iss and sub as one.
//
// The tests include the 476 vectors of Project Wycheproof for JSON Web Signatures and Keys. Six that Wycheproof calls
// valid are refused: four name a key for another algorithm, and two have a stray character. Two that it calls invalid
// are accepted, because they equal a valid one byte for byte.
//
// # Caches
//
// A verified token is cached until it expires, its key is removed, or the configuration is reloaded. A request whose
// token causes a fetch of published keys waits up to 2 s for the fetch, which may take 5 s.
//
// # Libraries
//
// The parser of golang-jwt is not used: it lets the token choose the algorithm, and accepts repeated names, trailing
// data, and salts of any length.
//
// jwkset only parses published keys. Its fetching limits neither size nor redirects, drops all keys if one is broken,
// makes requests wait up to a minute, and trusts keys for ever.
package jwt
