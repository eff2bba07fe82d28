package causes

import (
	"math"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestUnstorableReadIsAvoidableOnlyIfTheAdviceCachesIt(t *testing.T) {
	vary, noStore := object.Field{Name: "Vary", Value: "*"}, object.Field{Name: "Cache-Control", Value: "no-store"}
	for _, c := range []struct {
		header    []object.Field
		maxSize   int64
		cause     object.Cause
		avoidable float64
	}{
		{[]object.Field{noStore}, 0, object.CauseNoStore, 1},
		{[]object.Field{vary}, 0, object.CauseNoStore, 0},
		{[]object.Field{noStore, vary}, 0, object.CauseNoStore, 0},
		{nil, 1, object.CauseExcluded, 1},
		{[]object.Field{vary}, 1, object.CauseExcluded, 0},
		{[]object.Field{noStore}, 1, object.CauseExcluded, 0},
		{[]object.Field{{Name: "Cache-Control", Value: "no-cache"}}, 1, object.CauseExcluded, 0},
	} {
		e, rules := newExplainer(), &object.Freshness{Default: time.Hour, MaxSize: c.maxSize}
		r := &object.Reply{Motive: &object.Motive{Rules: rules}, Info: &object.Info{Size: 9, Header: c.header}}
		e.Explain(r)
		if cause, got := e.Explain(r); cause != c.cause || got != c.avoidable {
			t.Errorf("got the cause %d, of which %g is avoidable, want %+v", cause, got, c)
		}
	}
}

func TestAvoidableIfShared(t *testing.T) {
	for ago, want := range map[time.Duration]float64{0: 1, time.Minute: 0.8, 5 * time.Minute: 0, 6 * time.Minute: 0, 2 * time.Hour: 0} {
		if got := AvoidableIfShared(avoidable(ago, time.Hour)); math.Abs(got-want) > 1e-6 {
			t.Errorf("a repetition after %v: got %g, want %g", ago, got, want)
		}
	}
}
