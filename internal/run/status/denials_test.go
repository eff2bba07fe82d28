package status

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// countReplies counts a reply for each letter: an allowed read, a denied one, a missing object, an archived one, or a
// list. Each has a name of its own, except that each digit is a denied read of one name.
func countReplies(d *Denials, letters string) {
	replies := map[rune]object.Reply{
		'g': {Err: &object.OriginError{Status: 403, Code: "InvalidObjectState"}},
		'a': {}, 'd': {Err: &object.OriginError{Status: 403}}, 'm': {Err: &object.OriginError{Status: 404}},
		'l': {Query: new(object.Query)}, 'L': {Query: new(object.Query), Err: &object.OriginError{Status: 403}},
	}
	for i, letter := range letters {
		reply, ok := replies[letter]
		reply.Key.Name = "name-" + strconv.Itoa(i)
		if !ok {
			reply = object.Reply{Key: object.Key{Name: string(letter)}, Err: replies['d'].Err}
		}
		d.Count("b", &reply)
	}
}

func TestWhenS3DeniesNearlyAllReads(t *testing.T) {
	times := strings.Repeat
	for name, c := range map[string]struct {
		replies string
		want    bool
	}{
		"one name":           {times("0", 100), false},
		"nine names":         {times("012345678", 100), false},
		"ten names":          {times("0123456789", 100), true},
		"archived":           {times("g", 100), false},
		"too few":            {times("d", 9), false},
		"after many allowed": {times("a", 1000) + times("d", 10), true},
		"nearly all":         {times(times("d", 19)+"a", 5), true},
		"half":               {times("ad", 1000), false},
		"three in four":      {times("mddd", 1000), false},
		"lists are allowed":  {times("dl", 10), true},
		"lists are denied":   {times("L", 100), false},
	} {
		var d Denials
		countReplies(&d, c.replies)
		if got := d.DeniesReads("b"); got != c.want || d.DeniesReads("other") {
			t.Errorf("%s: got %t, want %t, and only for this bucket", name, got, c.want)
		}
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
		time.Sleep(5*time.Minute + 1)
		countReplies(&d, "d")
		if d.DeniesReads("b") {
			t.Error("got a warning for one denial after five minutes, want none")
		}
	})
}
