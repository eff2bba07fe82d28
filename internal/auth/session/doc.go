// Package session issues temporary S3 credentials for JSON Web Tokens and for access keys, and opens the tokens of such
// sessions. Package sigv4 verifies their signatures, and package sts has the HTTP routes.
//
// No node stores a session. Its token has the session's end and either the JWT's claims, or the access key with a
// policy (role.go). It is sealed with a key that all nodes have, and the session's secret is an HMAC of that token. So
// every node accepts a session at once, also after a restart, and no single session can be revoked.
//
// A session gives no right: the bucket's present rules for its claims or its access key apply in each request. It lasts
// for its lifetime even if the JWT expires sooner, because SDKs exchange their token again before every request once
// less than 15 minutes are left. It ends early if the key of its seal, its issuer, its audience or its access key
// leaves the configuration.
//
// # The format of a token
//
// A token is the id of the sealing key, a dot, and these fields in base64url without padding:
//
//   - A random nonce (12 bytes).
//   - Encrypted: the session's end, in seconds since 1970 (8 bytes, big endian).
//   - Encrypted: the JWT's claims and its issuer, as a JSON object. It is compressed by DEFLATE, with the dictionary in
//     claims.go.
//   - The tag of AES-256-GCM (16 bytes), whose additional data is the sealing key's id.
//
// Two keys are derived from the configured secret by HKDF-SHA256, without a salt. The sealing key has the info "rookery
// session 1 seal", and the HMAC key has the info "rookery session 1 secret". The session's credentials are derived from
// its token:
//
//   - The secret key is the first 30 bytes of the token's HMAC-SHA256, in base64url.
//   - The access key is "ASIA" and the first 10 bytes of the token's SHA-256, in base32.
//
// A token from AssumeRole differs in two ways. Both HKDF infos begin with "rookery role 1" instead of "rookery session
// 1". And these fields replace the claims:
//
//   - The first 16 bytes of an HMAC, with the HMAC key, of a line feed followed by the secret of the caller's access
//     key.
//   - The caller's access key, the session's name and the policy, with line feeds between them. The policy is compact
//     JSON without its Id. This text is compressed with the dictionary in role.go.
//
// A token's text has at most 32 KiB before it is compressed. A new element of policies needs no new format (seal.go),
// because a node refuses a token whose policy it cannot parse.
package session
