package admin

import (
	"net/http"
	"time"
)

// HealthState is the health of a node.
type HealthState string

// The health states. Both are answered with 200: a node with a full or failing disk still
// serves from S3, and a restart would only lose its cache in memory.
const (
	HealthOK       HealthState = "ok"
	HealthDegraded HealthState = "degraded"
)

// Health is the answer of GET /health.
type Health struct {
	State   HealthState `json:"state"`
	Reasons []string    `json:"reasons"` // why it is degraded
	Node    string      `json:"node"`
	Version string      `json:"version"`
	// Followed has the buckets with the profile followed.
	Followed []Followed `json:"followed,omitempty"`
}

// Followed says whether a node follows the changes of a bucket's store, and so uses the bucket's TTLs.
type Followed struct {
	Bucket     string    `json:"bucket"`
	IsFollowed bool      `json:"followed"`
	Since      time.Time `json:"since"`            // when IsFollowed last changed
	Reason     string    `json:"reason,omitempty"` // why the bucket is not followed
	// IsSampleOnly says that the nodes cannot verify the bucket's notifications, so only a sample shows lost events.
	IsSampleOnly bool `json:"sample_only,omitempty"`
}

// Ready is the answer of GET /ready: whether clients may use this node. The status is 503
// until they may.
type Ready struct {
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"` // why the node is not ready
}

func (h *handler) health(w http.ResponseWriter, _ *http.Request) {
	v := h.Health()
	v.Reasons = listed(v.Reasons)
	writeJSON(w, http.StatusOK, v)
}

func (h *handler) ready(w http.ResponseWriter, _ *http.Request) {
	v := h.Ready()
	v.Reasons = listed(v.Reasons)
	status := http.StatusOK
	if !v.Ready {
		status = http.StatusServiceUnavailable
	}
	writeJSON(w, status, v)
}

// listed returns s, or an empty list for nil: its JSON is [], not null.
func listed[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
