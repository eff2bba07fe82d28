package admin

import (
	"net/http"
	"time"
)

// Nodes is the answer of GET /admin/nodes: the state of every node, from the node itself.
type Nodes struct {
	Nodes   []NodeView    `json:"nodes"`
	Stopped []StoppedNode `json:"stopped,omitempty"`
	// Refusing lists the buckets that have refused most of their recent requests, on all nodes together.
	Refusing []Refusing `json:"refusing,omitempty"`
	// Warnings are the other problems of the cluster that no node's health has, as sentences.
	Warnings []string `json:"warnings,omitempty"`
	Expect   int      `json:"expect,omitempty"` // cluster.expect
}

// StoppedNode is a node that has drained within the last day, and has not returned.
type StoppedNode struct {
	Name string    `json:"name"`
	Zone string    `json:"zone"`
	At   time.Time `json:"at"`
}

// NodeView is one member of the cluster.
type NodeView struct {
	Member
	Status *NodeStatus `json:"status"`           // null if the node has not answered
	Reason string      `json:"reason,omitempty"` // why it has not
}

// NodeStatus is what a node reports of itself.
type NodeStatus struct {
	Health  Health     `json:"health"`
	Ready   Ready      `json:"ready"`
	Lease   Lease      `json:"lease"`
	Disk    Disk       `json:"disk"`
	Hot     Hot        `json:"hot"`
	S3      []S3Bucket `json:"s3"`
	Traffic Traffic    `json:"traffic"`

	// RecentResponses has the buckets with requests in the last five minutes.
	RecentResponses []BucketResponses `json:"recent_responses,omitempty"`

	Reserves []Reserve `json:"reserves,omitempty"`
	// Features has the figures of the optional features that are on, such as images and Redis.
	Features []FeatureFigure `json:"features,omitempty"`
}

// FeatureFigure is one figure of a feature. Counts begin at the node's start.
type FeatureFigure struct {
	Feature string  `json:"feature"`
	Name    string  `json:"name"`
	Value   float64 `json:"value"`
	Unit    string  `json:"unit,omitempty"` // "seconds"; "" for a count
	IsBad   bool    `json:"bad,omitempty"`  // an operator should look at it
}

// Reserve is what a reserve keeps on a node's disks.
type Reserve struct {
	Bucket    string `json:"bucket"`
	Match     string `json:"match"`
	SizeBytes int64  `json:"size_bytes"`
	UsedBytes int64  `json:"used_bytes"`
}

// S3Bucket is the state of the S3 behind a bucket.
type S3Bucket struct {
	Bucket  string `json:"bucket"`
	Healthy bool   `json:"healthy"` // false while the circuit breakers of all replicas are open
	// Refused is S3's error code while it refuses the node's credentials.
	Refused string `json:"refused,omitempty"`
	// Fault is S3's answer while a setting is wrong, such as the bucket's name or region.
	// The node's health has the cure.
	Fault string `json:"fault,omitempty"`
	// DeniesReads says that S3 has denied nearly all of the node's latest reads, within the last minute.
	DeniesReads bool `json:"denies_reads,omitempty"`
	// State sums up the fields above, and the node's requests of the last minute.
	State S3State `json:"state,omitempty"`
	// LastResponse is when S3 last responded without a failure of its own; zero if it never has.
	LastResponse time.Time `json:"last_response,omitzero"`
}

// S3State says how S3 has responded to a node in the last minute.
type S3State string

// The states of S3.
const (
	S3Available S3State = "available"
	S3Failing   S3State = "failing" // the last request has failed, or S3Bucket names a fault
	S3Unknown   S3State = "unknown" // the node has sent no request
)

// Traffic counts the answers to clients since the node started.
type Traffic struct {
	Hot    uint64 `json:"hot"`
	Disk   uint64 `json:"disk"`
	Peer   uint64 `json:"peer"`   // from the cache of another node
	Origin uint64 `json:"origin"` // with bytes that S3 sent
	Other  uint64 `json:"other"`  // writes, errors and other responses without the cache
	Redis  uint64 `json:"redis,omitempty"`
	// SentBytes are those of the bodies.
	SentBytes uint64 `json:"sent_bytes"`
	// Seconds are the upper bounds of the durations that Counts counts. Counts has one element more,
	// for longer ones.
	Seconds []float64 `json:"seconds"`
	Counts  []uint64  `json:"counts"`

	Details TrafficDetails `json:"details"`
}

// NewLease returns the view of a lease that ends or ended at a time; zero if there never was one.
func NewLease(end, now time.Time) Lease {
	if end.IsZero() {
		return Lease{}
	}
	until := end.UTC()
	return Lease{Held: now.Before(end), Until: &until}
}

func (h *handler) nodes(w http.ResponseWriter, r *http.Request) {
	all := h.Nodes(r.Context())
	for _, n := range all {
		if s := n.Status; s != nil {
			s.Health.Reasons, s.Ready.Reasons, s.S3 = listed(s.Health.Reasons), listed(s.Ready.Reasons), listed(s.S3)
			s.Reserves = ownReserves(r.Context(), s.Reserves)
		}
	}
	writeJSON(w, http.StatusOK, Nodes{
		Nodes: listed(all), Stopped: h.Stopped(), Refusing: refusingBuckets(all), Expect: h.Expect,
		Warnings: append(fewerNodes(all, h.Expect, h.councilView().Voters), deniedBuckets(all)...),
	})
}
