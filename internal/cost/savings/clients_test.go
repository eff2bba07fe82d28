package savings

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func seesAll(string) bool { return true }

func TestCostsFollowTheMisses(t *testing.T) {
	total := Counts{HotRequests: 100, OriginRequests: 50, S3Gets: 110, S3Lists: 3, ListRequests: 1}
	total.AddCaused(object.CausePrewarm, Caused{Requests: 10})
	got := Apportion(Sum{0: {{Bucket: "b"}: total, {Bucket: "hidden"}: {HotRequests: 1}, {}: {NodeSeconds: 60}}}, Sum{0: {
		{Bucket: "b", Prefix: "ann\x00idp"}: {OriginRequests: 30, S3Gets: 30},
		{Bucket: "b", Prefix: "ann"}:        {HotRequests: 100},
		{Bucket: "b"}:                       {OriginRequests: 15, S3Gets: 15, ListRequests: 1, S3Lists: 1},
		{Bucket: "hidden", Prefix: "bob"}:   {HotRequests: 1},
	}}, func(bucket string) bool { return bucket == "b" })
	want := Shares{
		{Named, "ann", "idp"}: {OriginRequests: 30, S3Gets: 60},
		{Named, "ann", ""}:    {HotRequests: 100},
		{Kind: Anonymous}:     {OriginRequests: 15, S3Gets: 30, ListRequests: 1, S3Lists: 1},
		{Kind: Unknown}:       {OriginRequests: 5, S3Gets: 10},
		{Kind: Others}:        {HotRequests: 1},
		{Kind: Nodes}:         {S3Gets: 10, S3Lists: 2, NodeSeconds: 60},
	}
	for payer, counts := range want {
		if got[payer] == nil || *got[payer] != *counts || len(got) != len(want) {
			t.Errorf("%v, one of %d, has %v; want %v, one of %d", payer, len(got), got[payer], counts, len(want))
		}
	}
}

func TestSharesAddUpToTheTotal(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	someCounts := func() (c Counts) {
		for f := range c {
			c[f] = random.Uint64N(1 << random.IntN(55))
		}
		return c
	}
	for range 200 {
		total, clients := someCounts(), period{}
		for i := range random.IntN(9) {
			clients[Account{Bucket: "b", Prefix: strconv.Itoa(i)}] = someCounts()
		}
		var sum Counts
		for _, share := range Apportion(Sum{0: {{Bucket: "b"}: total}}, Sum{0: clients}, seesAll) {
			sum.Add(share)
		}
		if got, want := sum[:CauseSeconds], total[:CauseSeconds]; !slices.Equal(got, want) {
			t.Fatalf("the shares add up to %v, want %v", got, want)
		}
	}
}

func TestAMillionClientsHaveBoundedMemory(t *testing.T) {
	now := time.Unix(1e9, 0)
	l := New(Options{Depth: OfClients, Now: func() time.Time { return now }})
	for i := range 1_000_000 {
		if i%1000 == 0 {
			l.CountRead("b", "a/steady/client", object.SourceHot, 0)
		}
		l.CountRead("b", strconv.Itoa(i), object.SourceHot, 0)
		if i%100_000 == 99_999 {
			testkit.Must(t, l.Flush())
		}
		if got := max(len(l.live.cells), len(l.current)); got > maxLive+1 {
			t.Fatalf("%d accounts are in memory, want at most %d", got, maxLive+1)
		}
	}
	shares := Apportion(Sum{0: {{Bucket: "b"}: {HotRequests: 1_001_000}}}, Sum{0: l.current}, seesAll)
	steady := shares[Payer{Kind: Named, Name: "a/steady/client"}]
	if len(shares) > MaxClients+1 || steady == nil || steady[HotRequests] != 1000 || shares[Payer{Kind: Unknown}] != nil {
		t.Errorf("got %d shares, and %v for the steady client; want at most %d, and 1000 reads", len(shares), steady, MaxClients+1)
	}
}
