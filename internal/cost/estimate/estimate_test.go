package estimate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

var start = time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC)

// line returns a line of Rookery's log, some seconds after start.
func line(seconds float64, method, key string, status int, fields string) string {
	at := start.Add(time.Duration(seconds * float64(time.Second)))
	return fmt.Sprintf("time=%s msg=request method=%s bucket=b key=%s status=%d %s\n",
		at.Format(time.RFC3339Nano), method, key, status, fields)
}

func get(seconds float64, key string, size int64) string {
	return line(seconds, "GET", key, 200, fmt.Sprintf("bytes=%d size=%[1]d", size))
}

func part(seconds float64, from, length, size int64) string {
	return line(seconds, "GET", "a", 206, fmt.Sprintf(`bytes=%d size=%d range="bytes=%d-%d"`, length, size, from, from+length-1))
}

func head(seconds float64, size int64) string {
	return line(seconds, "HEAD", "a", 200, fmt.Sprintf("bytes=0 size=%d", size))
}

// estimate simulates one node on which a request costs 1, and a list 10.
func estimate(t testing.TB, change func(*Options), lines ...string) *Report {
	t.Helper()
	o := Options{
		Layouts: []Layout{{1, 1, SpreadCluster}}, Disks: []int64{10 << 30}, HotBytes: 16 * mib, Copies: 0.2, FinishAbandoned: 8 * mib,
		Buckets: map[string]*Bucket{
			object.Every: {Freshness: object.Freshness{Default: time.Hour, NotFound: 10 * time.Second, OnHead: object.ConfirmPartial}},
		},
		Prices: savings.Prices{Get: 1000, List: 10_000}, Currency: "USD", PrefixDepth: 1, Prefixes: 2, run: 1000,
	}
	if change != nil {
		change(&o)
	}
	r, err := Run(t.Context(), o, logs.Stream("log", strings.NewReader(strings.Join(lines, ""))))
	if err != nil || r.Input.Unreadable > 0 {
		t.Fatal(err, r)
	}
	return r
}

func TestRulesOfTheNodes(t *testing.T) {
	missing := func(seconds float64) string { return line(seconds, "GET", "a", 404, "bytes=200") }
	list := func(seconds float64) string { return line(seconds, "GET", `""`, 200, "bytes=50 source=origin") }
	unstated := func(b *Bucket) { b.Freshness.Basis = object.Unstated }
	write := line(1, "PUT", "a", 200, "bytes=0")
	noSize := func(n int) string {
		return line(float64(n), "GET", "a", 206, fmt.Sprintf(`bytes=%d range="bytes=%d-"`, mib, n*mib))
	}
	noRange := func(length int64) string {
		return line(0, "GET", "a", 206, fmt.Sprintf("bytes=%d size=%d", length, 24*mib))
	}
	for _, c := range []struct {
		name            string
		bucket          func(*Bucket)
		lines           []string
		hits            float64
		alone, paid     float64
		bytesFromOrigin uint64
	}{
		{"fresh", nil, []string{get(0, "a", 100), get(3599, "a", 100)}, 1, 2, 1, 100},
		{"stale", nil, []string{get(0, "a", 100), get(3600, "a", 100), get(3601, "a", 100)}, 2, 3, 2, 100},
		{"not in order", nil, []string{get(3600, "a", 100), get(0, "a", 100), get(5400, "a", 100)}, 2, 3, 2, 100},
		{
			"longer TTL", func(b *Bucket) { b.SetTTL(2 * time.Hour) },
			[]string{get(0, "a", 100), get(3600, "a", 100)},
			1, 2, 1, 100,
		},
		{
			"outcomes do not count", nil, []string{
				line(0, "GET", "a", 200, "bytes=9 source=hot outcome=HIT"), line(1, "GET", "a", 200, "bytes=9 source=origin outcome=MISS"),
			}, 1, 2, 1, 9,
		},
		{"empty object", nil, []string{get(0, "a", 0), get(1, "a", 0)}, 1, 2, 1, 0},
		{"written", nil, []string{get(0, "a", 100), write, get(2, "a", 100)}, 0, 2, 2, 200},
		{"another size", nil, []string{get(0, "a", 100), get(2, "a", 101)}, 0, 2, 2, 201},
		{"404s", nil, []string{missing(0), missing(9), missing(10)}, 0, 3, 2, 0},
		{"created", nil, []string{missing(0), write, get(2, "a", 100), get(3, "a", 100)}, 1, 3, 2, 100},
		{"304s", nil, []string{line(0, "GET", "a", 304, "bytes=0"), line(5, "GET", "a", 304, "bytes=0"), get(6, "a", 100)}, 1, 3, 2, 100},
		{
			"failed and refused", nil, []string{
				get(0, "a", 100), line(1, "GET", "a", 503, "bytes=9"), line(1, "GET", "a", 403, "bytes=9"),
			}, 0, 1, 1, 100,
		},
		{"HEAD of a whole object", nil, []string{get(0, "a", 2*mib), head(5, 2*mib)}, 1, 2, 1, 2 * mib},
		{"HEAD of a part", nil, []string{part(0, 0, 10, 2*mib), head(0.5, 2*mib), head(5, 2*mib)}, 2, 3, 2, 64 * kib},
		{"HEAD of a first chunk", nil, []string{part(0, 0, mib, 2*mib), head(5, 2*mib)}, 1, 2, 2, mib},
		{"ranges of a part", nil, []string{part(0, 0, 10, 2*mib), part(0.5, 0, 10, 2*mib), part(5, 0, 10, 2*mib)}, 2, 3, 2, 64 * kib},
		{"ranges of a whole object", nil, []string{get(0, "a", 2*mib), part(5, 0, 10, 2*mib)}, 1, 2, 1, 2 * mib},
		{"no TTL", unstated, []string{get(0, "a", 100), get(0.1, "a", 100), get(0.2, "a", 100)}, 2, 3, 3, 100},
		{"404s without a TTL", unstated, []string{missing(0), missing(1)}, 0, 2, 2, 0},
		{"404s with a short TTL", func(b *Bucket) { b.SetTTL(2 * time.Second) }, []string{missing(0), missing(1), missing(2)}, 0, 3, 2, 0},
		{
			"no read-ahead without a TTL", unstated, []string{
				part(0, 0, mib, 8*mib), part(1, mib, mib, 8*mib), part(2, 2*mib, mib, 8*mib),
			}, 0, 3, 3, 3 * mib,
		},
		{"lists", nil, []string{list(0), list(2)}, 0, 20, 20, 100},
		{"cached lists", func(b *Bucket) { b.Lists = time.Minute }, []string{list(0), list(0.5), write, list(2), list(70)}, 0, 40, 30, 150},
		{"too large", func(b *Bucket) { b.Freshness.MaxSize = 99 }, []string{get(0, "a", 100), get(1, "a", 100)}, 0, 2, 2, 200},
		{"rule", func(b *Bucket) {
			b.Rules = object.FreshnessRules{{Match: "a*", Freshness: object.Freshness{Unstored: true}}}
		}, []string{get(0, "a", 1), get(1, "a", 1), get(0, "b", 1), get(1, "b", 1)}, 1, 4, 3, 3},
		{"a GET for each extent", nil, []string{get(0, "a", 60*mib), get(0, "b", 130*mib)}, 0, 2, 4, 190 * mib},
		{
			"a range of a later extent", func(b *Bucket) { b.Freshness.OnHead = object.ConfirmNever },
			[]string{get(0, "a", 130*mib), part(1, 100*mib, 10, 130*mib)},
			1, 2, 3, 130 * mib,
		},
		{"abandoned", nil, []string{line(0, "GET", "a", 200, "bytes=10 size=50000000")}, 0, 1, 1, mib},
		{"blocks", nil, []string{part(0, 10, 10, 2*mib), part(0, 100, 10, 2*mib), part(0, mib-1, 2, 2*mib)}, 1, 3, 2, 3 * 64 * kib},
		{
			"third miss", nil, []string{
				part(0, 0, 1, mib), part(0, 128*kib, 1, mib), part(0, 256*kib, 1, mib), part(0, mib-1, 1, mib),
			}, 1, 4, 3, mib + 64*kib,
		},
		{
			"read-ahead", nil, []string{
				part(0, 0, mib, 4*mib), part(1, mib, mib, 4*mib), part(2, 2*mib, mib, 4*mib), part(3, 3*mib, mib, 4*mib),
			}, 1, 4, 4, 4 * mib,
		},
		{"parts without sizes", nil, []string{noSize(0), noSize(1), noSize(2), noSize(3)}, 0, 4, 4, 4 * mib},
		{"parts without ranges", nil, []string{noRange(8 * mib), noRange(8 * mib), noRange(8 * mib), noRange(8 * mib)}, 1, 4, 3, 24 * mib},
	} {
		f := estimate(t, func(o *Options) {
			if c.bucket != nil {
				c.bucket(o.Buckets[object.Every])
			}
		}, c.lines...).Scenarios[0].Total
		if math.Round(f.HitRatio*float64(f.Reads)) != c.hits || f.S3Alone != c.alone || f.Paid != c.paid || f.S3Bytes != c.bytesFromOrigin {
			t.Errorf("%s: %+v, want %g hits, %g alone, %g paid, %d bytes", c.name, f, c.hits, c.alone, c.paid, c.bytesFromOrigin)
		}
	}
}

func TestMonthsAndPrefixes(t *testing.T) {
	const day = 24 * 3600
	r := estimate(t, func(o *Options) { o.Prices.Node, o.DiskPrice, o.Layouts = 0.25, 0.073, []Layout{{2, 1, SpreadCluster}} },
		get(0, "x/a", 1), get(day-1, "y/z/a", 1), get(day, "y/z/a", 1), get(day+1, "y/b", 1),
		get(day, "a", 1), get(day+1, "a", 1), get(3*day-1, "z/a", 1))
	s := r.Scenarios[0]
	want := []Month{
		{
			"2026-11", 24, Figures{
				Reads: 2, Requests: 2, SentBytes: 2, S3Requests: 2, S3Bytes: 2, S3Alone: 2, Paid: 2, NodeCost: 12.048, Saved: -12.048,
			},
		},
		{
			"2026-12", 48, Figures{
				Reads: 5, HitRatio: 0.4, Requests: 5, SentBytes: 5, S3Requests: 3,
				S3Bytes: 3, S3Alone: 5, Paid: 3, NodeCost: 24.096, Saved: -22.096,
			},
		},
	}
	if !reflect.DeepEqual(s.Months, want) || s.PerMonth.NodeCost != 2*(0.25*730+0.73) || s.PerMonth.Reads != 71 {
		t.Errorf("%+v", s)
	}
	var got []string
	for _, p := range r.Prefixes {
		got = append(got, fmt.Sprintf("%s/%s %t %.0f", p.Bucket, p.Prefix, p.Rest, p.S3Alone*72/730))
	}
	if !reflect.DeepEqual(got, []string{"b/y/ false 3", "b/ false 2", "/ true 2"}) {
		t.Errorf("%q", got)
	}
}

func TestALatePrefixIsFoundAmongMany(t *testing.T) {
	var lines []string
	for i := range 3 * maxPrefixes {
		if lines = append(lines, get(0, fmt.Sprintf("%d/a", i), 1)); i > 2*maxPrefixes && i%64 == 1 {
			lines = append(lines, get(HoursPerMonth*3600-1, "late/a", 1))
		}
	}
	if p := estimate(t, nil, lines...).Prefixes[0]; p.Prefix != "late/" || p.Reads != maxPrefixes/64 {
		t.Errorf("%+v", p)
	}
}

func TestZones(t *testing.T) {
	var lines []string
	for i := range 2000 {
		lines = append(lines, get(0, fmt.Sprint("small/", i%10), 1000), get(0, fmt.Sprint("large/", i%10), mib))
	}
	r := estimate(t, func(o *Options) {
		o.Prices = savings.Prices{Get: 0.0004, Zone: 0.02}
		o.Layouts = []Layout{{3, 1, SpreadCluster}, {3, 3, SpreadCluster}, {3, 3, SpreadZone}, {3, 3, SpreadAuto}}
	}, lines...)
	// Two other nodes get a large object three times, and then a copy. They keep a small one unless it was a miss.
	for i, want := range []struct{ gets, leastBytes, mostBytes uint64 }{
		{20, 0, 0}, {20, 80*mib + 20_000, 80*mib + 30_000}, {60, 0, 0}, {40, 20_000, 30_000},
	} {
		if f := r.Scenarios[i].Total; f.S3Requests != want.gets || f.ZoneBytes < want.leastBytes || f.ZoneBytes > want.mostBytes {
			t.Errorf("%+v: %+v, want %+v", r.Scenarios[i].Layout, f, want)
		}
	}
}

// skewed returns reads of small and large objects, and of ranges, each at another time.
func skewed(objects, reads int) (lines []string) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range reads {
		at, n := float64(i)/4, int64(math.Pow(rng.Float64(), 3)*float64(objects))
		switch {
		case n%100 == 99:
			lines = append(lines, get(at, fmt.Sprint("large/", n), 20*mib))
		case n%10 == 9:
			lines = append(lines, part(at, n*mib/4, 100*kib, 1<<40))
		default:
			lines = append(lines, get(at, fmt.Sprint("small/", n), 1000<<(n%8)))
		}
	}
	return lines
}

func TestOrderOfLinesDoesNotMatter(t *testing.T) {
	lines := skewed(1000, 5000)
	want := estimate(t, func(o *Options) { o.run, o.Disks = 5000, []int64{100 * mib} }, lines...)
	rand.New(rand.NewPCG(3, 4)).Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	for _, run := range []int{7, 1000, 4999, 5000} {
		if got := estimate(t, func(o *Options) { o.run, o.Disks = run, []int64{100 * mib} }, lines...); !reflect.DeepEqual(got, want) {
			t.Errorf("runs of %d: %+v, want %+v", run, got.Scenarios[0].Total, want.Scenarios[0].Total)
		}
	}
}

func TestASampleIsEnough(t *testing.T) {
	for _, ttl := range []time.Duration{time.Hour, 0} {
		t.Run(ttl.String(), func(t *testing.T) { compareWithSample(t, ttl) })
	}
}

func compareWithSample(t *testing.T, ttl time.Duration) {
	lines, disks := skewed(50_000, 120_000), []int64{2 << 30, 32 << 30}
	withEntries := func(entries int) *Report {
		return estimate(t, func(o *Options) {
			o.Disks, o.entries = disks, entries
			o.Buckets[object.Every].SetTTL(ttl)
		}, lines...)
	}
	all, sampled := withEntries(0), withEntries(4*12_000)
	if all.Sample != 1 || sampled.Sample < 4 || all.Scenarios[0].Total.HitRatio > all.Scenarios[1].Total.HitRatio-0.02 {
		t.Fatalf("samples of 1 in %d and %d, %+v", all.Sample, sampled.Sample, all.Scenarios)
	}
	for i := range disks {
		got, want := sampled.Scenarios[i].Total, all.Scenarios[i].Total
		if got.S3Alone != want.S3Alone || math.Abs(got.HitRatio-want.HitRatio) > 0.02 || math.Abs(got.Paid/want.Paid-1) > 0.05 ||
			math.Abs(float64(got.S3Bytes)/float64(want.S3Bytes)-1) > 0.05 {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

func TestRecommendation(t *testing.T) {
	const end = HoursPerMonth*3600 - 1
	once, often := []string{get(0, "a", 1), get(end, "b", 1)}, []string{strings.Repeat(get(0, "a", 1), 101), get(end, "b", 1)}
	for _, c := range []struct {
		lines  []string
		prices savings.Prices
		pays   bool
		text   string
	}{
		{
			once,
			savings.Prices{Get: 1000},
			false,
			"would not pay. S3 alone costs 2.00 USD a month. With a cache, requests and transfers cost 2.00 USD",
		},
		{
			often, savings.Prices{Get: 1000, Node: 1}, false, "would not pay. " +
				"It saves 100.00 USD of the 102.00 USD a month that S3 alone costs, but its nodes and disks cost 730.00 USD",
		},
		{
			often,
			savings.Prices{Get: 10},
			false,
			"would not pay. It saves 1.00 USD of the 1.02 USD a month that S3 alone costs, which is less than a machine",
		},
		{often, savings.Prices{Get: 1000}, true, "would pay if a node costs less than 100.00 USD a month"},
		{often, savings.Prices{Get: 1000, Node: 0.1}, true, "would pay. After the price of its nodes, it saves 27.00 USD"},
	} {
		v := estimate(t, func(o *Options) {
			o.Prices, o.Layouts, o.MoreDisks = c.prices, []Layout{{3, 1, SpreadCluster}, {1, 1, SpreadCluster}}, 4
		}, c.lines...).Recommendation
		if v.Pays != c.pays || v.Scenario != 2 || !strings.Contains(v.Text, c.text) {
			t.Errorf("%+v, want %q", v, c.text)
		}
	}
}

func TestCaveatsNameWhatTheLogsLack(t *testing.T) {
	const event = `{"eventTime":"2026-12-01T12:00:00Z","eventSource":"s3.amazonaws.com","eventName":"GetObject",` +
		`"requestParameters":{"bucketName":"b","key":"a"},"additionalEventData":{"bytesTransferredOut":10}}`
	for text, lacking := range map[string]string{
		"may be far lower":         event,
		"have 2 formats":           event,
		"lack ranges: 1 reads":     line(0, "GET", "a", 206, "bytes=5 size=10"),
		"lack sizes: the lines of": line(0, "GET", "a", 206, `bytes=5 range="bytes=0-4"`),
		"without any request: 39":  get(40*24*3600, "b", 1),
		"only revalidate":          get(4000, "a", 10),
	} {
		for log, want := range map[string]bool{get(0, "a", 10): false, get(0, "a", 10) + lacking: true} {
			if caveats := estimate(t, nil, log).Caveats; strings.Contains(strings.Join(caveats, ""), text) != want {
				t.Errorf("%s: %q", log, caveats)
			}
		}
	}
}

// Lines may have any numbers, also those that contradict each other.
func FuzzNumbers(f *testing.F) {
	f.Add(uint64(1<<46), uint64(1<<46), uint64(1<<46), "bytes=0-")
	f.Add(uint64(5), uint64(3), uint64(1<<30), "bytes=9223372036854775806-")
	f.Add(uint64(0), uint64(0), uint64(1), "bytes=-9223372036854775807")
	f.Add(uint64(70_000), uint64(80_000), uint64(5), "bytes=1048570-")
	f.Fuzz(func(t *testing.T, sent, size, otherSize uint64, ranges string) {
		const most = 1<<46 + 1
		fields := fmt.Sprintf("bytes=%d range=%q", sent%most, ranges)
		sized := fmt.Sprintf("%s size=%d", fields, size%most)
		r := estimate(t, func(o *Options) { o.entries, o.Layouts = 1000, []Layout{{4, 3, SpreadAuto}} },
			line(0, "GET", "a", 206, sized), line(1, "GET", "a", 206, fields), head(2, int64(otherSize%most)),
			line(3, "GET", "a", 200, sized), line(4, "GET", "a", 206, fields))
		if f := r.Scenarios[0].Total; f.Reads != 5 || f.HitRatio < 0 || f.HitRatio > 1 || f.S3Bytes > 1<<50 {
			t.Errorf("%+v", f)
		}
	})
}

// The disk holds about 435 MiB. In each epoch after the first, about as much comes from it.
func TestALoopHitsWhatFits(t *testing.T) {
	const objects, epochs = 200, 8
	var lines []string
	for i := range objects * epochs {
		lines = append(lines, get(float64(i), fmt.Sprint("set/", i%objects), 4*mib))
	}
	r := estimate(t, func(o *Options) { o.Disks = []int64{512 * mib} }, lines...)
	if saved := (objects*epochs*4*mib - int64(r.Scenarios[0].Total.S3Bytes)) / (epochs - 1) / mib; saved < 380 || saved > 460 {
		t.Errorf("%d MiB of each epoch came from the disk", saved)
	}
}
