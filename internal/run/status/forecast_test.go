package status

import (
	"errors"
	"log/slog"
	"testing"

	"rookery/cluster"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/peer/mesh"
)

// failingDisk is an empty disk whose scans fail once err is set.
type failingDisk struct {
	savings.Disk
	err error
}

func (*failingDisk) DiskID() [16]byte                                   { return [16]byte{1} }
func (d *failingDisk) Scan(_, _ []byte, _ func(_, _ []byte) bool) error { return d.err }

func TestForecastsWithoutALedgerAndANode(t *testing.T) {
	log, disk := slog.New(slog.DiscardHandler), new(failingDisk)
	ledger := savings.New(savings.Options{Log: log})
	if err := ledger.Attach(disk); err != nil {
		t.Fatal(err)
	}
	disk.err = errors.New("input/output error")
	var members mesh.Members
	members.Set([]cluster.Member{{Name: "self", State: cluster.Ready}, {Name: "gone", State: cluster.Failed}})
	m := mesh.New(mesh.Options{Self: "self", Members: &members, Log: log})
	defer m.Close()
	f := Forecasts{
		Mesh: m, Forecast: forecast.New(1<<20, nil),
		Savings: &Savings{
			Mesh: m, Ledger: ledger, Sightings: new(Sightings),
			Prices: func() (savings.Prices, string) { return savings.Prices{}, "USD" },
		},
	}
	if _, err := f.Sum(t.Context()); !errors.Is(err, disk.err) {
		t.Errorf("%v, want the disk's error", err)
	}
}
