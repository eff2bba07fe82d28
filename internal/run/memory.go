package run

import (
	"slices"

	"rookery/internal/config"
	"rookery/internal/lib/disksize"
	"rookery/internal/object"
)

// memoryShares is the division of cache.memory, in bytes.
type memoryShares struct {
	index     int64 // Pebble's block cache and memtables
	locations int64 // where small objects are on the disk
	flights   int64 // chunks that are being fetched from S3
	hot       int64 // whole small objects
	lists     int64 // S3's documents, such as lists; cached ones use half of it
	buffers   int64 // large buffers for bodies sent to clients, and as much again for other nodes
	requests  int64 // bodies that are read whole, and responses that are built
}

const mib = 1 << 20

// leastForRequests is the part of the memory for requests that is beside cache.memory, like the process itself.
const leastForRequests = 48 * mib

// divideMemory divides cache.memory: a sixteenth for the index (at least 8 MiB), a thirty-second for
// the locations of small objects, a quarter for flights, a thirty-second for lists (at least 8 MiB), and a
// sixteenth for the buffers of connections, which get smaller ones beyond that. The hot set uses the rest.
// Requests get a sixteenth too. What is above leastForRequests comes from the flights.
func divideMemory(memory int64) memoryShares {
	s := memoryShares{
		index:     disksize.IndexMemory(memory),
		locations: memory / 32,
		flights:   memory / 4,
		lists:     max(memory/32, 8*mib),
	}
	s.hot = memory - s.index - s.locations - s.flights - s.lists - memory/16
	s.buffers, s.requests = memory/32, max(memory/16, leastForRequests)
	s.flights -= s.requests - leastForRequests
	return s
}

// memoryForLists returns a cache.memory that gives lists a multiple of their present share; 0 if that is enough.
func memoryForLists(memory int64, factor float64) int64 {
	if factor <= 1 {
		return 0
	}
	const step = 256 * mib
	return (int64(factor*float64(32*divideMemory(memory).lists))/step + 1) * step
}

// maxWaitingReads returns how many reads may wait for S3 or another node, given the limit of
// concurrent requests. The rest is reserved for hits.
func maxWaitingReads(requests int) int { return max(1, requests-requests/8) }

// maxRunningBodies returns how many long bodies a node reads from S3 beside the connection pools of its buckets. They
// take turns at the memory for flights, so there are only three for each chunk of that.
func maxRunningBodies(memory int64) int {
	return int(min(3*divideMemory(memory).flights/object.ChunkBytes, 4096))
}

// s3Connections returns how many connections the reads of a bucket may have to one replica.
func s3Connections(cfg *config.Config, s *config.S3) int {
	if s.CountsBodies {
		return s.MaxConns
	}
	return s.MaxConns + maxRunningBodies(cfg.Cache.MemoryBytes)
}

// uploadWindows returns the receive windows of HTTP/2 for one upload and for one connection. Uploads that wait for a
// slot keep their bytes in the connection's window. So if any can wait, that has no limit of its own.
func uploadWindows(cfg *config.Config) (upload, connection int) {
	upload = int(min(max(cfg.Cache.MemoryBytes/2048, mib/2), 8*mib))
	mayWait := func(b config.Bucket) bool {
		return b.Writes && s3Uploads(cfg, &b.S3) < cfg.Server.Uploads.MaxConcurrent
	}
	if slices.ContainsFunc(cfg.Buckets, mayWait) {
		return upload, 0
	}
	return upload, int(min(cfg.Cache.MemoryBytes/32, 256*mib))
}
