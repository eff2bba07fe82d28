package upload

import (
	"log/slog"
	"testing"
)

// The rooms stay empty. Their size leaves a wide margin for other programs that use the disk meanwhile.
func TestFormsTogetherLeaveMostOfTheDiskFree(t *testing.T) {
	s := &Sender{SpoolDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	size := freeBytes(s.SpoolDir) / 10
	for round := range 2 {
		var rooms []room
		for range 10 {
			if r, ok := s.spool(size); ok {
				rooms = append(rooms, r)
			}
		}
		if len(rooms) != 2 {
			t.Errorf("round %d: %d forms got a tenth of the free space each, want 2", round, len(rooms))
		}
		for _, r := range rooms {
			r.release()
		}
	}
}
