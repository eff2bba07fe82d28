package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// unstoredFor is how long a node keeps a chunk in memory that it could not store, for example after a purge.
	unstoredFor = 10 * time.Minute
	// fetchMemory is the gauge that includes such chunks.
	fetchMemory = "rookery_flight_bytes"
)

// budgets are the other gauges of memory and slots that are 0 on an idle node.
var budgets = []string{
	"rookery_flights", "rookery_document_bytes", "rookery_waiting_reads", "rookery_buffer_bytes",
	"rookery_request_memory_bytes", "rookery_requests_in_flight",
	"rookery_origin_places_used", "rookery_origin_body_places_used", "rookery_origin_waiting",
}

// checkBudgets checks that all budgets return to zero. It closes the council, whose heartbeats make waiting costly.
func (w *world) checkBudgets() {
	for _, p := range w.processes() {
		_ = p.closeCouncil() // the end of the process reports the error
	}
	time.Sleep(settled)
	if used := w.used(budgets...); used != nil {
		for _, q := range w.s3.Requests() {
			if !q.Done {
				used = append(used, fmt.Sprintf("S3 is still answering %v, after %d bytes", q, q.Sent))
			}
		}
		w.fail(nil, "%v after the last request, got %v, want 0", settled, used)
	}
	if w.used(fetchMemory) == nil {
		return
	}
	w.log.count("idle: chunks that could not be stored were still in memory")
	time.Sleep(unstoredFor)
	if used := w.used(fetchMemory); used != nil {
		w.fail(nil, "%v after the last request, got %v, want 0", settled+unstoredFor, used)
	}
}

// used returns the lines of all nodes' gauges that are not 0, and the names of missing gauges.
func (w *world) used(gauges ...string) (used []string) {
	for _, p := range w.processes() {
		var page strings.Builder
		p.metrics.WritePrometheus(&page)
		missing := slices.Clone(gauges)
		for line := range strings.Lines(page.String()) {
			name := line[:strings.IndexAny(line, " {")]
			missing = slices.DeleteFunc(missing, func(gauge string) bool { return gauge == name })
			if slices.Contains(gauges, name) && !strings.HasSuffix(line, " 0\n") {
				used = append(used, p.Name+": "+strings.TrimSpace(line))
			}
		}
		for _, name := range missing {
			used = append(used, p.Name+": no gauge "+name)
		}
	}
	return used
}
