package status

import (
	"testing"
	"time"

	"rookery/cluster"
	"rookery/internal/cost/savings"
)

func TestWhichLedgersAreLost(t *testing.T) {
	began := time.Date(2027, 1, 4, 10, 30, 0, 0, time.UTC)
	ended, now, ledger := began.Add(24*time.Hour), began.Add(72*time.Hour), [16]byte{9}
	member := func(state cluster.State, disk byte) []cluster.Member {
		return []cluster.Member{{Name: "n", State: state, Disk: [16]byte{disk}, OwnsSince: began.Unix()}}
	}
	copyAt := func(at time.Time) []savings.DiskSum { return []savings.DiskSum{{Disk: ledger, Taken: at.Unix()}} }
	always, failed, draining := savings.Query{From: began.Add(-time.Hour), To: now}, member(cluster.Failed, 1), member(cluster.Draining, 1)
	for name, c := range map[string]struct {
		then   []cluster.Member
		query  savings.Query
		sums   []savings.DiskSum
		isLost bool
	}{
		"crashed":                {failed, always, nil, true},
		"replaced its disk":      {member(cluster.Ready, 2), always, nil, true},
		"before its first hour":  {failed, savings.Query{From: always.From, To: began.Add(-30 * time.Minute)}, nil, false},
		"in its first hour":      {failed, savings.Query{From: always.From, To: began.Add(-time.Minute)}, nil, true},
		"in its last hour":       {failed, savings.Query{From: ended.Add(time.Minute), To: now}, nil, true},
		"after its last hour":    {failed, savings.Query{From: ended.Add(30 * time.Minute), To: now}, nil, false},
		"handed over":            {draining, always, copyAt(ended.Add(-5 * time.Second)), false},
		"its holder is away":     {draining, always, nil, true},
		"has run after its copy": {failed, always, copyAt(ended.Add(-5 * time.Second)), true},
		"failed to hand over":    {draining, always, copyAt(ended.Add(-time.Hour)), true},
		"is starting again":      {member(cluster.Joining, 0), always, []savings.DiskSum{{Disk: ledger}}, false},
	} {
		var witness, newcomer Sightings
		witness.See(member(cluster.Ready, 1), began.Add(time.Hour))
		witness.setLedger("n", ledger)
		newcomer.merge(witness.list(began.Add(2 * time.Hour)))
		witness.See(c.then, ended)
		witness.See(nil, ended.Add(time.Second))
		newcomer.merge(witness.list(now)[:1])
		want := ""
		if c.isLost {
			want = "no node has its ledger up to 2027-01-05 10:30 UTC"
		}
		if got := newcomer.lostLedgers(c.query, c.sums, now)["n"]; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSightingsAreBounded(t *testing.T) {
	var s Sightings
	now := time.Unix(1e9, 0)
	for i := range maxSightings + 10 {
		s.merge([]sighting{{Disk: []byte{byte(i), byte(i >> 8)}, Last: now.Add(time.Duration(i))}})
	}
	if got := s.list(now); len(got) != maxSightings || got[0].Last.Sub(now) != 10 {
		t.Errorf("got %d sightings from %v on, want the newest %d", len(got), got[0].Last, maxSightings)
	}
	if got := s.list(now.Add(savings.Retention + time.Second)); len(got) != 0 {
		t.Errorf("got %d sightings that are older than all ledgers, want none", len(got))
	}
}
