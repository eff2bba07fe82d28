package admin

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"rookery/internal/cost/advice"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// Why is the answer of GET /admin/savings/why.
type Why struct {
	From     time.Time   `json:"from"`
	To       time.Time   `json:"to"`
	Currency string      `json:"currency"`
	Nodes    []string    `json:"nodes"`   // whose counts are in the answer
	Missing  []NodeFault `json:"missing"` // whose counts are not
	// Synthetic and Warnings are as in Savings.
	Synthetic bool     `json:"synthetic,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`

	Total   []CauseRow     `json:"total"`
	Buckets []BucketCauses `json:"buckets"` // the dearest first
	// Transfers are the bytes that have cost money after S3, the dearest first.
	Transfers []TransferRow `json:"transfers"`
	// Paid is Cost.Paid of the same time, which the causes and the transfers add up to.
	Paid   float64        `json:"paid"`
	Advice []advice.Piece `json:"advice"` // the largest saving first
	// TooFew has a sentence for each cause that would get advice if it had more requests.
	TooFew []string `json:"too_few"`
}

// BucketCauses are the causes of one bucket's requests to S3.
type BucketCauses struct {
	Bucket string     `json:"bucket"` // "" for the buckets that are too small for the ledger
	Causes []CauseRow `json:"causes"`
}

// UnknownCause is the cause of the requests that releases up to 0.4.0 have counted.
const UnknownCause = "unknown"

// CauseRow has the requests to S3 with one cause.
type CauseRow struct {
	Cause    string `json:"cause"`
	Title    string `json:"title"`
	Requests uint64 `json:"requests"`
	Bytes    uint64 `json:"bytes"`
	// Cost is that of the requests and of their bytes from S3. Writes have none, as in Cost.Paid.
	Cost float64 `json:"cost"`
}

// causeRows returns the causes that have requests or bytes, the dearest first.
func causeRows(c *savings.Counts, p *savings.Prices) []CauseRow {
	rates, rows := p.Rates(), []CauseRow{}
	add := func(info savings.CauseInfo, caused savings.Caused, cost float64) {
		if caused.Requests > 0 || caused.Bytes > 0 {
			rows = append(rows, CauseRow{
				Cause: info.Name, Title: info.Title, Cost: rounded(cost),
				Requests: caused.Requests, Bytes: caused.Bytes,
			})
		}
	}
	for cause := range object.CauseCount {
		caused := c.Caused(cause)
		if cause == object.CausePrefetch {
			var wasted savings.Caused
			caused, wasted = c.Guesses()
			add(savings.WastedGuesses, wasted, rates.Cost(cause, wasted))
		}
		add(savings.Causes[cause], caused, rates.Cost(cause, caused))
	}
	rest, cost := rates.Unexplained(c)
	add(savings.CauseInfo{Name: UnknownCause, Title: "unknown, because an older release has counted it"}, rest, cost)
	slices.SortStableFunc(rows, func(a, b CauseRow) int {
		return cmp.Or(cmp.Compare(b.Cost, a.Cost), cmp.Compare(b.Requests, a.Requests))
	})
	return rows
}

func (h *handler) why(w http.ResponseWriter, r *http.Request) {
	now, p := h.Now(), parseQuery(r.URL.RawQuery)
	q := p.savingsQuery(savings.ByPrefix, now)
	if p.err != nil {
		writeError(w, http.StatusBadRequest, codeBadRequest, p.err.Error())
		return
	}
	ledgers, err := h.Savings(r.Context(), q)
	var forecasts Forecasts
	if err == nil && h.Forecasts != nil {
		forecasts, err = h.Forecasts(r.Context())
	}
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, codeUnavailable, "cannot read the ledger: "+err.Error())
		return
	}
	q.From = q.Start(now)
	v, hours := whyView(q, &ledgers)
	hasForeign := false
	v.Advice, v.TooFew = advice.Give(&advice.Input{
		Sum: ledgers.Sum, Prices: ledgers.Prices, Currency: ledgers.Currency, Hours: hours,
		Forecast: forecasts.Counts,
		Settings: func(bucket string) (advice.Settings, bool) {
			if isForeign(r.Context(), bucket) { // advice may quote the patterns of its rules
				hasForeign = true
				return advice.Settings{}, false
			}
			return h.AdviceSettings(bucket)
		},
	})
	if hasForeign {
		v.TooFew = append(v.TooFew, "Your token does not cover all buckets, and the others get no advice.")
	}
	writeJSON(w, http.StatusOK, v)
}

// whyView adds up the causes by bucket. It also returns for how long the cluster has counted them.
func whyView(q savings.Query, l *Ledgers) (v *Why, hours float64) {
	v = &Why{
		From: inJSONRange(q.From), To: inJSONRange(q.To), Currency: l.Currency,
		Nodes: slices.Sorted(slices.Values(l.Nodes)), Missing: nodeFaults(l.Missing),
		Synthetic: l.Synthetic, Warnings: l.Warnings, Buckets: []BucketCauses{},
	}
	var total savings.Counts
	byBucket := map[string]*savings.Counts{}
	l.Sum.Each(func(_ time.Time, account savings.Account, counts savings.Counts) {
		if byBucket[account.Bucket] == nil {
			byBucket[account.Bucket] = new(savings.Counts)
		}
		byBucket[account.Bucket].Add(&counts)
		total.Add(&counts)
	})
	for bucket, counts := range byBucket {
		if rows := causeRows(counts, &l.Prices); len(rows) > 0 {
			v.Buckets = append(v.Buckets, BucketCauses{bucket, rows})
		}
	}
	slices.SortFunc(v.Buckets, func(a, b BucketCauses) int {
		return cmp.Or(cmp.Compare(costOf(b.Causes), costOf(a.Causes)), cmp.Compare(a.Bucket, b.Bucket))
	})
	v.Total, v.Transfers = causeRows(&total, &l.Prices), transferRows(byBucket, &l.Prices)
	v.Paid = rounded(l.Prices.Bill(&total).Paid)
	return v, float64(total[savings.CauseSeconds]) / 3600 / float64(max(len(l.Nodes), 1))
}

func costOf(rows []CauseRow) (sum float64) {
	for i := range rows {
		sum += rows[i].Cost
	}
	return sum
}

// Notes returns what a reader of the figures must know, as Savings.Notes does.
func (v *Why) Notes() []string {
	return (&Savings{Warnings: v.Warnings, Synthetic: v.Synthetic, Missing: v.Missing}).Notes()
}

// optional returns nil if there are no rows.
func optional(rows []CauseRow) *[]CauseRow {
	if len(rows) == 0 {
		return nil
	}
	return &rows
}
