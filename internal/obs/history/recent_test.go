package history

import (
	"reflect"
	"testing"
	"time"
)

func TestRecentForgetsOldResponses(t *testing.T) {
	var recent Recent
	recent.Sample(at(0), nil)
	early := Buckets{
		"a":    {All: 30, Errors: map[int]uint64{403: 30}, NodeDenied: 9, ClientsDenied: 4},
		"idle": {All: 1, Errors: map[int]uint64{}},
	}
	for seconds := 15; seconds <= 300; seconds += 15 {
		recent.Sample(at(seconds), early)
	}
	if got := recent.Since(RecentSpan, early); !reflect.DeepEqual(got, early) {
		t.Errorf("after five minutes: got %v, want %v", got, early)
	}
	if got := recent.Since(time.Minute, early); len(got) != 0 {
		t.Errorf("in the last minute: got %v, want nothing", got)
	}
	recent.Sample(at(315), early)
	got := recent.Since(RecentSpan, Buckets{
		"a": {All: 35, Errors: map[int]uint64{403: 30, 500: 2}, NodeDenied: 9, ClientsDenied: 4}, "idle": {All: 1},
	})
	if want := (Buckets{"a": {All: 5, Errors: map[int]uint64{500: 2}}}); !reflect.DeepEqual(got, want) {
		t.Errorf("a step later: got %v, want %v", got, want)
	}
}
