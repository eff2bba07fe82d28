// Package gateway has the HTTP servers for clients, and their connections. There are two engines, net/http (Handler)
// and the leaner Front. Both pass each request to a Core, which answers it as S3 would.
//
// The package internal/serve decides what a request gets. This package gives its types their public names (names.go),
// and puts the built-in handlers of a bucket in order (core.go).
package gateway
