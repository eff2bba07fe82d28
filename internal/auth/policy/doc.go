// Package policy has the rules that ask a policy server: OPA and OpenFGA. It owns the connections to
// the servers and the cache of their decisions. It authenticates nobody.
package policy
