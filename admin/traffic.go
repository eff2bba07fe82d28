package admin

import (
	"net/http"
	"time"

	"rookery/internal/obs/history"
)

// RecentTraffic is the traffic of the last hour, added up for the nodes that answered.
type RecentTraffic struct {
	Series  history.Series
	Missing []NodeFault
}

// TrafficHistory is the answer of GET /admin/traffic.
type TrafficHistory struct {
	StepSeconds float64       `json:"step_seconds"`
	Steps       []TrafficStep `json:"steps"`   // the oldest first; a time in which no node ran has none
	Missing     []NodeFault   `json:"missing"` // whose answers are not counted
}

// TrafficStep counts the answers to clients in a short time. The sources are those of Traffic.
type TrafficStep struct {
	Time    time.Time `json:"time"`    // when the step begins
	Seconds float64   `json:"seconds"` // how long answers were counted
	Hot     uint64    `json:"hot"`
	Disk    uint64    `json:"disk"`
	Peer    uint64    `json:"peer"`
	Origin  uint64    `json:"origin"`
	Other   uint64    `json:"other"`
	Redis   uint64    `json:"redis,omitempty"`
	// Median and P99 are durations of answers, in seconds; null without answers.
	Median *float64 `json:"median_seconds"`
	P99    *float64 `json:"p99_seconds"`

	Details TrafficDetails `json:"details"`
}

// TrafficDetails tells responses apart that the sources count together.
type TrafficDetails struct {
	// Confirmed are those responses from the cache for which S3 was asked first: it has revalidated the object, or
	// allowed the client's own request.
	Confirmed ConfirmedHits `json:"confirmed"`
	Lists     uint64        `json:"lists"`  // that succeeded
	Writes    uint64        `json:"writes"` // requests that S3 has accepted; each part of an upload is one
	// Errors have a status from 400 on, but not that of a missing object or a failed condition.
	Errors uint64 `json:"errors"`
	// Unrouted are those of the Errors whose requests have reached no bucket. No source counts them.
	Unrouted uint64 `json:"unrouted"`
}

// ConfirmedHits has a part of each source's count.
type ConfirmedHits struct {
	Hot   uint64 `json:"hot"`
	Disk  uint64 `json:"disk"`
	Peer  uint64 `json:"peer"`
	Redis uint64 `json:"redis"`
}

// NewTrafficDetails returns the JSON form of the counts.
func NewTrafficDetails(d history.Details) TrafficDetails {
	return TrafficDetails{
		Confirmed: ConfirmedHits(d.Confirmed), Lists: d.Lists, Writes: d.Writes, Errors: d.Errors, Unrouted: d.Unrouted,
	}
}

func (h *handler) traffic(w http.ResponseWriter, r *http.Request) {
	if err := noQuery(r); err != nil {
		badRequest(w, err)
		return
	}
	var recent RecentTraffic
	if h.RecentTraffic != nil {
		recent = h.RecentTraffic(r.Context())
	}
	v := TrafficHistory{
		StepSeconds: history.StepLength.Seconds(), Steps: []TrafficStep{}, Missing: listed(recent.Missing),
	}
	for _, s := range recent.Series.Steps {
		quantile := func(part float64) *float64 {
			if seconds, ok := s.Quantile(recent.Series.Bounds, part); ok {
				return &seconds
			}
			return nil
		}
		v.Steps = append(v.Steps, TrafficStep{
			Time: time.Unix(s.Start, 0).UTC(), Seconds: s.Seconds, Hot: s.Hot,
			Disk: s.Disk, Peer: s.Peer, Redis: s.Redis, Origin: s.Origin, Other: s.Other,
			Median: quantile(0.5), P99: quantile(0.99), Details: NewTrafficDetails(s.Details),
		})
	}
	writeJSON(w, http.StatusOK, v)
}
