package tail

import (
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit"
)

func TestFilters(t *testing.T) {
	line := Line{Bucket: "b", Key: "img/a", Client: "ann", Status: 403, Duration: 20}
	statuses := func(text string) Filter {
		ranges, err := ParseStatuses(text)
		testkit.Must(t, err)
		return Filter{Statuses: ranges}
	}
	for want, filters := range map[bool][]Filter{
		true: {
			{},
			{Buckets: []string{"b"}},
			{Prefix: "img/", Client: "ann"},
			statuses(""), statuses("4XX"), statuses("5xx,403"),
			{SlowerThan: 19 * time.Millisecond},
		},
		false: {
			{Buckets: []string{}},
			{Buckets: []string{"c"}},
			{Prefix: "a"},
			{Client: "an"},
			statuses("404,5xx"),
			{Misses: true},
			{SlowerThan: 21 * time.Millisecond},
		},
	} {
		for _, f := range filters {
			if got := f.selects(&line); got != want {
				t.Errorf("%+v selects the line: %t, want %t", f, got, want)
			}
		}
	}
	for _, text := range []string{"4", "4x3", "600", "403 404", ",", "403404"} {
		if ranges, err := ParseStatuses(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, ranges)
		}
	}
}

func TestASlowViewerLosesLinesAndIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Watches
		quiet := Filter{Client: "ann"}
		s.Poll("all", Filter{})
		s.Poll("quiet", quiet)
		for range MaxLines + 4 {
			s.Add(new(Line))
		}
		s.Add(&Line{Client: "ann"})
		time.Sleep(Patience - time.Second)
		if b := s.Poll("all", Filter{}); len(b.Lines) != MaxLines || b.Lost != 5 || b.Began {
			t.Errorf("got %d lines and %d lost, began: %t; want %d and 5", len(b.Lines), b.Lost, b.Began, MaxLines)
		}
		if b := s.Poll("quiet", quiet); len(b.Lines) != 1 || b.Lost != 0 {
			t.Errorf("got %+v, want ann's line", b)
		}
		time.Sleep(Patience + time.Second)
		if s.IsWatched() || !s.Poll("all", Filter{}).Began {
			t.Error("watches without polls go on, want them ended")
		}
		for i := range MaxShared {
			if got, want := s.Poll(strconv.Itoa(i), Filter{}).IsFull, i == MaxShared-1; got != want {
				t.Errorf("viewer %d is refused: %t, want %t", i+2, got, want)
			}
		}
	})
}

func TestOneCallerLeavesRoomForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Watches
		for i := range MaxShared {
			s.Poll(fmt.Sprint("ci\x00", i), Filter{})
		}
		if got := s.Poll("admin\x000", Filter{}); !got.Began {
			t.Errorf("got %+v, want a new watch", got)
		}
	})
}

func TestConfiguredTokensAlwaysHaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Watches
		for i := range MaxShared {
			s.Poll(fmt.Sprint(i, "\x000"), Filter{})
		}
		for _, name := range []string{"shop", "ml", "lake", ""} {
			for i := range MaxPerCaller + 1 {
				if got, want := s.Poll(fmt.Sprint(OwnPlaces, name, "\x00", i), Filter{}).IsFull, i == MaxPerCaller; got != want {
					t.Errorf("viewer %d of %q is refused: %t, want %t", i+1, name, got, want)
				}
			}
		}
	})
}
