package writes

import (
	"context"
	"slices"
	"testing"
)

// countingDisk records how many entries each write deletes.
type countingDisk struct {
	Disk
	deleted []int
}

func (d *countingDisk) Write(drop, set [][2][]byte) error {
	d.deleted = append(d.deleted, len(drop))
	return d.Disk.Write(drop, set)
}

func TestFinishedEntriesAreDeletedWithTheNextWrite(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		durable, err := w.store.Durable(t.Context(), "writes")
		if err != nil {
			t.Fatal(err)
		}
		disk := &countingDisk{Disk: durable}
		writer := w.startWith(func(context.Context) (Disk, error) { return disk, nil })
		w.pass(0)
		for range 3 {
			if _, err := writer.Write(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		w.pass(retryEvery)
		if want := []int{0, 1, 1, 1}; !slices.Equal(disk.deleted, want) {
			t.Errorf("deleted %v, want %v", disk.deleted, want)
		}
	})
}
