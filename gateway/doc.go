// Package gateway has the HTTP servers for clients, and their connections. There are two engines, net/http (Handler)
// and the leaner Front. Both pass each request to a serve.Core, which decides what the response is.
//
// # Two engines
//
// The Front reads plain requests itself: a GET or HEAD with HTTP/1.1 and without a body (package http1). For any other
// request, and for HTTP/2, it passes the connection to net/http. SDKs use one connection for writes and reads, so the
// Front takes it back when net/http has completed a write (fronthand.go). The Front refuses no request and reads no
// body, so the engines cannot disagree about where a request ends. ROOKERY_ENGINE=nethttp runs this package's tests on
// net/http alone.
//
// With net/http, a small hit spent more than half of its CPU time outside the kernel in that package. The Front saves
// most of it:
//
//   - A hit allocates twice, for the request's head and its id. The memory of a request is reused if the result came
//     from the node's memory, or from one read of its disk.
//   - A hit costs one read and one write, and an idle connection has no buffer (frontread.go).
//   - Nothing is started in advance. The request's timer and the watch of the client begin with the first call of Done
//     on the request's context. A write gets a deadline only when the kernel accepts no more bytes.
//   - A client that waits or pauses costs no processor time: the kernel reports when it leaves (clientwatch.go).
//   - Header lines that are the same in each response are built once, and kept with the object in memory.
//   - The kernel sends recently verified bytes from their files. The socket refers to the file's pages, so the files
//     are checked again before the last piece of a body. If sent bytes were damaged, the body breaks off.
package gateway
