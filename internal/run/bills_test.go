package run

import (
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/cost/estimate"
	"rookery/internal/cost/savings"
	"rookery/internal/testkit"
)

// billsIn returns the cells of a page's rows that end in a saving.
func billsIn(t *testing.T, path string) (rows [][]string) {
	text, err := os.ReadFile(path)
	testkit.Must(t, err)
	for line := range strings.Lines(string(text)) {
		if strings.HasSuffix(line, "** |\n") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	return rows
}

// The worked bills follow from the nodes' own presets and formula, and the README repeats some of them.
func TestTheManualsBills(t *testing.T) {
	const seconds, nodes, balancerHour = estimate.HoursPerMonth * 3600, 3, 0.0225
	rows, losses, amounts := billsIn(t, "../../docs/guide/savings.md"), 0, map[string]bool{}
	for _, row := range rows {
		number := func(column int) float64 {
			n, err := strconv.ParseFloat(strings.NewReplacer(",", "", "*", "", " %", "", "−", "-").Replace(row[column]), 64)
			testkit.Must(t, err)
			return n
		}
		text := "node: {name: n}\ncache: {ttl: 1h}\nbuckets: [{name: b, s3: {bucket: b}, " +
			"auth: {enabled: false}}]\nprices: {" + strings.Trim(row[4], "`") + "}"
		cfg, _, err := config.Parse("", []byte(text), os.LookupEnv)
		testkit.Must(t, err)
		reads, size := uint64(number(1)*seconds), uint64(number(2))<<10
		misses, prices := reads*uint64(100-number(3))/100, pricesOf(&cfg.Prices)
		bill := prices.Bill(&savings.Counts{
			savings.DiskRequests: reads - misses, savings.DiskBytes: (reads - misses) * size,
			savings.OriginRequests: misses, savings.OriginBytes: misses * size,
			savings.S3Gets: misses, savings.S3Bytes: misses * size, savings.NodeSeconds: nodes * seconds,
		})
		if prices.Balancer > 0 {
			bill.Nodes += balancerHour * estimate.HoursPerMonth
		}
		for i, want := range []float64{bill.S3Alone, bill.Paid, bill.Nodes, bill.Saved()} {
			if math.Abs(number(5+i)-want) > 0.5 {
				t.Errorf("%s: %s, want %.0f", row[0], row[5+i], want)
			}
		}
		if amounts[strings.Join(row[5:], " ")] = true; bill.Saved() < 0 {
			losses++
		}
	}
	repeated := billsIn(t, "../../README.md")
	if len(rows) != 6 || losses < 2 || len(repeated) == 0 {
		t.Errorf("%d bills, of which %d do not pay; %d in the README", len(rows), losses, len(repeated))
	}
	for _, row := range repeated {
		if !amounts[strings.Join(row[1:], " ")] {
			t.Errorf("the README has another bill: %q", row)
		}
	}
}
