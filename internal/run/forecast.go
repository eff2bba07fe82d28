package run

import (
	"context"
	"encoding/json"
	"time"

	"rookery/admin"
	"rookery/internal/forecast"
	"rookery/internal/savings"
)

// forecastPath is the path at which nodes give each other their simulations.
const forecastPath = "/forecast"

// nodeForecast is what one node contributes.
type nodeForecast struct {
	Began     time.Time
	Counts    forecast.Counts
	DiskBytes int64
}

func (n *Node) ownForecast() nodeForecast {
	counts, began := n.forecast.Counts()
	return nodeForecast{began, counts, n.cfg.Cache.DiskBytes}
}

// forecasts adds up the simulations of all nodes, and the ledgers of the same time.
func (n *Node) forecasts(ctx context.Context) (admin.Forecasts, error) {
	sum := n.ownForecast()
	_, missing := n.mesh.GetFromOthers(ctx, forecastPath, nil, func(_ string, body []byte) error {
		var other nodeForecast
		if err := json.Unmarshal(body, &other); err != nil {
			return err
		}
		if other.Began.Before(sum.Began) {
			sum.Began = other.Began
		}
		sum.Counts.Add(&other.Counts)
		sum.DiskBytes += other.DiskBytes
		return nil
	})
	ledgers, err := n.savings(ctx, savings.Query{From: sum.Began, To: time.Now().Add(time.Second), By: savings.ByBucket})
	for node, reason := range missing {
		ledgers.Missing[node] = reason
	}
	if ledgers.Synthetic {
		ledgers.Warnings = append(ledgers.Warnings, "These figures are synthetic: they begin with reads that rookery demo --month made up.")
	}
	return admin.Forecasts{
		Ledgers: ledgers, From: sum.Began, Counts: sum.Counts, DiskBytes: sum.DiskBytes, Zones: n.members.Zones(), Spread: n.cfg.Cluster.Spread,
	}, err
}
