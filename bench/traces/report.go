package traces

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/bench/harness"
)

// The bars of a cold replay, as multiples of the straight one.
const (
	timeBar      = 1.15
	bytesBar     = 1.1
	bytesPerRead = 128 << 10 // in addition to bytesBar
)

// The bar for the bytes of a trace that abandons responses, with cache.finish_abandoned: 0.
const (
	abandonedBytesBar     = 2
	abandonedBytesPerRead = 4 << 20 // in addition to abandonedBytesBar
)

// lakehouseBars are the percentages of requests that the profile lakehouse must save, by the first word of a
// trace's name.
var lakehouseBars = map[string]int{"duckdb": 90, "lance": 90, "delta": 75}

// result is the replays of one trace.
type result struct {
	name                 string
	reads, usedBytes     int64
	abandons             bool
	confirmations        int // GETs that a warm node must send: see Trace.abandonedWholeGets
	rangedObjects        int // see Trace.objectsReadInRanges
	straight, cold, warm pass
	lakehouse            pass // only if the trace has a bar for it
	unfinished           pass // cold, with cache.finish_abandoned: 0; only if the trace abandons responses
}

// lakehouseBar returns the trace's entry of lakehouseBars; 0 if it has none.
func (r *result) lakehouseBar() int {
	tool, _, _ := strings.Cut(r.name, "-")
	return lakehouseBars[tool]
}

func (r *result) allowedLakehouseRequests() int {
	return r.straight.Requests() * (100 - r.lakehouseBar()) / 100
}

func (r *result) lakehouseCell() string {
	if r.lakehouseBar() == 0 {
		return ""
	}
	saved := 100 - 100*float64(r.lakehouse.Requests())/float64(r.straight.Requests())
	return fmt.Sprintf("%d (%d); %.0f %%", r.lakehouse.Requests(), r.allowedLakehouseRequests(), saved)
}

func (r *result) allowedBytes() float64 {
	if r.abandons {
		return float64(abandonedBytesBar*r.straight.Bytes + r.reads*abandonedBytesPerRead)
	}
	return bytesBar*float64(r.straight.Bytes) + float64(r.reads*bytesPerRead)
}

// coldBytes returns the bytes to which allowedBytes applies.
func (r *result) coldBytes() float64 {
	if r.abandons {
		return float64(r.unfinished.Bytes)
	}
	return float64(r.cold.Bytes)
}

// warmHeadsBar returns the straight replay's HEADs, and one a second for each object that a range may revalidate.
func (r *result) warmHeadsBar() int {
	return r.straight.Heads + r.rangedObjects*(1+int(r.warm.took/time.Second))
}

func (r *result) warmHeadsCell() string {
	if r.abandons {
		return strconv.Itoa(r.warm.Heads)
	}
	return fmt.Sprintf("%d (%d)", r.warm.Heads, r.warmHeadsBar())
}

func (r *result) slower() float64 { return r.cold.took.Seconds() / r.straight.took.Seconds() }

// missed returns the names of the bars that are missed.
func (r *result) missed() (names []string) {
	for _, bar := range []struct {
		name string
		met  bool
	}{
		{"requests", r.cold.Requests() <= r.straight.Requests()},
		{"time", r.slower() <= timeBar},
		{"bytes", r.coldBytes() <= r.allowedBytes()},
		{"warm GETs", r.warm.Gets <= r.confirmations},
		{"warm HEADs", r.abandons || r.warm.Heads <= r.warmHeadsBar()},
		{"lakehouse", r.lakehouse.Requests() <= r.allowedLakehouseRequests()},
	} {
		if !bar.met {
			names = append(names, bar.name)
		}
	}
	return names
}

func table(w io.Writer) harness.Table {
	return harness.Table{Out: w, Widths: []int{17, 8, 7, 11, 13, 21, 6, 9, 10, 25}}
}

func printHead(w io.Writer) {
	fmt.Fprint(w, "Requests and bytes are those at S3. In brackets: the bar, which is the highest value allowed.\n\n")
	table(w).Head("trace", "straight", "cold", "cold time", "cold requests", "cold MB; straight",
		"warm", "warm GETs", "warm HEADs", "lakehouse requests; saved", "bars")
}

func (r *result) print(w io.Writer) {
	outcome := "met"
	if missed := r.missed(); len(missed) > 0 {
		outcome = "missed: " + strings.Join(missed, ", ")
	}
	seconds := func(p pass) string { return fmt.Sprintf("%.2f s", p.took.Seconds()) }
	table(w).Row(r.name, seconds(r.straight), seconds(r.cold),
		fmt.Sprintf("%.2f (%.2f)", r.slower(), timeBar),
		fmt.Sprintf("%d (%d)", r.cold.Requests(), r.straight.Requests()),
		fmt.Sprintf("%.1f (%.1f); %.1f",
			r.coldBytes()/1e6, r.allowedBytes()/1e6, float64(r.straight.Bytes)/1e6),
		seconds(r.warm), fmt.Sprintf("%d (%d)", r.warm.Gets, r.confirmations), r.warmHeadsCell(),
		r.lakehouseCell(), outcome)
}

// printAbandoned prints the bytes of the traces that abandon responses, if there are any.
func printAbandoned(w io.Writer, results []*result) {
	results = slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return !r.abandons })
	if len(results) == 0 {
		return
	}
	fmt.Fprint(w, "\nThese tools abandon responses. Their cold MB above are with cache.finish_abandoned: 0.\n\n")
	t := harness.Table{Out: w, Widths: []int{17, 5, 7, 11, 28}}
	t.Head("trace", "reads", "MB used", "MB straight", "MB cold, finish_abandoned: 0", "MB cold, default")
	mb := func(bytes int64) string { return fmt.Sprintf("%.1f", float64(bytes)/1e6) }
	for _, r := range results {
		t.Row(r.name, strconv.FormatInt(r.reads, 10), mb(r.usedBytes), mb(r.straight.Bytes),
			fmt.Sprintf("%s (%.1f)", mb(r.unfinished.Bytes), r.allowedBytes()/1e6), mb(r.cold.Bytes))
	}
}
