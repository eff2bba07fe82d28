package dialer

import (
	"strconv"
	"testing"
	"time"
)

func TestFailuresAreBounded(t *testing.T) {
	var f failures
	now := time.Unix(1e9, 0)
	for i := range 1000 {
		f.add(strconv.Itoa(i/2), now)
	}
	list := *f.list.Load()
	if len(list) != maxFailures || list[0].address != "499" || list[1].address != "498" {
		t.Errorf("got %v, want the %d newest addresses, each once", list, maxFailures)
	}
	f.add("late", now.Add(avoidFor))
	if list := *f.list.Load(); len(list) != 1 {
		t.Errorf("got %v, want only the failure that has not expired", list)
	}
}
