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
//   - A hit or a revalidated read allocates twice, for the request's head and its id. The memory of a request is reused
//     if the node no longer refers to it (see serve.Reader).
//   - A hit costs one read and one write, and an idle connection has no buffer (frontread.go).
//   - Nothing is started in advance. The request's timer and the watch of the client begin with the first call of Done
//     on the request's context. A write gets a deadline only when the kernel accepts no more bytes.
//   - A client that waits or pauses costs no processor time: the kernel reports when it leaves (clientwatch.go).
//   - Header lines that are the same in each response are built once, and kept with the object in memory.
//   - The kernel sends recently verified bytes from their files. The socket refers to the file's pages, so the files
//     are checked again before the last piece of a body. If sent bytes were damaged, the body breaks off.
//
// # Connections and slow clients
//
//   - A connection with an incomplete handshake or header counts as idle, so a new one can replace it.
//   - A client's socket holds at most 128 KiB of unsent bytes, unless the client is a fast reader. A download counts as
//     stalled while the node waits for the client to accept the next 128 KiB.
//   - One stalled reader of an uncacheable object is disconnected if such readers hold half of a bucket's connections.
//     All of them are disconnected if a request gets no connection.
//   - The limits on sizes and times apply to /health and /ready too.
//   - Bytes that a balancer accepts count as read, so a stalled client behind it is noticed later.
//   - A balancer's PROXY header is mandatory, because a client could otherwise write its own. Headers for Unix sockets
//     or UDP, or above 4 KiB, are refused. Only the clients' port supports the protocol.
//   - The gateway watches a socket for its client's departure only after a request has waited for 50 ms, or 10 ms for a
//     range. On Linux the kernel reports a departure at once after the first 60 ms. An owner watches another node's
//     connection after 50 ms too.
//
// # Request smuggling
//
// A proxy and the node must agree about where a request ends, so the node refuses:
//
//   - a read with a body: a Content-Length above 0, any Transfer-Encoding, or an HTTP/2 stream that does not end with
//     its header;
//   - two different lengths, or a length with a sign, a space or a list; any transfer coding but one chunked;
//   - spaces around a header's name, a bare CR or control characters; no Host, or two; a request line without exactly
//     two spaces;
//   - an HTTP/2 stream whose fields would be another request in HTTP/1.1.
//
// An HTTP/1 connection ends after such a refusal, and after HTTP/1.0. It also ends after every method except GET, HEAD
// and OPTIONS, unless a handler has accepted the request and read its whole body. So a write that S3 refuses after the
// last byte keeps its connection, and one that is refused earlier gets Connection: close.
//
// The node accepts bare LFs, folded lines, and absolute URLs, whose host overrides Host (RFC 9112 §2.2, §5.2, §3.2.2).
//
// # Libraries
//
// go-proxyproto only parses PROXY headers. Its connections would prevent sendfile, and refuse headers that arrive in
// pieces. The gateway checks Host with httpguts, because net/http does so only for HTTP/1.1.
//
// # Buffers
//
// Once the buffers of bodies in progress exceed 1/32 of cache.memory for clients, or for either role between nodes, new
// buffers are small. On macOS, the node polls each paused client's connection every 50 ms.
package gateway
