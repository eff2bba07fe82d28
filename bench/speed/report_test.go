//go:build linux

package speed

import (
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"rookery/bench/rounds"
)

func sample() []*result {
	server := func(name string, rates ...float64) column {
		return column{Name: name, Rates: rates, Median: rounds.Median(rates), Low: slices.Min(rates), High: slices.Max(rates)}
	}
	return []*result{
		{Row: "4k", Title: "4 KiB, memory", Bar: 1.6, Columns: []column{
			server("rookery", 39000, 20000, 40000), server("nginx", 19500, 10000, 25000), server("varnish", 26000, 12500, 25000),
		}},
		{
			Row: "cold", Title: "2 KiB, cold", Bar: 0.6,
			Columns: []column{server("rookery", 5000), server("nginx", 10000), server("varnish", 8000)},
		},
		{
			Row: "open", Title: "4 KiB, open loop",
			Columns: []column{server("rookery", 5000), server("nginx", 10000), server("varnish", 8000)},
		},
	}
}

func TestTable(t *testing.T) {
	var b strings.Builder
	for _, r := range sample() {
		printResult(&b, r)
	}
	lines := strings.Split(b.String(), "\n")
	for i, want := range []string{
		"4 KiB, memory|39000 (20000–40000)|19500 (10000–25000)|25000 (12500–26000)|2.00|1.60|met|1.60",
		"2 KiB, cold|5000 (5000–5000)|10000 (10000–10000)|8000 (8000–8000)|0.50|0.60|missed|0.62",
		"4 KiB, open loop|5000 (5000–5000)|10000 (10000–10000)|8000 (8000–8000)|0.50|||0.62",
	} {
		var cells []string
		for cell := range strings.SplitSeq(strings.Trim(lines[i], "|"), "|") {
			cells = append(cells, strings.TrimSpace(cell))
		}
		if got := strings.Join(cells, "|"); got != want {
			t.Errorf("line %d:\n%s, want\n%s", i, got, want)
		}
	}
}

func TestPlotIsXMLWithTheRatios(t *testing.T) {
	var b strings.Builder
	if err := plot(&b, sample()); err != nil {
		t.Fatal(err)
	}
	for decoder := xml.NewDecoder(strings.NewReader(b.String())); ; {
		_, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"4 KiB, memory", "rookery 2.00", "nginx 1.00", "varnish 1.25", "rookery 0.50"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q", want)
		}
	}
	if strings.Contains(b.String(), "open loop") {
		t.Error("a row without a bar is drawn")
	}
}

func TestFaultsFailARow(t *testing.T) {
	withMisses := sample()[0]
	withMisses.Fault = "invalid: nginx had misses"
	withReleaseBar := func(bar float64) *result {
		r := sample()[0]
		r.ReleaseBar = bar
		return r
	}
	for name, c := range map[string]struct {
		r   *result
		met bool
	}{
		"hits":                  {sample()[0], true},
		"misses":                {withMisses, false},
		"below the release bar": {withReleaseBar(1.7), false},
		"at the release bar":    {withReleaseBar(1.6), true},
		"a cost at bar":         {&result{Cost: &cost{Figure: 1.15, Bar: 1.15}}, true},
		"a cost above":          {&result{Cost: &cost{Figure: 1.16, Bar: 1.15}}, false},
		"a second request":      {&result{Cost: &cost{Figure: 1, Bar: 1.15, Fault: "not 1 request"}}, false},
	} {
		if c.r.met() != c.met {
			t.Errorf("%s: met is %t", name, !c.met)
		}
	}
}
