// Package node answers reads of objects on one node. It decides where the bytes come from: the hot set, this
// node's disk, the node that owns the object, a Tier, or S3. It is independent of HTTP and of the protocol between
// nodes; S3 and the other nodes are the interfaces Origin and Peers.
//
// # Parts
//
// A Node forwards each call to one of its parts. Each part guards its own fields, and calls only parts that are lower
// in this list. The function assemble in parts.go builds the parts, and sets the callbacks from lower parts to higher
// parts.
//
//	router  serves a client's read: chooses the node for each extent, and resumes an interrupted body
//	owner   serves a read on the node that owns the key, for a client or for another node
//
// Package version finds an object's current version, and package flight fetches and shares its bytes. The other parts
// are packages in the folder internal. From the lowest layer up, they are timing, host, buckets, validity, entries,
// remote, copies, and the features lists, tiers, trees, uploads, fills, checksums and variants.
//
// # The path of a read
//
// Buckets.Open calls router.read, which tries the hot set, a plain hit on the disk (one that needs no request to S3)
// and this node's copies, and then calls router.askOwner. On the owner, owner.readCurrent gets the info from
// version.Finder, and owner.addBody opens the bytes. On the client's node, a clusterBody reads further extents from
// their owners, or from other nodes that the owners name. Every read checks the lease before it reads the purge marks
// (see Terms below). The other operations between nodes are in operations.go.
//
// Each step gets the read's Bucket as an argument, so a read keeps its origin during a reload. The priority travels in
// the object.ReadRequest, and reaches the Origin in an object.Attempt.
//
// # A new source of bytes
//
// For bytes that are not stored, a chunk fetch tries each byteSource (parts.go) before S3. Former owners and tiers are
// such sources. To add a source, write a byteSource function, and add it to the list in assemble. A source is used only
// for a version whose info is known. The GET of an info fetch is sent to learn the info, so no source replaces that
// GET. A store that keeps whole objects with their infos implements Tier instead, and needs no change here.
//
// # Partial infos
//
// A partial info comes from the GET of a range, and lacks the checksums of the whole object. The node completes such an
// info with a HEAD when a client wants these checksums. If that HEAD fails, or the client allows no request to S3,
// the result has no checksums.
//
// # Partly cached responses
//
// Before a partly cached response begins, it waits for the GET of its first missing bytes, whatever on_head says.
// confirm.go has the reason. The wait lasts at most 3 s (timing.PrecautionWait), or 6 s for an object on several nodes.
// The response does not wait if it joins a GET that began less than a second ago, or if it is an open range whose first
// byte is cached.
//
// # Terms
//
//   - An info fetch is one request to S3 for an object's info, shared by several readers.
//   - A chunk fetch (flight.ChunkFetch) is one GET for bytes of a version, shared by several readers.
//   - The purge index of an info or a chunk is this node's position in the purge log just before it asked S3.
//   - The purge mark of an object is the position of the newest purge that covers it. Bytes with a lower purge index
//     are dead.
//
// # Accepted limits
//
//   - A TTL starts when the request was sent to S3. If another node sends a stale result, its Age is wrong by the
//     difference between the two nodes' clocks.
//   - A copy of another node's object stays fresh for as long as the owner last reported, even if its headers change.
//   - An earlier version returns after a rebalance if the new owner still stores it and the former owner has crashed,
//     or if a node returns with its disk.
//   - Another node's cached 404 is not checked against purge marks, so it may be served until the purge is complete.
//   - A hard purge can leave an object's bytes in use if S3 still reports the same strong ETag. That happens if the
//     node has no lease and missed the purge, or if the purge mark was merged with others.
//   - The check of a partly cached response covers only the response's first gap. Each node tries at most 16 gaps for
//     it. Beyond the first 64 MiB, the check trusts the index, which may list purged chunks.
//   - Copies from before a restart do not count towards cluster.copies, so copies may take twice that share of the
//     disk.
//   - A new owner can overlook a former owner. It looks for them in the last four rings, and by the ages of the nodes'
//     data directories. A wrong clock or a restored directory can therefore hide one.
//   - Cached 404s and objects without a strong ETag are not handed over.
//   - An owner that was skipped may fetch bytes that another node has. For an hour it asks its two successors before
//     S3, but it asks no other nodes.
//   - An owner that is cut off from the council cannot apply purges, although other nodes may still reach it. Once a
//     second, a read waits 500 ms for it to catch up. The other reads skip it.
package node
