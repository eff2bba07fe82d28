// Package yatagarasu starts nodes on configuration files of Yatagarasu, with its command line, and uses them as
// its clients and operators did.
//
// It has only tests. `make test-yatagarasu` runs it.
package yatagarasu
