package admin_test

import (
	"context"
	"testing"

	"rookery/admin"
	"rookery/internal/obs/history"
)

func TestTrafficHistory(t *testing.T) {
	o := fixture()
	o.RecentTraffic = func(context.Context) admin.RecentTraffic {
		return admin.RecentTraffic{
			Missing: []admin.NodeFault{{Node: "rook-1", Reason: "down"}},
			Series: history.Series{Bounds: []float64{1}, Steps: []history.Step{
				{
					Start: noon.Unix(), Seconds: 15,
					Answers: history.Answers{
						Hot: 1, Disk: 2, Peer: 3, Origin: 4, Other: 90, Durations: []uint64{100, 0},
						Details: history.Details{Confirmed: history.Hits{Disk: 1, Peer: 2}, Lists: 3, Writes: 4, Errors: 6, Unrouted: 5},
					},
				},
				{Start: noon.Unix() + 15, Seconds: 2},
			}},
		}
	}
	const want = `{"step_seconds":15,"steps":[` +
		`{"time":"2026-03-04T12:00:00Z","seconds":15,"hot":1,"disk":2,"peer":3,"origin":4,"other":90,` +
		`"median_seconds":0.5,"p99_seconds":0.99,` +
		`"details":{"confirmed":{"hot":0,"disk":1,"peer":2,"redis":0},"lists":3,"writes":4,"errors":6,"unrouted":5}},` +
		`{"time":"2026-03-04T12:00:15Z","seconds":2,"hot":0,"disk":0,"peer":0,"origin":0,"other":0,` +
		`"median_seconds":null,"p99_seconds":null,` +
		`"details":{"confirmed":{"hot":0,"disk":0,"peer":0,"redis":0},"lists":0,"writes":0,"errors":0,"unrouted":0}}],` +
		`"missing":[{"node":"rook-1","reason":"down"}]}`
	if _, body := request(t, "GET", listen(t, o).URL+"/admin/traffic", "Bearer "+token); compact(t, body) != want {
		t.Error(body)
	}
}
