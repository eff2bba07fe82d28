package cuts

import (
	"log/slog"
	"math"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/peer/mesh"
)

func newTable(now *time.Time) *Table {
	alone := mesh.New(mesh.Options{Self: "a", Members: new(mesh.Members), Log: slog.New(slog.DiscardHandler)})
	return New(alone, func() time.Time { return *now })
}

var download = object.Download{
	Key: object.Key{Bucket: "b", Name: "k"}, UserAgent: "Wget/1.21", Forwarded: "192.0.2.1", From: 64 << 20, To: 96 << 20,
}

func TestOnlyTheCutDownloadIsResumed(t *testing.T) {
	now, other := time.Unix(1e9, 0), "192.0.2.2"
	table := newTable(&now)
	table.Remember(t.Context(), download)
	for name, c := range map[string]struct {
		change func(*object.Download)
		want   bool
	}{
		"at the cut":                          {func(*object.Download) {}, true},
		"at the cut from another address":     {func(d *object.Download) { d.Forwarded = other }, true},
		"shortly before it":                   {func(d *object.Download) { d.From -= lostBytes }, true},
		"shortly before from another address": {func(d *object.Download) { d.From, d.Forwarded = d.From-1, other }, false},
		"long before it":                      {func(d *object.Download) { d.From -= lostBytes + 1 }, false},
		"after it":                            {func(d *object.Download) { d.From++ }, false},
		"an open range":                       {func(d *object.Download) { d.To = math.MaxInt64 }, true},
		"less than the rest":                  {func(d *object.Download) { d.To-- }, false},
		"another program":                     {func(d *object.Download) { d.UserAgent = "curl/8" }, false},
		"another object":                      {func(d *object.Download) { d.Key.Name = "l" }, false},
		"another bucket":                      {func(d *object.Download) { d.Key.Bucket = "c" }, false},
	} {
		next := download
		c.change(&next)
		if got := table.IsResumed(next); got != c.want {
			t.Errorf("%s: resumed is %t, want %t", name, got, c.want)
		}
	}
}

func TestCutsExpire(t *testing.T) {
	now := time.Unix(1e9, 0)
	table := newTable(&now)
	table.Remember(t.Context(), download)
	if now = now.Add(keepFor); !table.IsResumed(download) {
		t.Errorf("the cut is forgotten after %s", keepFor)
	}
	if now = now.Add(time.Second); table.IsResumed(download) {
		t.Errorf("the cut is remembered for more than %s", keepFor)
	}
}

func TestTheOldestCutMakesRoom(t *testing.T) {
	now := time.Unix(1e9, 0)
	table := newTable(&now)
	table.Remember(t.Context(), download)
	later := download
	later.Key.Name = "later"
	for range maxCuts {
		table.add(cutOf(later))
	}
	if table.IsResumed(download) || !table.IsResumed(later) || len(table.cuts) != maxCuts {
		t.Errorf("the table has %d cuts, want only the newest %d", len(table.cuts), maxCuts)
	}
}

func TestWithoutAProxyOnlyTheVeryByteResumes(t *testing.T) {
	now, direct := time.Unix(1e9, 0), download
	table := newTable(&now)
	direct.Forwarded = ""
	table.Remember(t.Context(), direct)
	earlier := direct
	earlier.From--
	if at, before := table.IsResumed(direct), table.IsResumed(earlier); !at || before {
		t.Errorf("resumed is %t at the cut and %t before it, want true and false", at, before)
	}
}
