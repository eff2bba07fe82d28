package fleet

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"rookery/bench/harness"
	"rookery/bench/rounds"
)

// printHead explains the table and prints its titles. other names the program that this build is compared with.
func printHead(out io.Writer, other string) harness.Table {
	fmt.Fprint(out, "A message is a TCP packet with PSH to a peer port. "+
		"The idle traffic is subtracted from PUTs and lists.\n"+
		"Each cell has the median of the rounds, with the lowest and the highest.\n\n")
	table := harness.Table{Out: out, Widths: []int{5, 39, 21, 21, 5, 10, 10}}
	table.Head("nodes", "measured", "rookery", other, "ratio", "bar", "")
	return table
}

// cells returns a row's line in the table.
func (m result) cells(r row) []string {
	limit := ""
	if m.hasBar(r) {
		limit = r.bar.String()
	}
	return []string{
		strconv.Itoa(m.size), r.what, r.summary(m.current), r.summary(m.release),
		fmt.Sprintf("%.2f", m.ratio(r.figure)), limit, m.outcome(r),
	}
}

// summary returns the median, with the lowest and the highest round.
func (r row) summary(f figures) string {
	all := f[r.figure]
	return fmt.Sprintf("%.*f (%.*f–%.*f)",
		r.decimals, rounds.Median(all), r.decimals, slices.Min(all), r.decimals, slices.Max(all))
}
