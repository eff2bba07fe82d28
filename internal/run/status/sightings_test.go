package status

import (
	"strings"
	"testing"
	"time"

	"rookery/cluster"
	"rookery/internal/cost/savings"
	"rookery/internal/purge/council"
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

// Each node's view has a letter for each hour: the member is ready, draining, failed or absent, or its disk runs under
// another name.
func TestOnlyANodeThatHasFailedIsNamed(t *testing.T) {
	began := time.Now().Add(-24 * time.Hour)
	hour := func(i int) time.Time { return began.Add(time.Duration(i) * time.Hour) }
	watch := func(view string) []sighting {
		var s Sightings
		for i, letter := range view {
			state := map[rune]cluster.State{'r': cluster.Ready, 'o': cluster.Ready, 'd': cluster.Draining, 'f': cluster.Failed}[letter]
			since := hour(len(strings.TrimRight(view[:i], string(letter))))
			members := []cluster.Member{{Name: "n", State: state, Since: since, Disk: [16]byte{1}}}
			switch letter {
			case 'o':
				members[0].Name = "other"
			case '-':
				members = nil
			}
			s.See(members, hour(i))
		}
		return s.list(hour(len(view)))
	}
	for name, c := range map[string]struct {
		one, other string
		isNamed    bool
		last       int // the hour of the last sighting
	}{
		"crashed":                           {"rrf", "rf", true, 2},
		"drained":                           {"rd-", "rd-", false, 1},
		"a paused node misses the drain":    {"rd-", "rrrrf", false, 1},
		"a paused node sees the drain late": {"rd-", "rrrrd-", false, 1},
		"returned and crashed":              {"rd-", "---rf", true, 4},
		"a paused node misses the return":   {"rd-rf", "rrrrrf", true, 5},
		"drained twice":                     {"rd-", "rd-rd-", false, 4},
		"its disk has another name":         {"rd-", "rd-o", false, 4},
		"left before the first sighting":    {"-", "-", false, 0},
	} {
		for _, views := range [][]string{{c.one, c.other}, {c.other, c.one}} {
			n := Nodes{Sightings: new(Sightings), Council: &Council{
				Status: func() council.Status { return council.Status{Members: []string{"n"}} },
			}}
			for _, view := range views {
				n.Sightings.merge(watch(view))
			}
			if got := n.withUnlisted(nil); (len(got) > 0) != c.isNamed {
				t.Errorf("%s, %q: got the failed members %v, want one: %t", name, views, got, c.isNamed)
			}
			if got := n.Sightings.list(time.Now()); len(got) > 0 && !got[0].Last.Equal(hour(c.last)) {
				t.Errorf("%s, %q: got the last sighting after %v, want %d h", name, views, got[0].Last.Sub(began), c.last)
			}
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
