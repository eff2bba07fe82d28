package limit

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"golang.org/x/time/rate"
)

var (
	start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ann   = netip.MustParseAddr("192.0.2.1")
	bob   = netip.MustParseAddr("192.0.2.2")
)

// TestTokenBucketMatchesXTimeRate compares the decisions with golang.org/x/time/rate, for
// random requests.
func TestTokenBucketMatchesXTimeRate(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		perSecond, burst := 1+r.IntN(500), 1+r.IntN(100)
		ours, theirs := New(Rates{Total: Rate{Requests: perSecond, Burst: burst}}, start), rate.NewLimiter(rate.Limit(perSecond), burst)
		now, differ := start, 0
		for range 2000 {
			now = now.Add(time.Duration(r.ExpFloat64() * float64(time.Second) / float64(perSecond)))
			if got, want := ours.Arrive(now, ann) == nil, theirs.AllowN(now, 1); got != want {
				differ++ // both round to nanoseconds, but differently
			}
		}
		if differ > 2 {
			t.Errorf("%d/s, bursts of %d: %d of 2000 decisions differ", perSecond, burst, differ)
		}
	}
}

// TestWindowsSlide checks that no period as long as the window has more requests than
// allowed, and that a client that waits for the given time is accepted.
func TestWindowsSlide(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 2))
		window := time.Duration(1+r.IntN(60)) * time.Second
		most := 3 * int(window/time.Second)
		l := New(Rates{Total: Rate{Requests: 3, Window: window}}, start)
		now := start
		var taken []time.Time
		for range 3000 {
			now = now.Add(time.Duration(r.ExpFloat64() * float64(time.Second) / 6))
			refusal := l.Arrive(now, ann)
			if refusal != nil {
				if n := r.IntN(50); n == 0 { // wait for the given time
					now = now.Add(refusal.After)
					if again := l.Arrive(now, ann); again != nil {
						t.Fatalf("seed %d: refused again after waiting %v, for another %v", seed, refusal.After, again.After)
					}
					taken = append(taken, now)
				}
				continue
			}
			taken = append(taken, now)
		}
		for i := range taken {
			if last := i + most; last < len(taken) && taken[last].Sub(taken[i]) < window {
				t.Fatalf("seed %d: %d requests in %v, want at most %d in %v", seed, most+1, taken[last].Sub(taken[i]), most, window)
			}
		}
		if len(taken) < most {
			t.Errorf("seed %d: only %d of %d were accepted", seed, len(taken), most)
		}
	}
}

// TestBytesAreOwed sends a body that is larger than a second's bytes. Later requests must
// wait for it, and unsent bytes are returned.
func TestBytesAreOwed(t *testing.T) {
	l := New(Rates{PerAddress: Rate{Bytes: 1000}}, start)
	now := start
	expect := func(name string, want time.Duration) {
		t.Helper()
		got := l.Arrive(now, ann)
		if want == 0 && got != nil || want > 0 && (got == nil || got.Kind != Bytes || got.After.Round(time.Microsecond) != want) {
			t.Errorf("%s: %+v, want %v", name, got, want)
		}
	}
	l.Charge(now, ann, Who{}, 999)
	expect("not yet a second's", 0)
	l.Charge(now, ann, Who{}, 9001)
	expect("ten seconds'", 9*time.Second)
	if l.Arrive(now, bob) != nil {
		t.Error("another address was charged")
	}
	now = now.Add(8 * time.Second)
	expect("nearly paid", time.Second)
	l.Charge(now, ann, Who{}, -500)
	expect("half of a second's came back", 500*time.Millisecond)
	now = now.Add(500*time.Millisecond + 1)
	expect("paid", 0)
	l.Charge(now, ann, Who{}, 1<<62)
	expect("a hundred years", longest-time.Second)
	l.Charge(now, ann, Who{}, -(1 << 62))
	expect("and back", 0)
}

func TestScopes(t *testing.T) {
	one := Rate{Requests: 1, Burst: 1}
	l := New(Rates{Total: Rate{Requests: 1, Burst: 3}, PerAddress: one, PerSubject: one}, start)
	arrive := func(a netip.Addr) string {
		if r := l.Arrive(start, a); r != nil {
			return r.Name()
		}
		return "taken"
	}
	who := Who{"jwt", "i", "ann"}
	for i, c := range []struct{ got, want string }{
		{arrive(ann), "taken"},
		{arrive(ann), "address_requests"}, // does not use up the total
		{arrive(ann), "address_requests"},
		{arrive(bob), "taken"},
		{arrive(netip.MustParseAddr("::ffff:192.0.2.2")), "address_requests"}, // bob's address as IPv4-mapped IPv6
		{arrive(netip.MustParseAddr("2001:db8::1")), "taken"},
		{arrive(netip.MustParseAddr("2001:db8::ffff:0:0:2%eth0")), "address_requests"}, // the same /64
		{arrive(netip.MustParseAddr("2001:db8:0:1::1")), "total_requests"},
	} {
		if c.got != c.want {
			t.Errorf("%d: %s, want %s", i, c.got, c.want)
		}
	}
	if l.Identified(start, who) != nil || l.Identified(start, Who{}) != nil || l.Identified(start, Who{}) != nil {
		t.Error("a first request, or one without a subject, was refused")
	}
	if r := l.Identified(start, who); r == nil || r.Name() != "subject_requests" {
		t.Errorf("%+v", r)
	}
	if l.Identified(start, Who{"jwt", "other", "ann"}) != nil {
		t.Error("the same subject of another issuer was charged")
	}
}

func TestNoLimits(t *testing.T) {
	var l *Limiter
	if New(Rates{}, start) != nil || l.Arrive(start, ann) != nil || l.Identified(start, Who{Subject: "s"}) != nil {
		t.Error("there is a limit")
	}
	l.Charge(start, ann, Who{}, 1)
}

// TestAFloodOfAddresses checks that a flood of addresses uses bounded memory and gives no
// client more than its rate: neither an address that was limited before, nor all new ones
// of a shard together.
func TestAFloodOfAddresses(t *testing.T) {
	l := New(Rates{PerAddress: Rate{Requests: 1, Burst: 5}}, start)
	for range 5 {
		l.Arrive(start, ann)
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	taken, flood := 0, 4*shards*perShard
	for i := range flood {
		if l.Arrive(start, netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})) == nil {
			taken++
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	for i := range l.addresses.shards {
		if n := len(l.addresses.shards[i].index); n > perShard {
			t.Errorf("shard %d tracks %d addresses, want at most %d", i, n, perShard)
		}
	}
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 20<<20 {
		t.Errorf("%d bytes for %d addresses", grown, flood)
	}
	if most := shards*perShard + shards*5; taken > most {
		t.Errorf("%d requests were accepted, want at most %d", taken, most)
	}
	if l.Arrive(start, ann) == nil {
		t.Error("the flood has removed the meter of a limited address")
	}
	later := start.Add(time.Minute) // all of them are idle
	for i := range 1000 {
		if l.Arrive(later, netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)})) != nil {
			t.Fatal("idle entries are not reused")
		}
	}
	runtime.KeepAlive(l)
}

func BenchmarkArrive(b *testing.B) {
	all := Rates{Total: Rate{Requests: 1 << 30, Bytes: 1 << 50}, PerAddress: Rate{Requests: 1 << 30, Bytes: 1 << 50}}
	windows := all
	windows.Total.Window, windows.PerAddress.Window = time.Second, time.Second
	for name, rates := range map[string]Rates{"off": {}, "tokens": all, "windows": windows} {
		for _, clients := range []int{1, 10_000} {
			b.Run(fmt.Sprintf("%s/%d", name, clients), func(b *testing.B) {
				l, now, i := New(rates, start), start, 0
				b.ReportAllocs()
				for b.Loop() {
					i++
					now = now.Add(1000)
					from := netip.AddrFrom4([4]byte{10, 0, byte(i % clients >> 8), byte(i % clients)})
					if l.Arrive(now, from) != nil {
						b.Fatal("refused")
					}
					l.Charge(now, from, Who{}, 4096)
				}
			})
		}
	}
}
