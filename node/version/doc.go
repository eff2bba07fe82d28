// Package version finds the current version of an object on the node that owns its key. It returns the cached info if
// the freshness rules and the purges allow that, and otherwise asks a former owner, the external cache or S3. It also
// keeps the cached version up to date. Package flight fetches the bytes of a version that is already known.
//
// # The rule
//
//  1. A key with fetches in progress has one record (table.go). Each fetch has a start on a logical clock, a purge
//     index and a request, which is a HEAD or a GET (need.go).
//  2. A reader joins a fetch that is new enough and brings its bytes. Otherwise it starts one (reader.go). A strongly
//     consistent read differs from others only in needing a request that is sent after its arrival.
//  3. A response that equals the cached version renews it. Without a TTL, that seldom needs a write (update.go).
//  4. A response that differs ends the cached version (replaced.go). If a response disagrees with another response or
//     a list that arrived while its request was in progress, it is disputed: either could be the newer one. The node
//     then trusts neither, and a later request decides.
//
// A reader that arrived before a request was sent can use even a disputed response, because that response was current
// at some moment of the read. Under a TTL, however, other nodes keep copies of what they read. A fetch therefore
// repeats a disputed request once before it uses the response. It repeats the request again only if another version was
// cached after a purge in the meantime, because the response would purge that version too.
//
// # HEAD or GET
//
// A revalidation is normally a HEAD, followed by a GET if the version is new (need.go). The node sends a GET at once if
// the object has no strong ETag, if its last two revalidations each found a new version, or if the reader needs bytes
// that are not cached. For such missing bytes, the node still begins with the HEAD in these cases:
//
//   - The missing bytes might not come from the primary, because the bucket has Redis or routes between replicas.
//   - The owner of the missing bytes or a former owner has them, or a fetch is about to bring them.
//   - No byte of the read's first extent is missing.
//   - The read is an open range (bytes=N-) whose first byte is stored.
//
// A proxy in front of S3 may mishandle HEADs (send.go). If a HEAD that replaces a GET fails or has the length 0, the
// node therefore sends the GET and uses its response. It also checks such a HEAD's 404 with a GET, until one of the
// bucket's HEADs has shown a cached version. Web servers and mirrors always get conditional GETs.
//
// A miss with If-None-Match or If-Modified-Since begins with a HEAD, so that a 304 transfers no body. If-Match and
// If-Range usually hold, so the node requests their bytes at once.
//
// # Overlapping revalidations
//
// Several revalidations of one key may be in progress, and each waits briefly for more readers before it is sent.
// fetch.go has the limits on their number and on that wait. GETs of ranges do not count towards these limits. The third
// and the fourth revalidation each start a quarter of S3's usual response time after the one before.
//
// # Revalidating a fresh object
//
// docs/guide/freshness.md, "Mixed versions", says which HEADs and ranges revalidate a fresh object. A read by version
// id is exempt. timing.MaxExpiring and timing.PrecautionPause are the further thresholds.
//
// # Additional requests to S3
//
// These rare cases cost more requests or bytes than an ordinary miss:
//
//   - A cold range of an empty object costs a HEAD too.
//   - A conditional read that is revalidated each time costs two requests if the client gets a body.
//   - A cold read whose If-Match fails costs a GET, although the client gets no body.
//   - A read with partNumber costs one more HEAD, which is cached. Some origins, such as SeaweedFS, describe the whole
//     object in that HEAD. The node then sends a further GET, and takes the part's range from its header.
//   - Fetching a new version costs a HEAD afterwards. The node purges the object when it sees the new version, and that
//     purge covers the new version too. If the purge takes more than 250 ms, the bytes that arrived before it are
//     fetched again. A listing that shows a new version causes such a purge only in a bucket with variants.
//   - A body that continues by its version id does not use bytes cached under the plain key.
//   - A body that started before a purge may fetch a later extent again.
//   - Cached bytes between two gaps are fetched again if that saves a request. That applies to up to 256 KiB, or to
//     less than 1 MiB if at least as many bytes are missing.
//   - The first range of a no-store or private object is widened to whole blocks, although they cannot be cached. A
//     node remembers 1,024 such keys, and does not widen their later ranges.
//   - Cold ranges of one key wait for each other if more than 256 run at once, or if the bucket uses Redis.
//   - The GET that revalidates a read of a partly cached range may fetch that range's cached blocks again, and those
//     that another GET is fetching.
//   - A cold suffix and a cold range may fetch the same blocks, because the object's size is still unknown.
//   - The key's owner fetches a cold range even if it lies in another node's extent. That other node may fetch the same
//     blocks before they are handed over. It does so to read ahead or to complete a chunk, and also if the range
//     exceeds 8 MiB or its reader pauses.
//
// # Replaced versions
//
// Only an owner that still caches the old version detects a change, and the response of a replica other than the
// primary causes no purge. A key without a TTL needs no purge, unless the bucket sets stale_if_error or cache.lists.
//
// A stale range is served only if it cannot mix versions: it has If-Match or If-Range, or covers the whole object.
package version
