// Package flight reads the bytes of one version of an object: from the store or, if they are not stored, from S3.
// Readers that need the same bytes share one GET. The package owns these chunk fetches (ChunkFetch), the bound on their
// memory, read-ahead, and the bound on how many reads wait.
//
// It does not decide which version is current or which node fetches it. Packages version and node decide that. A GET
// that package version has sent becomes a chunk fetch too (adopt.go).
//
// Table.Open returns a Body (body.go). For bytes that are not stored (stored.go), the body joins a fetch or starts one
// (join.go). plan.go decides how long a new fetch is. The fetch (fetch.go) reads chunk after chunk (transfer.go) from a
// stream of GETs (stream.go, s3.go). The fetch's first and last chunk may be incomplete. The fetch runs only as far as
// its readers' read-ahead windows reach (window.go, demand.go), and then pauses. state.go has its states.
//
// A paused fetch keeps its GET open. S3 closes idle connections, so a connection that breaks after a pause does not
// count against the circuit breaker or the retry budget.
//
// Each fetch has a priority, called its kind (object.RequestKind). A fetch takes the kind of the most urgent reader
// that has waited for it, and has KindAhead while it has no readers. Package retry decides whether a request is retried
// or hedged. Bodies that are not stored are resumed without a fetch (resuming.go).
//
// A fetch stores one more chunk after its last reader has left. Without that margin, a tool that repeats its requests
// for open-ended ranges would reach bytes that are not stored in about one read of ten.
//
// Read-ahead makes sequential reads almost four times as fast in a simulation (TestReadAheadIsTwiceAsFast).
//
// # Accepted limits
//
//   - If the node loses a fetched chunk before its reader arrives, it streams the rest of the extent from S3 without
//     storing it. For variants, damaged chunks and objects without a strong ETag, it fetches the chunk again instead.
//     After eight losses in a row it cuts the body, which limits the requests to S3.
//   - A paused reader loses its chunk 250 ms after the chunk's segment is evicted. If the reader is another node, it
//     requests the bytes again. The body of an object without a strong ETag is cut, unless the eviction has copied the
//     chunk.
//   - A new reader can wait up to 30 s for a failing S3, if it joins the fetch for another client's running download.
//     On its own, it would get S3's error after three attempts.
//   - The limit on waiting reads is shared by all buckets. If one bucket's S3 hangs, its reads may take 21 times the
//     largest size of its pool. Readers that wait for the same chunks come on top of that.
//   - Parallel fetches waste up to s3.parallel parts if the client leaves. On other nodes than the client's, only the
//     bytes in the reader's window are protected from eviction.
//   - The first GET of a large object is closed early. It ends after 64 MiB, where parallel fetches begin, or where
//     another reader has started its own GET. A reader starts its own GET if it is more than 8 MiB ahead of a running
//     one, or 1 MiB ahead of a paused one.
//   - Closing a GET loses the bytes in its sockets. That is 2 to 7 MB on loopback; a real network was not measured. For
//     paused streams of 96 MiB, S3 sends 1.06 times their size with a tcp_rmem of 6 MiB, and up to 1.14 times with 32
//     MiB. TestPausedStreamsAreFetchedOnce allows 1.1, so it sets 6 MiB. Do not bound that with SO_RCVBUF or
//     SO_BUF_LOCK, which keep TCP's window small, as make bench-wire shows.
//   - A held GET that nobody reads costs one receive buffer on the wire, as does a client that leaves a GET at S3. On
//     Linux that is 128 KiB for a new connection, and up to several MiB for one that has carried a download. A store
//     that counts the bytes written to its socket reports about 4 MiB, because its send buffer fills too. Opens more
//     than 1.5 s apart each start such a GET.
//
// # Slow disks
//
// A disk counts as slow when its writes lag 5 s behind a rate of 350 MB/s. Even then, a version that two readers
// request within 10 s is stored, for a minute.
//
// # Parallel ranges
//
// Uncached ranges of one object are fetched in parallel if they share no block, but a range over 1 MiB beyond the first
// 64 MiB may wait for the origin's first response about the object. All read-ahead together may take a quarter of the
// disk.
package flight
