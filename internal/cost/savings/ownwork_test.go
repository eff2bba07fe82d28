package savings

import (
	"testing"

	"rookery/internal/object"
)

func TestListsOfChecksHaveThePriceOfLists(t *testing.T) {
	rates := Rates{Get: 1, List: 100}
	c := Counts{S3Heads: 2, S3Lists: 9, S3Errors: 1, S3FailedLists: 1}
	c.AddCaused(object.CauseFailed, Caused{Requests: 1})
	c.AddCaused(object.CauseList, Caused{Requests: 3})
	c.AddCaused(object.CauseRepeatedList, Caused{Requests: 1})
	c.AddCaused(object.CauseDocument, Caused{Requests: 1})
	c.AddCaused(object.CauseCheck, Caused{Requests: 5})
	if got := rates.Cost(object.CauseCheck, c.Caused(object.CauseCheck)); got != 302 {
		t.Errorf("the checks cost %g, want 302 for 3 lists and 2 HEADs", got)
	}
	if rest, cost := rates.Unexplained(&c); rest != (Caused{}) || cost != 0 {
		t.Errorf("got %+v for %g without a cause, want nothing", rest, cost)
	}
}

// Ann has caused 10 GETs, 10 HEADs and 10 lists. Bob's misses have shared her reads.
func TestTheNodesOwnRequestsMoveNoCostBetweenClients(t *testing.T) {
	for name, own := range map[string]struct {
		requests       Counts
		checks, warmed uint64
	}{
		"failed GETs":             {requests: Counts{S3Gets: 7, S3FailedReads: 7}},
		"failed HEADs":            {requests: Counts{S3Heads: 7, S3FailedReads: 7}},
		"checks by GET":           {requests: Counts{S3Gets: 7}, checks: 7},
		"checks by list":          {requests: Counts{S3Lists: 7}, checks: 7},
		"failed HEADs and checks": {requests: Counts{S3Gets: 3, S3Heads: 7, S3FailedReads: 7}, checks: 3},
		"prewarming":              {requests: Counts{S3Gets: 3, S3Heads: 4}, warmed: 7},
	} {
		want := Counts{S3Gets: 10, S3Heads: 10, S3Lists: 10}
		total := want
		total.Add(&own.requests)
		total.AddCaused(object.CauseList, Caused{Requests: 10})
		total.AddCaused(object.CauseCheck, Caused{Requests: own.checks})
		total.AddCaused(object.CausePrewarm, Caused{Requests: own.warmed})
		got := Apportion(Sum{0: {{Bucket: "b"}: total}}, Sum{0: {
			{Bucket: "b", Prefix: "ann"}: {S3Gets: 20, S3Lists: 12, chargedGets: 10, chargedHeads: 10},
			{Bucket: "b", Prefix: "bob"}: {S3Gets: 5},
		}}, seesAll)
		if ann := got[Payer{Kind: Named, Name: "ann"}]; *ann != want || len(got) != 2 {
			t.Errorf("%s: ann has %v of %d shares, want %v, and the rest for the nodes", name, ann[S3Gets:S3Bytes], len(got), want[S3Gets:S3Bytes])
		}
	}
}
