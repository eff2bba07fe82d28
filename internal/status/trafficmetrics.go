package status

import (
	"bufio"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rookery/admin"
)

var label = regexp.MustCompile(`(\w+)="((?:[^"\\]|\\.)*)"`)

// trafficOf adds up the answers to clients in the node's own metrics. Requests without a bucket,
// such as probes, do not count.
func trafficOf(metrics *bufio.Scanner) admin.Traffic {
	const requests, durations = "rookery_requests_total", "rookery_request_duration_seconds"
	var t admin.Traffic
	within := map[float64]uint64{} // the answers within a number of seconds
	for metrics.Scan() {
		name, rest, _ := strings.Cut(metrics.Text(), "{")
		if name != requests && name != durations+"_bucket" {
			continue
		}
		end := strings.LastIndex(rest, "} ")
		if end < 0 {
			continue
		}
		labels := map[string]string{}
		for _, l := range label.FindAllStringSubmatch(rest[:end], -1) {
			labels[l[1]] = l[2]
		}
		count, err := strconv.ParseUint(rest[end+2:], 10, 64)
		switch {
		case err != nil || labels["bucket"] == "":
		case name == requests:
			*tierOf(&t, labels["source"], labels["outcome"]) += count
		default:
			if bound, err := strconv.ParseFloat(labels["le"], 64); err == nil {
				within[bound] += count
			}
		}
	}
	addDurations(&t, within)
	return t
}

// tierOf returns the counter for answers with these labels.
func tierOf(t *admin.Traffic, source, outcome string) *uint64 {
	switch {
	case outcome == "none":
		return &t.Other
	case outcome == "miss" || outcome == "bypass":
		return &t.Origin // the owner may have asked S3, and then the source is a peer
	case source == "hot":
		return &t.Hot
	case source == "disk":
		return &t.Disk
	case source == "peer":
		return &t.Peer
	}
	return &t.Origin
}

// addDurations turns the cumulative counts of a histogram into one count for each bound.
func addDurations(t *admin.Traffic, within map[float64]uint64) {
	bounds := make([]float64, 0, len(within))
	for bound := range within {
		bounds = append(bounds, bound)
	}
	slices.Sort(bounds)
	before := uint64(0)
	for _, bound := range bounds {
		if !math.IsInf(bound, 1) {
			t.Seconds = append(t.Seconds, bound)
		}
		t.Counts = append(t.Counts, within[bound]-before)
		before = within[bound]
	}
}
