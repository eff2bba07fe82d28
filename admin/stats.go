package admin

import (
	"net/http"
	"strings"
)

// Stats is the answer of GET /admin/cache/stats. Counters start at zero when the node starts;
// the other figures are current.
type Stats struct {
	Disk    Disk             `json:"disk"`
	Hot     Hot              `json:"hot"`
	Flights Flights          `json:"flights"`
	Reads   Reads            `json:"reads"`   // of all buckets
	Buckets map[string]Reads `json:"buckets"` // by configured name
	// Disks has the data directory and each of cache.disks. It is empty without cache.disks.
	Disks    []DiskShare `json:"disks,omitempty"`
	Reserves []Reserve   `json:"reserves,omitempty"`
}

// DiskShare is the part of the store's files that is on one disk.
type DiskShare struct {
	Path          string `json:"path"`
	CapacityBytes int64  `json:"capacity_bytes"`
	UsedBytes     int64  `json:"used_bytes"`
	// State is "ok", "paused" while the disk gets no new objects, or "given up" until the next start.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"` // unless State is "ok"
}

// Disk is the state of the store's files.
type Disk struct {
	CapacityBytes int64 `json:"capacity_bytes"`
	// UsedBytes includes the index, and files that are unlinked but still open.
	UsedBytes int64 `json:"used_bytes"`
	Segments  int   `json:"segments"`
	// Full is true while the disk is full or failing: the node serves without storing.
	Full            bool   `json:"full"`
	Evictions       uint64 `json:"evictions"` // records
	ReclaimedBytes  uint64 `json:"reclaimed_bytes"`
	ReinsertedBytes uint64 `json:"reinserted_bytes"`
	CorruptRecords  uint64 `json:"corrupt_records"`
}

// Hot is the state of the hot set, which has whole small objects in memory.
type Hot struct {
	CapacityBytes int64 `json:"capacity_bytes"`
	UsedBytes     int64 `json:"used_bytes"`
	Entries       int   `json:"entries"`
}

// Flights are the fetches from the origin that are in progress.
type Flights struct {
	Count int   `json:"count"`
	Bytes int64 `json:"bytes"` // of memory reserved for them
}

// Reads counts reads by their source. Hot and Disk are this node's own tiers, for its clients
// and for other nodes. Peer counts reads from owners, for this node's clients.
type Reads struct {
	Hot  Tier `json:"hot"`
	Disk Tier `json:"disk"`
	Peer Tier `json:"peer"` // a miss is a read that the owner had to fetch from S3
	// Redis has this node's reads of buckets with that tier, for its clients and for other nodes.
	Redis Tier `json:"redis,omitzero"`
	// Bypassed counts answers that must not be cached (no-store, private).
	Bypassed uint64 `json:"bypassed"`
	// Collapsed counts readers that shared a request to S3 with another reader.
	Collapsed uint64 `json:"collapsed"`
	Origin    Origin `json:"origin"`
}

// Tier counts the lookups in one tier of the cache.
type Tier struct {
	Hits   uint64 `json:"hits"`
	Misses uint64 `json:"misses"`
}

// Origin counts the requests to S3.
type Origin struct {
	Requests uint64 `json:"requests"`
	Bytes    uint64 `json:"bytes"` // of bodies received
}

// BucketStats is the answer of GET /admin/cache/stats/{bucket}.
type BucketStats struct {
	Bucket string `json:"bucket"`
	Reads  Reads  `json:"reads"`
}

func (h *handler) stats(w http.ResponseWriter, r *http.Request) {
	v := h.Stats()
	v.Reserves = ownReserves(r.Context(), v.Reserves)
	if v.Buckets == nil {
		v.Buckets = map[string]Reads{}
	}
	writeJSON(w, http.StatusOK, v)
}

func (h *handler) bucketStats(w http.ResponseWriter, r *http.Request) {
	bucket := strings.TrimPrefix(r.URL.Path, "/admin/cache/stats/")
	if !h.Settings().buckets[bucket] {
		writeError(w, http.StatusNotFound, codeNotFound, "no such bucket is configured on this node: "+bucket)
		return
	}
	writeJSON(w, http.StatusOK, BucketStats{Bucket: bucket, Reads: h.Stats().Buckets[bucket]})
}
