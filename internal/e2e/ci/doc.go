// Package ci tests the script .ci/run, with a stand-in for make that prints what go test would.
package ci
