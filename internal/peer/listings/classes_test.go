package listings

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// A page whose classes change keeps its digest, so they must travel with the digest too.
func TestClassesArriveWithEntriesAndDigests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(testNode)
		c, _ := connect(t, n)
		for i, class := range []string{"STANDARD_IA", "", "odd: 1\n"} {
			entries := []object.ListEntry{{Name: "a"}, {Name: "b", Class: class}, {Name: "c", Class: class}}
			c.Announce(t.Context(), &object.Listing{Bucket: "b", Sent: time.Now(), Entries: entries})
			synctest.Wait()
			if got := n.applied[i]; got.LacksClasses || !slices.Equal(got.Entries, entries) {
				t.Errorf("got %+v, want %+v", got, entries)
			}
		}
		if want := []string{entriesPath, digestPath, digestPath}; !slices.Equal(n.paths, want) {
			t.Errorf("got the requests %q, want %q", n.paths, want)
		}
	})
}

func TestIncompleteClassesAreUnknown(t *testing.T) {
	for _, header := range []string{"", "1:", "3:", "-2:", "x:", "2:%"} {
		l := &object.Listing{Entries: make([]object.ListEntry, 2)}
		decodeClasses(http.Header{classesHeader: {header}}, l)
		if !l.LacksClasses {
			t.Errorf("%q gives classes for two entries, want none", header)
		}
	}
}
