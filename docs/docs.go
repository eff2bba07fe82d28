// Package docs gives the program the pages that it takes texts from.
package docs

import _ "embed" // for the files below

var (
	//go:embed reference/metrics.md
	metricsPage string
	//go:embed process-metrics.txt
	processMetrics string
)

// Metrics has Markdown tables that say what each metric means: those of reference/metrics.md, and one for the metrics
// of Go and the process, which the manual leaves out. `rookery report` keeps only the metrics and label values that
// are in backquotes here.
var Metrics = metricsPage + processMetrics
