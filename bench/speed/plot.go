//go:build linux

package speed

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// The dimensions of the plot in SVG units.
const (
	plotLeft, plotWidth   = 170, 560 // of the bars
	plotRow, plotBar      = 59, 12
	plotTop, plotRightGap = 46, 140
)

const plotStyle = `<style>
text { font: 12px system-ui, sans-serif; fill: #24292f }
.title { font-size: 14px; font-weight: 600 }
.first { fill: #1a7f5a } .second { fill: #8c959f } .third { fill: #54aeff } .fourth { fill: #d4a72c }
.line { stroke: #24292f; stroke-dasharray: 3 3 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .first { fill: #3fb88a } .second { fill: #6e7681 } .third { fill: #388bfd } .fourth { fill: #bb8009 }
  .line { stroke: #e6edf3 }
}
</style>
`

// plot draws the rows with nginx as SVG. The bars are each server's requests per CPU second as a multiple of nginx's.
func plot(w io.Writer, results []*result) error {
	isLeftOut := func(c column) bool { return c.Name == gainBaseline.Number }
	results = slices.Clone(results)
	for i, r := range results {
		plain := *r
		plain.Columns = slices.DeleteFunc(slices.Clone(r.Columns), isLeftOut)
		results[i] = &plain
	}
	results = slices.DeleteFunc(results, func(r *result) bool {
		return r.Bar == 0 || len(r.Columns) < 2 || r.Columns[1].Name != "nginx"
	})
	most := 1.0
	for _, r := range results {
		for i := range r.Columns {
			most = max(most, r.ratio(i, 1))
		}
	}
	unit := plotWidth / most
	height := plotTop + plotRow*len(results) + 10
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" role="img">`+"\n",
		plotLeft+plotWidth+plotRightGap, height)
	b.WriteString("<title>Requests per CPU second, nginx = 1</title>\n" + plotStyle)
	b.WriteString(`<text class="title" x="8" y="20">Requests per CPU second, nginx = 1</text>` + "\n")
	for i, r := range results {
		top := plotTop + i*plotRow
		fmt.Fprintf(&b, `<text x="8" y="%d">%s</text>`+"\n", top+plotBar+4, r.Title)
		for k, c := range r.Columns[:min(4, len(r.Columns))] {
			share := r.ratio(k, 1)
			y := top + k*(plotBar+1)
			fmt.Fprintf(&b, `<rect class="%s" x="%d" y="%d" width="%.0f" height="%d"/>`+
				`<text x="%.0f" y="%d">%s %.2f</text>`+"\n",
				[]string{"first", "second", "third", "fourth"}[k], plotLeft, y, share*unit, plotBar,
				plotLeft+share*unit+4, y+plotBar-2, c.Name, share)
		}
	}
	fmt.Fprintf(&b, `<line class="line" x1="%.0f" x2="%.0f" y1="%d" y2="%d"/>`+"\n</svg>\n",
		plotLeft+unit, plotLeft+unit, plotTop-6, height-8)
	_, err := io.WriteString(w, b.String())
	return err
}
