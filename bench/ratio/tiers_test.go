package ratio

import (
	"context"
	"encoding/csv"
	"slices"
	"strings"
	"testing"
)

// In a tier with room for all objects, each object misses once.
func TestTiersKeepAllObjects(t *testing.T) {
	l := &load{sizes: []int64{1000, 2000, 3000}, requests: []int{0, 1, 0, 0, 2, 1}}
	for name, run := range map[string]func(context.Context, *load, string, int64) (figures, error){"memory": runMemory, "disk": runDisk} {
		f, err := run(t.Context(), l, t.TempDir(), 16<<20)
		if err != nil {
			t.Fatal(err)
		}
		if f.hits != 3 || f.requests != 6 || f.hitBytes != 4000 || f.bytes != 10_000 || f.payload != 6000 {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestTraceRows(t *testing.T) {
	l := new(load)
	if err := l.readRows(csv.NewReader(strings.NewReader("op,size,lbn\n2a,512,7\n28,1024,9\n2a,4096,7\n"))); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(l.sizes, []int64{4096, 1024}) || !slices.Equal(l.requests, []int{0, 1, 0}) || l.distinct() != 5120 {
		t.Errorf("%+v", l)
	}
	for _, bad := range []string{"", "op,lbn\n", "size,lbn\n0,1\n", "size,lbn\nx,1\n"} {
		if err := new(load).readRows(csv.NewReader(strings.NewReader(bad))); err == nil {
			t.Errorf("%q was accepted as a trace", bad)
		}
	}
}

func TestZipfDependsOnTheSeed(t *testing.T) {
	one, again, other := makeZipf(1, true), makeZipf(1, true), makeZipf(2, true)
	if !slices.Equal(one.requests, again.requests) || !slices.Equal(one.sizes, again.sizes) {
		t.Error("the same seed gave two different loads")
	}
	if slices.Equal(one.requests, other.requests) {
		t.Error("two seeds gave the same load")
	}
}
