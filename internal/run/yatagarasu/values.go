package yatagarasu

import (
	"fmt"
	"os"

	"rookery/internal/obs/readout"
)

var isError = where("outcome", "client_error", "error")

// inBucket selects requests that match a bucket.
func inBucket(m readout.Series) bool { return m.Labels["bucket"] != "" }

// statuses returns the answers by status.
func (p *page) statuses() samples {
	all := samples{}
	for code := range p.counts.statuses {
		if n := p.counts.statuses[code].Load(); n > 0 {
			all[fmt.Sprintf(`status="%d"`, code)] = float64(n)
		}
	}
	return all
}

func (p *page) methods() samples {
	all := samples{}
	for i, name := range methods {
		if n := p.counts.methods[i].Load(); n > 0 {
			all[fmt.Sprintf("method=%q", name)] = float64(n)
		}
	}
	return all
}

// limited returns the answers with 429 by bucket.
func (p *page) limited() samples {
	all, counted := samples{}, p.counts.limitedBy()
	for _, b := range p.Buckets() {
		all[fmt.Sprintf("bucket=%q", b.Name)] = float64(counted[b.Name])
	}
	return all
}

// requests counts the answers of private buckets, or those of all others.
func (p *page) requests(private bool) (n float64) {
	isPrivate := map[string]bool{}
	for _, b := range p.Buckets() {
		isPrivate[b.Name] = b.Private
	}
	for _, m := range p.own["rookery_requests_total"] {
		if name := m.Labels["bucket"]; name != "" && isPrivate[name] == private {
			n += m.Value
		}
	}
	return n
}

// denied counts the requests that access rules refused.
func (p *page) denied() float64 { return sum("rookery_denied_total", nil)(p)[""] }

// backends returns 1 for each bucket with a healthy replica.
func (p *page) backends() samples {
	all := samples{}
	for _, b := range p.Buckets() {
		all[fmt.Sprintf("bucket=%q", b.Name)] = 0
		if b.Healthy {
			all[fmt.Sprintf("bucket=%q", b.Name)] = 1
		}
	}
	return all
}

// breakers returns the state of the circuit breaker of each bucket's best replica.
func (p *page) breakers() samples {
	best := samples{}
	for _, m := range p.own["rookery_origin_breaker_state"] {
		labels, _ := labelsOf(m, []label{bucket})
		if state, known := best[labels]; !known || m.Value < state {
			best[labels] = m.Value
		}
	}
	for labels, state := range best {
		best[labels] = [...]float64{0, 2, 1}[int(state)] // Rookery's 1 is half open, and 2 open
	}
	return best
}

// layerMisses returns the lookups that found nothing: in memory, then on the disk, and then in Redis.
func (p *page) layerMisses() samples {
	all := samples{}
	for labels, n := range sum("rookery_cache_misses_total", nil, bucket)(p) {
		all[labels+`,layer="disk"`] = n
		all[labels+`,layer="memory"`] = n
	}
	for labels, n := range sum("rookery_cache_hits_total", where("source", "disk"), bucket)(p) {
		all[labels+`,layer="memory"`] += n
	}
	for labels, n := range sum("rookery_cache_hits_total", where("source", "redis"), bucket)(p) {
		all[labels+`,layer="memory"`] += n
		all[labels+`,layer="disk"`] += n
	}
	inVain := where("outcome", "missing", "purged", "invalid", "failed")
	for labels, n := range sum("rookery_tier_reads_total", inVain, bucket)(p) {
		if n > 0 {
			all[labels+`,layer="redis"`] = n
		}
	}
	return all
}

// sizes returns the bytes that each tier uses.
func (p *page) sizes() samples {
	return samples{
		`layer="memory"`: sum("rookery_hot_used_bytes", nil)(p)[""],
		`layer="disk"`:   sum("rookery_disk_used_bytes", nil)(p)[""],
	}
}

// residentBytes returns the memory of the process, as process_resident_memory_bytes does; 0 without /proc.
func residentBytes(*page) float64 {
	var size, resident int // in pages
	statm, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(statm), &size, &resident)
	return float64(resident) * float64(os.Getpagesize())
}
