package admin_test

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// withSavings returns a node whose cluster has counted something in a prefix that looks like a
// formula. Each query is stored in received.
func withSavings(received *savings.Query) admin.Options {
	o := fixture()
	o.Savings = func(_ context.Context, q savings.Query) (admin.Ledgers, error) {
		*received = q
		s := savings.Sum{0: {
			{}: {savings.NodeSeconds: 7200},
			{Bucket: "public", Prefix: "=1+1/"}: {
				savings.HotRequests: 3000, savings.HotBytes: 3 << 30, savings.S3Gets: 1000, savings.S3Bytes: 1 << 30,
			},
			{Bucket: "public", Rest: true}: {savings.OriginRequests: 1000, savings.S3Gets: 3000},
		}}
		return admin.Ledgers{
			Sum: s, Nodes: []string{"rook-1", "rook-0"}, Missing: map[string]string{"rook-2": "the node has failed"},
			Prices: savings.Prices{Get: 0.4, Egress: 2, Node: 0.25}, Currency: "USD", Warnings: []string{"The zones are unknown."},
		}, nil
	}
	return o
}

func TestSavings(t *testing.T) {
	var q savings.Query
	srv := listen(t, withSavings(&q))
	_, body := request(t, http.MethodGet, srv.URL+"/admin/savings?by=prefix&from=2026-02-01&to=2026-02-28", "Bearer "+token)
	var got admin.Savings
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	day := func(month time.Month, day int) time.Time { return time.Date(2026, month, day, 0, 0, 0, 0, time.UTC) }
	if want := (savings.Query{From: day(2, 1), To: day(3, 1), By: savings.ByPrefix}); q != want {
		t.Errorf("query %v, want %v", q, want)
	}
	if len(got.Rows) != 2 || got.Rows[0].Prefix != "=1+1/" || !got.Rows[1].Rest ||
		len(got.Missing) != 1 || !slices.Equal(got.Nodes, []string{"rook-0", "rook-1"}) {
		t.Fatalf("answer %+v", got)
	}
	for i, want := range []admin.Cost{
		{S3Alone: 7.2, Paid: 0.4, Saved: 6.8, SavedAfterNodes: 6.8},
		{S3Alone: 0.4, Paid: 1.2, Saved: -0.8, SavedAfterNodes: -0.8},
		{S3Alone: 7.6, Paid: 1.6, Saved: 6, Nodes: 0.5, SavedAfterNodes: 5.5},
	} {
		if cost := append(got.Rows, got.Total)[i].Cost; cost != want {
			t.Errorf("row %d: %+v, want %+v", i, cost, want)
		}
	}
}

// S3 has confirmed 1,000 of 3,000 reads from Redis.
func TestSavingsOfRedis(t *testing.T) {
	o := fixture()
	o.Savings = func(_ context.Context, q savings.Query) (admin.Ledgers, error) {
		l := savings.New(savings.Options{Now: func() time.Time { return noon.Add(-time.Hour) }})
		for range 3000 {
			l.CountRead("public", "k", object.SourceRedis, 10)
		}
		l.CountRead("public", "k", object.SourcePeer, 7)
		l.Add("public", "k", savings.Counts{savings.S3Gets: 1000})
		sums, err := l.Sums(q)
		return admin.Ledgers{Sum: savings.Merge(sums), Prices: savings.Prices{Get: 1}}, err
	}
	_, body := request(t, http.MethodGet, listen(t, o).URL+"/admin/savings", "Bearer "+token)
	var got admin.Savings
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	if r := got.Total; r.Requests != (admin.BySource{Peer: 1, Redis: 3000}) || r.Bytes != (admin.BySource{Peer: 7, Redis: 30_000}) ||
		r.Cost.S3Alone != 3.001 || r.Cost.Paid != 1 {
		t.Errorf("total %+v", r)
	}
}

func TestSavingsAsCSV(t *testing.T) {
	var q savings.Query
	srv := listen(t, withSavings(&q))
	_, body := request(t, http.MethodGet, srv.URL+"/admin/savings?by=prefix&format=csv", "Bearer "+token)
	rows, err := csv.NewReader(strings.NewReader(body)).ReadAll()
	if err != nil || len(rows) != 5 {
		t.Fatalf("%d rows, %v:\n%s", len(rows), err, body)
	}
	saved := slices.Index(rows[0], "saved")
	for i, want := range [][3]string{1: {"public", "'=1+1/", "6.8"}, 2: {"public", "", "-0.8"}, 3: {"", "", "0"}, 4: {"", "", "6"}} {
		if i > 0 && ([3]string{rows[i][1], rows[i][2], rows[i][saved]}) != want {
			t.Errorf("row %d: %q", i, rows[i])
		}
	}
	if notes := rows[4][slices.Index(rows[0],
		"notes")]; notes != "The zones are unknown. The counts of rook-2 are missing: the node has failed" {
		t.Errorf("notes %q", notes)
	}
	if want := (savings.Query{From: noon.Add(-30 * 24 * time.Hour), To: noon, By: savings.ByPrefix}); q != want {
		t.Errorf("query %v, want %v", q, want)
	}
}

func TestTheRowsOfTheCSVAddUpToItsTotal(t *testing.T) {
	o, now := fixture(), noon.Add(-2*time.Hour)
	l := savings.New(savings.Options{Depth: 1, Now: func() time.Time { return now }})
	for i, key := range []string{"a/x", "b/x", "x"} {
		l.CountRead("public", key, object.Source(i+1), 1<<30)
		l.CountList("private", key, 1000)
		l.Add("public", key, savings.Counts{savings.S3Gets: 7, savings.S3Bytes: 1 << 20})
	}
	now = noon
	o.Savings = func(_ context.Context, q savings.Query) (admin.Ledgers, error) {
		sums, err := l.Sums(q)
		return admin.Ledgers{Sum: savings.Merge(sums), Prices: savings.Prices{Get: 0.4, List: 5, Egress: 2, Node: 0.25}}, err
	}
	srv := listen(t, o)
	for _, by := range []string{"bucket", "prefix", "client", "day", "hour"} {
		_, body := request(t, http.MethodGet, srv.URL+"/admin/savings?format=csv&by="+by, "Bearer "+token)
		rows, err := csv.NewReader(strings.NewReader(body)).ReadAll()
		if err != nil || rows[len(rows)-1][slices.Index(rows[0], "nodes")] != "0.5" {
			t.Fatalf("by %s: got %v and %s, want nodes that cost 0.5 in total", by, err, body)
		}
		for column, cell := range rows[len(rows)-1] {
			total, err := strconv.ParseFloat(cell, 64)
			sum := 0.0
			for _, row := range rows[1 : len(rows)-1] {
				n, _ := strconv.ParseFloat(row[column], 64) // texts count as 0
				sum += n
			}
			if err == nil && math.Abs(sum-total) > 1e-8 {
				t.Errorf("by %s: the rows of %s add up to %v, want %v", by, rows[0][column], sum, total)
			}
		}
	}
}

func TestALimitedTokenIsToldThatAdviceIsLeftOut(t *testing.T) {
	o := withSavings(new(savings.Query))
	settings := admin.NewSettings(token, []string{"public", "private"}, nil).WithTokens([]admin.NamedToken{
		{Name: "own", Token: "own", Actions: []string{"view"}, Buckets: []string{"public"}},
		{Name: "other", Token: "other", Actions: []string{"view"}, Buckets: []string{"private"}},
	})
	o.Settings = func() *admin.Settings { return settings }
	srv := listen(t, o)
	for bearer, want := range map[string]bool{token: false, "own": false, "other": true} {
		res, body := request(t, http.MethodGet, srv.URL+"/admin/savings/why", "Bearer "+bearer)
		if got := strings.Contains(body, "the others get no advice"); got != want || res.StatusCode != http.StatusOK {
			t.Errorf("%s: got %s, want the note: %t", bearer, body, want)
		}
	}
}

// Without from, hours are those of one day: older ones may not be stored any more.
func TestSavingsByHourWithoutFrom(t *testing.T) {
	var q savings.Query
	srv := listen(t, withSavings(&q))
	res, _ := request(t, http.MethodGet, srv.URL+"/admin/savings?by=hour", "Bearer "+token)
	if want := (savings.Query{From: noon.Add(-24 * time.Hour), To: noon, By: savings.ByHour}); q != want ||
		res.StatusCode != http.StatusOK {
		t.Errorf("%d, query %v, want %v", res.StatusCode, q, want)
	}
}

func TestSavingsOfDurationsBeforeNow(t *testing.T) {
	var q savings.Query
	srv := listen(t, withSavings(&q))
	request(t, http.MethodGet, srv.URL+"/admin/savings?from=7d&to=12h", "Bearer "+token)
	if want := (savings.Query{From: noon.AddDate(0, 0, -7), To: noon.Add(-12 * time.Hour), By: savings.ByBucket}); q != want {
		t.Errorf("query %v, want %v", q, want)
	}
}

func TestSavingsNameTheTimeFromWhichTheyCount(t *testing.T) {
	srv := listen(t, withSavings(new(savings.Query)))
	for from, want := range map[string]time.Time{"90m": noon.Add(-2 * time.Hour), "20d": noon.AddDate(0, 0, -20).Add(-12 * time.Hour)} {
		_, body := request(t, http.MethodGet, srv.URL+"/admin/savings?from="+from, "Bearer "+token)
		var got admin.Savings
		if err := json.Unmarshal([]byte(body), &got); err != nil || !got.From.Equal(want) {
			t.Errorf("from=%s: %v, want %v (%v)", from, got.From, want, err)
		}
	}
}

func TestInvalidSavingsQueries(t *testing.T) {
	var q savings.Query
	srv := listen(t, withSavings(&q))
	for query, want := range map[string]string{
		"by=object":                     "want bucket, prefix, client, day or hour",
		"from=yesterday":                "must be a date",
		"from=2026-02-02&to=2026-02-01": "is not before",
		"format=xml":                    "json or csv",
		"by=hour&from=2026-01-01":       "hours are kept for 14 days",
		"by=day&by=hour":                "more than once",
		"to=2026-02-01T10%3A00%3A00":    "must be a date",
	} {
		res, body := request(t, http.MethodGet, srv.URL+"/admin/savings?"+query, "Bearer "+token)
		if res.StatusCode != http.StatusBadRequest || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s", query, res.StatusCode, body)
		}
	}
}
