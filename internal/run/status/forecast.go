package status

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"time"

	"rookery/admin"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/peer/mesh"
	"rookery/store"
)

// forecastPath is the path at which nodes give each other their simulations.
const forecastPath = "/forecast"

// Forecasts is the view of the simulations of other disk sizes on all nodes.
type Forecasts struct {
	Mesh      *mesh.Mesh
	Forecast  *forecast.Forecast
	Savings   *Savings
	Store     *store.Store
	DiskBytes int64       // of all disks
	Spread    string      // cluster.spread
	HasMirror func() bool // whether a bucket mirrors Hugging Face
}

// Register serves this node's simulation to other nodes.
func (f *Forecasts) Register() {
	f.Mesh.HandleJSON(forecastPath, func(url.Values) any { return f.own() })
}

// nodeForecast is what one node contributes.
type nodeForecast struct {
	Began     time.Time
	Counts    forecast.Counts
	DiskBytes int64
	// Ledger has the node's counts for the time of its simulation; nil if they are unknown.
	Ledger *savings.Counts
}

func (f *Forecasts) own() nodeForecast {
	counts, began := f.Forecast.Counts()
	counted, _ := f.Savings.Ledger.SinceStart(began) // Savings.Sum reports a ledger that cannot be read
	return nodeForecast{began, counts, f.DiskBytes, counted}
}

// Sum adds up the simulations of all nodes, and the ledgers of the same time.
func (f *Forecasts) Sum(ctx context.Context) (admin.Forecasts, error) {
	sum := f.own()
	_, missing := f.Mesh.GetFromOthers(ctx, forecastPath, nil, func(_ string, body []byte) error {
		var other nodeForecast
		if err := json.Unmarshal(body, &other); err != nil {
			return err
		}
		if other.Began.Before(sum.Began) {
			sum.Began = other.Began
		}
		sum.Counts.Add(&other.Counts)
		sum.DiskBytes += other.DiskBytes
		if sum.Ledger == nil || other.Ledger == nil {
			sum.Ledger = nil
		} else {
			sum.Ledger.Add(other.Ledger)
		}
		return nil
	})
	ledgers, err := f.Savings.Sum(ctx, savings.Query{
		From: sum.Began, To: time.Now().Add(time.Second), By: savings.ByBucket,
	})
	if err != nil {
		return admin.Forecasts{}, err
	}
	if sum.Ledger != nil { // the whole ledgers also have the reads before a restart, which no node has simulated
		ledgers.Sum = savings.Sum{0: {{}: *sum.Ledger}}
	}
	maps.Copy(ledgers.Missing, missing)
	if ledgers.Synthetic {
		ledgers.Warnings = append(ledgers.Warnings,
			"These figures are synthetic: they begin with reads that rookery demo --month made up.")
	}
	if len(f.Store.Reserves()) > 0 {
		ledgers.Warnings = append(ledgers.Warnings,
			"The prediction leaves reserves out: it evicts their objects like all others.")
	}
	if f.HasMirror() {
		ledgers.Warnings = append(ledgers.Warnings,
			"For other disk sizes, the prediction counts the misses of a mirror of Hugging Face as GETs to S3.")
	}
	return admin.Forecasts{
		Ledgers: ledgers, From: sum.Began, Counts: sum.Counts, DiskBytes: sum.DiskBytes,
		Zones: f.Mesh.Members().Zones(), Spread: f.Spread,
	}, nil
}
