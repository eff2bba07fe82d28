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
//	router        serves a client's read: chooses the node for each extent, and resumes an interrupted body
//	owner         serves a read on the node that owns the key, for a client or for another node
//	finder        finds the current info for one reader
//	resolver      executes an info fetch
//	infoFetches   decides which info fetch a reader joins or starts
//	replacements  purges the versions that S3 has replaced
//
// Package flight fetches and shares the bytes. The other parts are packages in the folder internal. From the lowest
// layer up, they are timing, host, buckets, validity, entries, remote, copies, and the features lists, tiers, trees,
// uploads, fills and variants.
//
// # The path of a read
//
// Buckets.Open calls router.read, which tries the hot set, a plain hit on the disk (one that needs no request to S3)
// and this node's copies, and then calls router.askOwner. On the owner, Node.Perform gets the operation, and
// owner.perform passes a read on to owner.readCurrent. There finder.find returns the stored info, or waits in
// infoFetches.fetch while resolver.resolve asks a former owner, the Tier or S3. owner.addBody opens the bytes. On the
// client's node, a clusterBody reads further extents from their owners, or from other nodes that the owners name. Every
// read checks the lease before it reads the purge marks (see Terms below). The other operations between nodes are in
// operations.go.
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
// # Terms
//
//   - An info fetch is one request to S3 for an object's info, shared by several readers.
//   - A chunk fetch (flight.ChunkFetch) is one GET for bytes of a version, shared by several readers.
//   - The purge index of an info or a chunk is this node's position in the purge log just before it asked S3.
//   - The purge mark of an object is the position of the newest purge that covers it. Bytes with a lower purge index
//     are dead.
package node
