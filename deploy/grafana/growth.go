package main

import (
	"fmt"
	"regexp"
)

// growth matches rate or increase of one of Rookery's counters. Its groups are the function, the series and the window.
var growth = regexp.MustCompile(`\b(rate|increase)\((rookery_\w+\{[^}]*\})\[([^]]+)\]\)`)

// secondsOf has the length of each window that queries may use.
var secondsOf = map[string]string{"$__range": "$__range_s", "$__interval": "($__interval_ms / 1000)", "1h": "3600"}

// withFirstBursts makes each rate and increase in a query count the value with which a new series begins. Prometheus
// counts only what follows the first sample. A graph of a rate shows that value in the step of that sample.
func withFirstBursts(expr string) string {
	return growth.ReplaceAllStringFunc(expr, func(call string) string {
		parts := growth.FindStringSubmatch(call)
		function, series, window := parts[1], parts[2], parts[3]
		if window == "$__rate_interval" {
			window = "$__interval"
		}
		first := newSeries(series, window)
		if function == "rate" {
			first += " / " + secondsOf[window]
		}
		return "(" + first + " or " + call + ")"
	})
}

// newSeries returns the values of the series that began within a window, and were not reset.
//
// After a failed scrape, or in a new Prometheus, old series look new too. So the node must have been scraped at the
// beginning of the window, or have started at most two minutes before it, which is the time for its first scrape.
func newSeries(series, window string) string {
	return fmt.Sprintf(`(max_over_time(%[1]s[%[2]s]) unless %[1]s offset %[2]s unless resets(%[1]s[%[2]s]) > 0 `+
		`and on (job, instance) (%[3]s offset %[2]s or min_over_time(%[3]s[%[2]s]) > time() - %[4]s - 120))`,
		series, window, "process_start_time_seconds{node}", secondsOf[window])
}
