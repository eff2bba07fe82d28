package council

import (
	"testing"

	"rookery/internal/purge"
	"rookery/internal/testkit"
)

// hookedDisk calls onWrite instead of each write.
type hookedDisk struct {
	Disk
	onWrite func()
}

func (d hookedDisk) Write(_, _ [][2][]byte) error {
	d.onWrite()
	return nil
}

// /health and the metrics count the queue, and must answer while the disk hangs.
func TestTheQueueIsCountedDuringItsWrites(t *testing.T) {
	k, orders := &queue{orders: map[string]purge.Order{}}, []purge.Order{{ID: "a"}, {ID: "b"}}
	var during []int
	k.disk = hookedDisk{onWrite: func() { during = append(during, k.count()) }}
	testkit.Must(t, k.add(orders))
	testkit.Must(t, k.remove(orders[:1], nil))
	if len(during) != 2 || during[0] != 0 || during[1] != 2 || k.count() != 1 {
		t.Errorf("got the counts %v during the writes and %d after them, want [0 2] and 1", during, k.count())
	}
}
