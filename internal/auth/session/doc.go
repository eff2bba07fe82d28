// Package session exchanges JSON Web Tokens for temporary S3 credentials, and opens the tokens of such sessions.
// Package sigv4 verifies their signatures, and package sts has the HTTP routes.
//
// No node stores a session. Its token has the JWT's claims and the session's end, sealed with a key that all nodes
// have, and its secret is an HMAC of that token. So every node accepts a session at once, also after a restart, and no
// single session can be revoked. docs/dev/formats.md has the format.
//
// A session decides no right: the bucket's present rules for tokens apply to its claims in each request. It lasts for
// its lifetime even if the JWT expires sooner, because SDKs exchange their token again before every request once less
// than 15 minutes are left. It ends early if its key, its issuer or its audience leaves the configuration.
package session
