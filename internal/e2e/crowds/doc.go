// Package crowds tests a real node against clients that stall in their request or in its response. For each route there
// are more of them than the node accepts requests. The node must stay within its stated memory, serve a hit within
// 15 s, and then serve the route itself to a client that does not stall.
//
// The package has only tests, which `make test-crowds` runs. A new route joins them with a row in routes_test.go.
//
// The suite needs Linux and 10,000 open files.
//
// The node has 64 MiB. To stay within that, a handler must call Limits.Hold before it fills memory, except for the
// request's body and the response's text.
package crowds
