package causes

import (
	"fmt"
	"testing"

	"rookery/internal/object"
)

func TestARepeatedListIsAvoidableOnlyIfItFits(t *testing.T) {
	page := &object.Document{CompressedBytes: 37_000}
	for _, c := range []struct {
		pages, polls        int // polls of one further page come between two listings
		avoidable, shortage float64
	}{{10, 0, 10, 0}, {9, 100, 9, 0}, {30, 0, 0, 3}} {
		e := newExplainer()
		e.o.ListBytes = func() int64 { return 10 * page.CompressedBytes }
		list := func(n int) float64 {
			q := &object.Query{Operation: object.ListObjectsV2, List: object.List{After: fmt.Sprint(n)}}
			_, avoidable := e.Explain(&object.Reply{Query: q, Document: page})
			return avoidable
		}
		var got float64
		for range 2 {
			for n := range c.pages {
				got += list(n)
			}
			for range c.polls {
				list(-1)
			}
		}
		if got != c.avoidable || e.ListShortage() != c.shortage {
			t.Errorf("%g pages are avoidable, with a shortage of %g; want %+v", got, e.ListShortage(), c)
		}
	}
}
