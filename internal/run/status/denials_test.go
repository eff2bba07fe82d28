package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// countReplies counts a reply for each letter: an allowed read, a denied one, a missing object, an archived one, or a
// list. All have the same name.
func countReplies(d *Denials, letters string) {
	replies := map[rune]object.Reply{
		'g': {Err: &object.OriginError{Status: 403, Code: "InvalidObjectState"}},
		'a': {}, 'd': {Err: &object.OriginError{Status: 403}}, 'm': {Err: &object.OriginError{Status: 404}},
		'l': {Query: new(object.Query)}, 'L': {Query: new(object.Query), Err: &object.OriginError{Status: 403}},
	}
	for _, letter := range letters {
		d.Count("b", new(replies[letter]))
	}
}

func TestWhenS3DeniesNearlyAllReads(t *testing.T) {
	times := strings.Repeat
	for name, c := range map[string]struct {
		replies string
		want    bool
	}{
		"archived":           {times("g", 100), false},
		"too few":            {"dd", false},
		"none allowed":       {"ddd", true},
		"few after allowed":  {"a" + times("d", 9), false},
		"after many allowed": {times("a", 1000) + times("d", 10), true},
		"nearly all":         {times(times("d", 19)+"a", 5), true},
		"half":               {times("ad", 1000), false},
		"three in four":      {times("mddd", 1000), false},
		"lists are allowed":  {times("dl", 10), true},
		"lists are denied":   {times("L", 100), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d Denials
			countReplies(&d, c.replies)
			if got := d.DeniesReads("b"); got != c.want || d.DeniesReads("other") {
				t.Errorf("%s: got %t, want %t, and only for this bucket", name, got, c.want)
			}
		})
	}
}

func TestDenialsOfAStrangerAreSoonForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Denials
		countReplies(&d, strings.Repeat("d", 10_000)+"aa")
		if d.DeniesReads("b") {
			t.Error("got a warning after two allowed reads, want none")
		}
		countReplies(&d, strings.Repeat("d", 10_000))
		time.Sleep(time.Minute)
		countReplies(&d, "d")
		if d.DeniesReads("b") {
			t.Error("got a warning for one denial after a minute, want none")
		}
	})
}

func TestRareDenialsWarnWithinAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Denials
		countReplies(&d, strings.Repeat("a", 1000))
		for range 4 {
			if d.DeniesReads("b") {
				t.Error("got a warning for few denials beside allowed reads, want none")
			}
			time.Sleep(15 * time.Second)
			countReplies(&d, "d")
		}
		if !d.DeniesReads("b") {
			t.Error("got no warning after a minute with only denied reads, want one")
		}
	})
}
