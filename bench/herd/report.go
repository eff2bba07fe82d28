package herd

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"rookery/internal/testkit/nodes"
)

// results has the results of all runs.
type results struct {
	runs    []found
	nodes   []state
	sockets nodes.SocketMemory
}

// best returns the shortest time of the runs with or without slow readers; 0 if there were none. The
// shortest time is the one with the least interference by other programs.
func (r *results) best(slow bool) (took time.Duration) {
	for _, f := range r.runs {
		if f.slow > 0 == slow && (took == 0 || f.took < took) {
			took = f.took
		}
	}
	return took
}

// minSlowShare is the lowest share of its rate that a slow reader must receive. Without any data it could
// not slow the other clients.
const minSlowShare = 0.8

// report prints the tables and reports whether the bars were met.
func report(w io.Writer, o options, r *results) bool {
	fmt.Fprintf(w,
		"%d clients at once over %d nodes, each %d MiB at a random offset of a cold object of %d MiB (seed %d)\n\n",
		o.clients, o.nodes, o.pieceMiB, o.objectMiB, o.seed)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "slow readers\tall served in\tMiB/s\tfirst byte p50\tp99\twhole p50\tp99\t"+
		"failed\tHEADs\tGETs\tdistinct MiB\tfetches for each byte")
	for _, f := range r.runs {
		fmt.Fprintf(table, "%d\t%s\t%.0f\t%s\t%s\t%s\t%s\t%d\t%d\t%d\t%d\t%.3f\n",
			f.slow, round(f.took), float64(f.bytes)/mib/f.took.Seconds(),
			round(quantile(f.first, .5)), round(quantile(f.first, .99)),
			round(quantile(f.all, .5)), round(quantile(f.all, .99)), f.failed, f.origin.heads, f.origin.gets,
			f.origin.distinct/mib, f.origin.fetchesPerByte())
	}
	_ = table.Flush() // an error of standard output cannot be reported
	fmt.Fprintln(w)
	limit := (o.memoryMiB + o.beyondMiB) * mib
	fmt.Fprintln(table, "node\tmost memory\tbar\towners passed over\tsilences\tring changes\tlimits hit")
	for _, n := range r.nodes {
		fmt.Fprintf(table, "%s\t%d MiB\t%d MiB\t%.0f\t%.0f\t%.0f\t%.0f\n", n.name, n.peak/mib, limit/mib,
			n.figures[0], n.figures[1], n.figures[2], n.figures[3])
	}
	_ = table.Flush()
	fmt.Fprintf(w, "\nmemory of sockets: %s\n\n", r.sockets)
	faults := missedBars(o, r)
	for _, fault := range faults {
		fmt.Fprintln(w, "FAILED:", fault)
	}
	if len(faults) == 0 {
		fmt.Fprintln(w, "ok: every byte is right, hardly any was fetched twice, "+
			"slow readers slowed no client, and memory is within its limit")
	}
	return len(faults) == 0
}

// missedBars lists the bars that were missed.
func missedBars(o options, r *results) (faults []string) {
	miss := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	for n, f := range r.runs {
		if f.failed > 0 {
			miss("run %d: %d clients, one of them with: %v", n+1, f.failed, f.err)
		}
		if f.slowFailed != nil {
			miss("run %d: a slow reader: %v", n+1, f.slowFailed)
		}
		if f.origin.fetchesPerByte() > nodes.MaxFetchesPerByte {
			miss("run %d: %.3f fetches for each byte, want at most %.2f",
				n+1, f.origin.fetchesPerByte(), nodes.MaxFetchesPerByte)
		}
		if f.origin.heads+f.origin.unconditional != 1 { // the request that finds the object's version
			miss("run %d: %d HEADs and %d overlapping GETs without If-Match, want 1 in all",
				n+1, f.origin.heads, f.origin.unconditional)
		}
		if f.origin.wholeOrStrange > 0 {
			miss("run %d: %d GETs without a plain range", n+1, f.origin.wholeOrStrange)
		}
		if f.slow > 0 && f.slowShare < minSlowShare {
			miss("run %d: a slow reader had %.0f %% of its rate", n+1, 100*f.slowShare)
		}
	}
	without, with := r.best(false), r.best(true)
	if without > 0 && with.Seconds() > o.slowdown*without.Seconds() {
		miss("slow readers slowed the others: %s instead of %s", round(with), round(without))
	}
	for _, n := range r.nodes {
		if n.peak > (o.memoryMiB+o.beyondMiB)*mib {
			miss("%s used %d MiB", n.name, n.peak/mib)
		}
	}
	return faults
}

func round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
