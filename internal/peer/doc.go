// Package peer transfers objects between nodes. It owns the connections with their mutual
// TLS, the protocol, and its client and server. Package node decides which node to ask, where
// a response comes from, and what to do when a node does not respond.
//
// A connection carries one request or one batch at a time, so TCP provides the backpressure. It is reused
// after a complete response. It begins with a hello in each direction:
//
//	client: hello{protocol, name, server's name, ring fingerprint, council}
//	server: welcome{reason, the server's hello}
//
// and then repeats
//
//	client: request{operation, time left}
//	server: head{error} | head{result} [data{crcs, bytes}... end{error or ok}]
//
// While the owner waits for S3, before the head or between two frames, it sends wait{} frames
// as keep-alives. These let the client distinguish a slow S3 from a dead owner.
//
// Everything is sent in TLS, except for the bytes of large bodies. These follow their frame's header
// on the same connection, in one of three ways, which the hellos negotiate (dataframes.go):
//
//   - encrypted in place, with keys from TLS (sealed; seal.go)
//   - unencrypted with CRCs, from memory (clear) or sent by the kernel from the owner's files (blocks)
//   - unencrypted without CRCs, so that the client's kernel can pass them on (unchecked; splice.go)
//
// A frame consists of a length, a type and a payload. Each type and each field has a maximum
// length. Integers are little endian, as in package object. The reader of a body gets the last
// bytes only after the end frame has confirmed success, so a body is complete or ends with an
// error.
//
// docs/dev/formats.md has the layout of the frames.
//
// # Small responses
//
// A response that fits into one TLS record costs one write and one read on each side, and one goroutine does all the
// work. Three mechanisms cost timers or goroutines, and so start only when a response is late: the owner's watch for a
// disconnect (context.go), the owner's keep-alives (keepalive.go), and the client's watch of its context
// (smallresponse.go).
//
// A busy client combines simultaneous requests for the same node into a batch (batch.go, batchframes.go):
//
//	client: batch{request...}
//	server: hit{head, bytes} | hit{} for each request
//
// # Bytes outside of TLS
//
// Unless the kernel sends the bytes from a file, the owner uses an ordinary data frame in TLS if it has only a small
// buffer, or if less than 16 KiB of the body remain. If no bulk buffer is free, a sealed or unchecked frame carries
// only 64 KiB (dataframes.go).
//
// Each kind of frame has its own way to find damage:
//
//   - If a sealed frame has a wrong tag, the client closes the connection, and another node continues the body. The
//     owner seals a frame only when it sends it, so a frame that is dropped for an error uses no nonce (send.go).
//   - If a block is wrong, the client reads from another node, and accepts no blocks for a minute. The owner must then
//     verify the bytes itself, and so finds the damage (blocks.go).
//   - After unchecked frames, the owner checks its files again before it sends the end frame. If a file has changed,
//     the owner sends an error, and no other node continues the body. If the owner fails before this check, the bytes
//     that it has sent count as right.
//
// # Slow and failed nodes
//
//   - A client waits for an owner that sends keep-alives, because another owner would only ask S3 again.
//   - A sign of life on any connection proves that a node is alive. A timeout on another connection then means that the
//     nodes are busy, so the read keeps waiting, even in the middle of a frame (wait.go, silence.go).
//   - A node that is silent for ClientOptions.FirstByte, or accepts no connection, gets one request a second until it
//     responds. The other requests fail at once, and go to its successor (liveness.go).
//   - A node that is far slower than its peers gets no requests for a while, and the bodies that it is sending are
//     interrupted (speed.go).
//   - A request whose pooled connection is stuck is sent once more, on a new connection (silence.go).
//   - At most eight connections to a node are opened at the same time (pool.go).
//
// # Authentication
//
// Gossip drops packets that no key decrypts. On the port for reads and the council, these checks come before any
// response:
//
//   - Both sides need a certificate of one of the cluster's CAs, with exactly the node's name. Wildcards do not count.
//   - Both need the same cluster.label, ring scheme, protocol and council.
//   - For each read, gossip must list the caller as a member, unless the caller has failed and the council still lists
//     it.
//   - For the council's protocol, gossip or the council must list the caller.
//
// These rules apply to certificates and connections:
//
//   - A node loads only an unexpired certificate that fits its key, name and CA. rookery certs writes files that only
//     their owner may read (0600).
//   - Gossip and TLS both authenticate the label, so clusters with different labels do not merge, even with the same
//     keys. The label is no secret.
//   - A removed CA is refused at once, also for resumed sessions. Open connections end after their running reads, but
//     the council's outgoing ones stay until the other side closes them. An expired certificate ends no open
//     connection.
//   - A caller has 30 s to authenticate. Beyond 1,024 such callers the oldest is closed, so strangers never displace a
//     node. The gossip port closes a connection that is silent for 5 s, and does not limit their number.
//
// # Accepted limits
//
//   - Reads move to a node's successors at once if the node refuses connections. If a connection neither opens nor
//     fails, they move after 250 ms, or after 750 ms for ranges of 2 MiB or more.
//   - One silent connection among working ones is closed after five times cluster.peer_timeout. A request on a pooled
//     connection moves to a new one after one timeout.
//   - After a reader has paused, its connection can stay silent for as long again, because TCP backs off. The node
//     moves the body to another connection, but cannot do so for a variant, an uncached object or one without a strong
//     ETag.
//
// # Buffers and checksums
//
// The kernel sizes the receive buffers, because smaller ones reduce the throughput on links with latency. With 50
// clients that read objects of 24 MiB at 0.3 MB/s, the buffers between nodes held 168 MiB, or 335 MiB with a tcp_rmem
// of 32 MiB.
//
// Even with peer_checksums: false, checksums cover everything that the receiver caches, objects up to
// cache.memory_max_object, variants, and responses to clients with TLS or HTTP/2.
package peer
