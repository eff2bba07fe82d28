package status

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/cost/savings"
	"rookery/internal/peer/mesh"
)

// Savings is the view of the savings ledgers of all nodes.
type Savings struct {
	Name   string // SavingsLedger or ClientLedger
	Mesh   *mesh.Mesh
	Ledger *savings.Ledger
	// Sightings say which ledgers a sum should have.
	Sightings *Sightings
	// Prices returns the prices in use and their currency.
	Prices func() (savings.Prices, string)

	synthetic atomic.Bool
}

// Register serves the sums of this node's ledger to other nodes.
func (s *Savings) Register() { s.Mesh.Mux().HandleFunc("GET /"+s.Name, s.serveSums) }

// MarkSynthetic makes all later reports say that the ledger has counts that no client has caused.
func (s *Savings) MarkSynthetic() { s.synthetic.Store(true) }

// Sum adds up the ledgers of all nodes.
func (s *Savings) Sum(ctx context.Context, q savings.Query) (admin.Ledgers, error) {
	all := admin.Ledgers{Synthetic: s.synthetic.Load(), Warnings: zoneWarnings(s.Mesh.Members())}
	all.Prices, all.Currency = s.Prices()
	sums, err := s.Ledger.Sums(q)
	if err != nil {
		return all, err
	}
	query := url.Values{
		"from": {strconv.FormatInt(q.From.Unix(), 10)},
		"to":   {strconv.FormatInt(q.To.Unix(), 10)},
		"by":   {string(q.By)},
	}
	all.Nodes, all.Missing = s.Mesh.GetFromOthers(ctx, "/"+s.Name, query, func(_ string, body []byte) error {
		more, err := savings.DecodeSums(body)
		sums = append(sums, more...)
		return err
	})
	lost := s.Sightings.lostLedgers(q, sums, time.Now())
	maps.Copy(lost, all.Missing)
	all.Missing = lost
	all.Nodes, all.Sum = append(all.Nodes, s.Mesh.Self()), savings.Merge(sums)
	return all, nil
}

// serveSums gives another node the sum of this node's ledger.
func (s *Savings) serveSums(w http.ResponseWriter, r *http.Request) {
	from, errFrom := strconv.ParseInt(r.FormValue("from"), 10, 64)
	to, errTo := strconv.ParseInt(r.FormValue("to"), 10, 64)
	q := savings.Query{From: time.Unix(from, 0), To: time.Unix(to, 0), By: savings.Group(r.FormValue("by"))}
	if errFrom != nil || errTo != nil {
		http.Error(w, "want from and to in seconds since 1970", http.StatusBadRequest)
		return
	}
	sums, err := s.Ledger.Sums(q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write(savings.EncodeSums(sums)) // fails only if the other node has disconnected
}
