package inprocess

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"rookery/internal/cli/demo"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// greeted is closed when the demo has printed its greeting.
type greeted chan struct{}

func (g greeted) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "Ctrl-C") {
		close(g)
	}
	return len(p), nil
}

// startMonth runs rookery demo --month until the test ends, and returns the address of an admin listener.
func startMonth(t *testing.T) string {
	isBusy := func(port int) bool { return !ports.IsFree(port) }
	var port int
	for port == 0 || slices.ContainsFunc([]int{port + 1, port + 2, port + 920, port + 1000, port + 1001, port + 1002}, isBusy) {
		var err error
		port, err = ports.Take()
		testkit.Must(t, err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(greeted), make(chan struct{})
	go func() {
		defer close(ended)
		if err := demo.Run(ctx, demo.Options{Nodes: 3, Port: port, Month: true, Version: "demo", Out: ready, Log: io.Discard}); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { stop(); <-ended })
	select {
	case <-ready:
	case <-ended:
		t.FailNow()
	}
	return fmt.Sprint("127.0.0.1:", port+1001)
}

// number returns the number in a text such as $1,234.50 or 12.5%.
func number(t *testing.T, text string) float64 {
	t.Helper()
	n, err := strconv.ParseFloat(strings.NewReplacer("$", "", ",", "", "%", "").Replace(text), 64)
	testkit.Must(t, err)
	return n
}

// export presses a button that saves a CSV file, and returns the file's name and its rows by column.
func (b *browser) export(button string) (name string, rows []map[string]string) {
	b.t.Helper()
	return b.download(func() { b.press("#savings-form", button) })
}

// download runs an action that saves a CSV file, and returns the file's name and its rows by column.
func (b *browser) download(save func()) (name string, rows []map[string]string) {
	b.t.Helper()
	dir := b.t.TempDir()
	allow := cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}
	if _, err := chromedp.CallBrowser(b.ctx, cdpbrowser.SetDownloadBehavior, allow); err != nil {
		b.t.Fatal(err)
	}
	save()
	var records [][]string
	testkit.Until(b.t, "the file is saved", func() bool {
		if files, _ := filepath.Glob(filepath.Join(dir, "*.csv")); len(files) == 1 {
			text, _ := os.ReadFile(files[0])
			name = filepath.Base(files[0])
			records, _ = csv.NewReader(strings.NewReader(string(text))).ReadAll()
		}
		return len(records) > 0
	})
	for _, record := range records[1:] {
		row := map[string]string{}
		for i, column := range records[0] {
			row[column] = record[i]
		}
		rows = append(rows, row)
	}
	return name, rows
}

// TestPageOfASyntheticMonth goes through the demo as a presentation to a manager would.
func TestPageOfASyntheticMonth(t *testing.T) {
	b := newRequestedBrowser(t)
	host := startMonth(t)
	if os.Getenv("ROOKERY_SHOTS") != "" {
		<-time.After(2 * time.Minute) // so that the charts of the last hour have lines
	}
	b.login("http://"+host+"/", "demo")
	var saved, share float64
	b.step("the overview", func(t *testing.T) {
		b.await("#saving-amount", "$")
		b.await("#overview-synthetic:not([hidden])", "Synthetic")
		b.await("#day-synthetic:not([hidden])", "Synthetic")
		b.await("#saving-title", "Saved in "+time.Now().UTC().Month().String())
		saved, share = number(t, b.text("#saving-amount")), number(t, b.text("#saving-share"))
		for chart, lines := range map[string]int{"day-cost": 2, "day-reads": 2, "day-hits": 2, "requests": 4, "sources": 5, "latency": 2} {
			testkit.Until(t, "the legend of "+chart+" has values", func() bool {
				values := b.legend("#" + chart + "-chart")
				return len(values) == lines && !slices.Contains(values, "–")
			})
		}
		b.named("overview")
		b.fits("overview")
	})
	b.step("a legend follows the pointer, and returns to the latest values", func(t *testing.T) {
		at := evaluate[[]float64](b,
			"{ const box = document.querySelector('#day-reads-chart "+
				".u-over').getBoundingClientRect(); [box.x + box.width / 2, box.y + 20] }")
		b.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, at[0], at[1]))
		shownHour := func() time.Duration { // how long ago the hour in the legend began
			shown, err := time.Parse("15:04", b.text("#day-reads-chart .u-value"))
			testkit.Must(t, err)
			now := time.Now()
			return time.Duration((now.Hour()-shown.Hour()+24)*60+now.Minute()-shown.Minute()) * time.Minute % (24 * time.Hour)
		}
		testkit.Until(t, "the legend is half a day back", func() bool { return shownHour() > 10*time.Hour && shownHour() < 15*time.Hour })
		b.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, 1, 1))
		testkit.Until(t, "the legend is at the latest hour", func() bool { return shownHour() < 70*time.Minute })
	})
	b.step("savings are exported", func(t *testing.T) {
		b.press("#saving", "Details and export")
		b.awaitRows("#savings-rows", "shop", "private")
		b.await("#savings-assumptions", "The load balancer costs 0.006")
		b.await("#savings-synthetic:not([hidden])", "Synthetic")
		b.fits("savings")
		name, rows := b.export("Export by bucket (CSV)")
		total := rows[len(rows)-1]
		exported, alone := number(t, total["saved_after_nodes"]), number(t, total["s3_alone"])
		if !strings.Contains(total["notes"], "synthetic") {
			t.Errorf("the file has the notes %q", total["notes"])
		}
		if !strings.HasPrefix(name, "rookery-synthetic-savings-by-bucket-"+time.Now().UTC().Format("2006-01")+"-01-to-") ||
			len(rows) != 4 || // two buckets, the nodes and the total
			math.Abs(exported-saved) > 0.1 || math.Abs(100*exported/alone-share) > 0.1+100*0.1/alone {
			t.Errorf("the overview has $%v and %v%%, and %s has %v", saved, share, name, rows)
		}
		if _, days := b.export("Export by day (CSV)"); len(days) != time.Now().UTC().Day()+1 {
			t.Errorf("%d rows for the days of this month and their total", len(days))
		}
	})
	b.step("the other pages", func(t *testing.T) {
		b.groupByClient()
		b.fits("month-clients")
		b.open("requests")
		b.await("#requests-rows", "GET shop/")
		b.press("#requests", "Pause") // so that the screenshots stay small
		b.fits("month-requests")
		b.open("nodes")
		b.await("#council", "rook-2")
		for _, feature := range []string{"Images", "Video", "Workers", "open streams: 0"} {
			b.await("#features-rows", feature)
		}
		b.fits("nodes")
		b.open("objects")
		b.press("#folder-rows", "shop")
		b.press("#folder-rows", "Purge shop/downloads/")
		b.press("#confirm", "Purge")
		b.await("#objects-purge", "Complete")
		b.press("#folder-rows", "index.html")
		b.await("#found tbody", "owner")
		b.await("#found-reasons", "The next read")
		b.fits("object")
		b.open("purge")
		b.press("#purges-rows", "Progress")
		b.await("#progress-text", "Complete")
		b.fits("purge")
	})
	b.quiet(host, "Bearer")
}

// TestPageHeadline checks the words and figures of the saving, and the months that it covers.
func TestPageHeadline(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#saving", "No reads yet")
	if text := b.screen(); strings.Contains(text, "Synthetic") || strings.Contains(text, "NaN") {
		t.Errorf("a new node shows %s", text)
	}
	const headline = `import("/page/headline.js").then((m) => Object.values(m.headline(%s, ` +
		`"USD", new Date("2026-03-01T00:00:00Z"))).join("|"))`
	for script, want := range map[string]string{
		fmt.Sprintf(headline, "{s3_alone: 2000.002, paid: 100.004, nodes: 400.002, saved_after_nodes: 1499.996}"): "Saved in March " +
			"so far|$1,500.00|75.0%|less than S3 alone|" +
			"$2,000.00|$500.00|$100.00 for S3 and transfer, $400.00 for the nodes.",
		fmt.Sprintf(headline,
			"{s3_alone: 10, paid: 35, nodes: 0, saved_after_nodes: -25}"): "Extra cost in March so far|$25.00|250.0%|more than S3 alone|" +
			"$10.00|$35.00|The nodes count as free until prices.node_per_hour is set.",
		`import("/page/period.js").then((m) => ["month", "last-month", "7"]
			.flatMap((choice) => Object.values(m.period(choice, new Date("2026-01-31T23:00:00Z"))))
			.join(" ").replaceAll(":00:00.000Z", ""))`: "2026-01-01T00 2025-12-01T00 2026-01-01T00 2026-01-24T23",
	} {
		if got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise)); err != nil || got != want {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
}
