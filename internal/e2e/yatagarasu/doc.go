// Package yatagarasu starts nodes with Yatagarasu's configuration files and command line, and sends the requests
// that Yatagarasu's clients and operators sent.
//
// The package has only tests. `make test-yatagarasu` runs them.
package yatagarasu
