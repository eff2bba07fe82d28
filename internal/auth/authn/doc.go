// Package authn has the types that a guard shares with its schemes and rules: the Request with its
// Form, the client's Identity, and the refusal, Denied. It holds no keys and verifies no signature.
// Code outside internal/auth uses these types by their names in package auth.
package authn
