package status

import (
	"errors"
	"testing"

	"rookery/internal/obs/history"
	"rookery/internal/peer/mesh"
)

func TestTrafficOfAllNodesIsAdded(t *testing.T) {
	other := history.Series{Steps: []history.Step{{Start: 15, Answers: history.Answers{Hot: 7, Other: 2}}}}
	details := history.Details{Confirmed: history.Hits{Hot: 2}, Lists: 1, Writes: 3, Errors: 5, Unrouted: 4}
	own := history.Series{Steps: []history.Step{{Start: 15, Answers: history.Answers{Hot: 3, Details: details}}}}
	sum := sumTraffic([]mesh.Reply[history.Series]{
		{Node: "own", Value: own}, {Node: "other", Value: other}, {Node: "silent", Err: errors.New("down")},
	})
	if s := sum.Series.Steps; len(s) != 1 || s[0].Hot != 10 || s[0].Other != 2 || s[0].Details != details {
		t.Errorf("got the steps %+v, want one with 10 hits, 2 others and %+v", s, details)
	}
	if len(sum.Missing) != 1 || sum.Missing[0].Node != "silent" {
		t.Errorf("got the missing nodes %+v, want only the silent one", sum.Missing)
	}
}
