package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/lib/duration"
)

// Ledgers are the added ledgers of the nodes, and the prices that are in use.
type Ledgers struct {
	Sum       savings.Sum
	Nodes     []string          // whose ledgers are in the sum
	Missing   map[string]string // why the others are not
	Prices    savings.Prices
	Currency  string
	Synthetic bool     // the ledgers have counts that no client has caused
	Warnings  []string // reasons why the figures may be wrong, as sentences
}

// Savings is the answer of GET /admin/savings.
type Savings struct {
	From     time.Time   `json:"from"`
	To       time.Time   `json:"to"`
	By       string      `json:"by"`
	Currency string      `json:"currency"`
	Nodes    []string    `json:"nodes"`   // whose counts are in the answer
	Missing  []NodeFault `json:"missing"` // whose counts are not
	// Synthetic says that the figures are made up, as by rookery demo --month.
	Synthetic bool `json:"synthetic,omitempty"`
	// Warnings are reasons why the figures may be wrong, as sentences.
	Warnings []string `json:"warnings,omitempty"`
	// Prices are those of the node that answers. Assumptions repeats them as sentences, and says what counts as free.
	Prices      savings.Prices `json:"prices"`
	Assumptions []string       `json:"assumptions"`

	Total SavingsRow   `json:"total"`
	Rows  []SavingsRow `json:"rows"`
	CSV   string       `json:"csv,omitempty"` // the same figures, if the request has with_csv=true
}

// NodeFault says why a node gave no answer.
type NodeFault struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// SavingsRow has the counts and the cost of a bucket, a prefix, a client, a day or an hour.
type SavingsRow struct {
	Time   *time.Time `json:"time,omitempty"` // when the day or hour begins
	Bucket string     `json:"bucket,omitempty"`
	Prefix string     `json:"prefix,omitempty"`
	// Kind is only set by client: "client", which has Client and may have Issuer, "anonymous", "nodes", "others" or
	// "unknown".
	Kind   string `json:"kind,omitempty"`
	Client string `json:"client,omitempty"`
	Issuer string `json:"issuer,omitempty"`
	// Rest says that the row has everything that is too small for a row of its own.
	Rest bool `json:"rest,omitempty"`

	Requests BySource   `json:"requests"`
	Bytes    BySource   `json:"bytes"` // sent to clients
	S3       S3Requests `json:"s3"`
	// NotFound are the reads of objects that do not exist. They are in Requests.Other too.
	NotFound  uint64  `json:"not_found"`
	ZoneBytes uint64  `json:"zone_bytes"` // between nodes in different zones
	NodeHours float64 `json:"node_hours"`
	Cost      Cost    `json:"cost"`
	// Confirmed are the reads from the cache that S3 had to confirm. They are in Requests too, by their source.
	Confirmed uint64 `json:"confirmed"`
	// Causes divides the requests to S3, the dearest cause first. Only the total and the rows of buckets have it.
	// It is a pointer so that rows stay comparable.
	Causes *[]CauseRow `json:"causes,omitempty"`
}

// BySource divides clients' requests by where their answers came from.
type BySource struct {
	Hot    uint64 `json:"hot"`
	Disk   uint64 `json:"disk"`
	Peer   uint64 `json:"peer"`   // the cache of another node
	Origin uint64 `json:"origin"` // S3
	Lists  uint64 `json:"lists"`
	Other  uint64 `json:"other"` // errors, refusals, and answers from the configuration
	Redis  uint64 `json:"redis,omitempty"`
}

// Objects returns the sum for answers with an object or its headers.
func (s *BySource) Objects() uint64 { return s.Hot + s.Disk + s.Peer + s.Redis + s.Origin }

// S3Requests counts the nodes' requests to S3.
type S3Requests struct {
	Gets   uint64 `json:"gets"`
	Heads  uint64 `json:"heads"`
	Lists  uint64 `json:"lists"`
	Errors uint64 `json:"errors"` // they are in the other numbers too
	Bytes  uint64 `json:"bytes"`  // received
}

// Cost is in the currency of the answer.
type Cost struct {
	S3Alone float64 `json:"s3_alone"` // if every client had read from S3
	Paid    float64 `json:"paid"`     // with the cluster, without its nodes
	Saved   float64 `json:"saved"`    // the difference; negative if the cluster costs more than it saves
	Nodes   float64 `json:"nodes"`
	// SavedAfterNodes is Saved without the cost of the nodes.
	SavedAfterNodes float64 `json:"saved_after_nodes"`
}

// savingsDefault returns the time that is added up if the request has no from.
func savingsDefault(by savings.Group) time.Duration {
	if by == savings.ByHour {
		return 24 * time.Hour
	}
	return 30 * 24 * time.Hour
}

func (h *handler) savings(w http.ResponseWriter, r *http.Request) {
	now := h.Now()
	p := parseQuery(r.URL.RawQuery)
	q := p.savingsQuery(savings.Group(cmp.Or(p.one("by"), string(savings.ByBucket))), now)
	format, withCSV := p.one("format"), p.flag("with_csv")
	if format != "" && format != "json" && format != "csv" {
		p.fail(fmt.Errorf("format must be json or csv, not %q", format))
	}
	if p.err != nil {
		writeError(w, http.StatusBadRequest, codeBadRequest, p.err.Error())
		return
	}
	v, err := h.savingsBy(r.Context(), q, now)
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, codeUnavailable, "cannot read the ledger: "+err.Error())
		return
	}
	if format == "csv" || format == "" && strings.Contains(r.Header.Get("Accept"), "text/csv") {
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		_ = v.WriteCSV(w) // fails only if the client has disconnected
		return
	}
	if withCSV {
		var text strings.Builder
		_ = v.WriteCSV(&text) // a strings.Builder returns no errors
		v.CSV = text.String()
	}
	writeJSON(w, http.StatusOK, v)
}

func (h *handler) savingsBy(ctx context.Context, q savings.Query, now time.Time) (*Savings, error) {
	if q.By == savings.ByClient {
		return h.savingsByClient(ctx, q, now)
	}
	ledgers, err := h.Savings(ctx, q)
	q.From = q.Start(now)
	return savingsView(q, &ledgers), err
}

// savingsQuery reads from and to.
func (q *query) savingsQuery(by savings.Group, now time.Time) savings.Query {
	s := savings.Query{By: by, To: q.time("to", now, now, 24*time.Hour)}
	s.From = q.time("from", now, s.To.Add(-savingsDefault(by)), 0)
	if err := s.Check(now); err != nil {
		q.fail(err)
	}
	return s
}

// time reads a time in RFC 3339, a date in UTC, or a duration before now. A date stands for its beginning and dateEnd
// more.
func (q *query) time(name string, now, initial time.Time, dateEnd time.Duration) time.Time {
	text := q.one(name)
	if text == "" {
		return initial
	}
	if t, err := time.Parse(time.DateOnly, text); err == nil {
		return t.Add(dateEnd)
	}
	if ago, err := duration.Parse(text); err == nil && ago > 0 {
		return now.Add(-ago)
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		q.fail(fmt.Errorf("%s must be a date such as 2026-12-23, a time such as 2026-12-23T08:00:00Z, "+
			"or a duration before now such as 7d, not %q", name, text))
	}
	return t
}

// nodeFaults returns the nodes that gave no answer, in order.
func nodeFaults(missing map[string]string) []NodeFault {
	all := []NodeFault{}
	for _, node := range slices.Sorted(maps.Keys(missing)) {
		all = append(all, NodeFault{node, missing[node]})
	}
	return all
}

// inJSONRange returns the nearest time in UTC whose year has four digits, as RFC 3339 requires. The day
// 9999-12-31 ends in the year 10000.
func inJSONRange(t time.Time) time.Time {
	switch t = t.UTC(); {
	case t.Year() < 0:
		return time.Date(0, time.January, 1, 0, 0, 0, 0, time.UTC)
	case t.Year() > 9999:
		return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	}
	return t
}

// savingsView turns sums into rows. Days and hours are in their order, other rows begin with the
// largest.
func savingsView(q savings.Query, l *Ledgers) *Savings {
	v := &Savings{
		From: inJSONRange(q.From), To: inJSONRange(q.To), By: string(q.By),
		Currency: l.Currency, Nodes: slices.Sorted(slices.Values(l.Nodes)),
		Missing: nodeFaults(l.Missing), Synthetic: l.Synthetic, Warnings: l.Warnings, Rows: []SavingsRow{},
		Prices: l.Prices, Assumptions: l.Prices.Assumptions(),
	}
	var total savings.Counts
	l.Sum.Each(func(at time.Time, account savings.Account, counts savings.Counts) {
		total.Add(&counts)
		if at.IsZero() && account == (savings.Account{}) {
			return // the time that the nodes ran belongs to no bucket
		}
		row := savingsRow(&counts, &l.Prices)
		row.Bucket, row.Prefix, row.Rest = account.Bucket, account.Prefix, account.Rest
		if !at.IsZero() {
			row.Time = &at
		}
		if q.By == savings.ByBucket {
			row.Causes = optional(causeRows(&counts, &l.Prices))
		}
		v.Rows = append(v.Rows, row)
	})
	v.Total = savingsRow(&total, &l.Prices)
	v.Total.Causes = optional(causeRows(&total, &l.Prices))
	slices.SortFunc(v.Rows, func(a, b SavingsRow) int {
		if a.Time != nil && b.Time != nil {
			return a.Time.Compare(*b.Time)
		}
		return cmp.Or(cmp.Compare(b.Requests.Objects(), a.Requests.Objects()),
			cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Prefix, b.Prefix))
	})
	return v
}

func savingsRow(c *savings.Counts, p *savings.Prices) SavingsRow {
	bill := p.Bill(c)
	// The figures of other nodes include those of Redis. A flush may fall between the two counts of a read.
	redis := min(c[savings.RedisRequests], c[savings.PeerRequests])
	redisBytes := min(c[savings.RedisBytes], c[savings.PeerBytes])
	return SavingsRow{
		Requests: BySource{
			Hot: c[savings.HotRequests], Disk: c[savings.DiskRequests],
			Peer: c[savings.PeerRequests] - redis, Redis: redis, Origin: c[savings.OriginRequests],
			Lists: c[savings.ListRequests], Other: c[savings.OtherRequests],
		},
		Bytes: BySource{
			Hot: c[savings.HotBytes], Disk: c[savings.DiskBytes],
			Peer: c[savings.PeerBytes] - redisBytes, Redis: redisBytes, Origin: c[savings.OriginBytes],
			Lists: c[savings.ListBytes], Other: c[savings.OtherBytes],
		},
		S3: S3Requests{
			Gets: c[savings.S3Gets], Heads: c[savings.S3Heads], Lists: c[savings.S3Lists],
			Errors: c[savings.S3Errors], Bytes: c[savings.S3Bytes],
		},
		NotFound: c[savings.NotFoundRequests], ZoneBytes: c[savings.ZoneBytes], Confirmed: c[savings.ConfirmedRequests],
		NodeHours: rounded(float64(c[savings.NodeSeconds]) / 3600),
		Cost: Cost{
			S3Alone: rounded(bill.S3Alone), Paid: rounded(bill.Paid), Saved: rounded(bill.S3Alone - bill.Paid),
			Nodes: rounded(bill.Nodes), SavedAfterNodes: rounded(bill.Saved()),
		},
	}
}

// rounded removes the errors of floating-point sums. A GET costs 0.0000004 dollars.
func rounded(x float64) float64 { return math.Round(x*1e9) / 1e9 }
