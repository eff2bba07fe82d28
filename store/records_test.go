package store

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/object"
)

func TestRecords(t *testing.T) {
	dead := object.Version{}
	opt := small(t.TempDir(), newClock())
	opt.Dead = func(_ object.Key, v object.Version, _ object.PurgeIndex) bool { return v == dead }
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	var all []thing
	for i := range 4 {
		o := newThing(fmt.Sprint(i), fmt.Sprint("v", i), object.ChunkBytes+7) // less than two a segment
		o.put(t, s)
		all = append(all, o)
	}
	all[2].put(t, s) // again: what it had before is no record any more
	dead = all[1].version()
	if ok, err := all[0].checkChunk(s, 1); !ok || err != nil {
		t.Fatal(ok, err)
	}
	var got []string
	for r := range s.Records(t.Context()) {
		o := all[r.Key.Name[0]-'0']
		if r.Key != o.key() || r.Version != o.version() || r.Size != o.Size || r.PurgeIndex != o.purgeIndex() {
			t.Errorf("%+v", r)
		}
		got = append(got, fmt.Sprint(r.Key.Name, ":", r.Chunk))
	}
	if strings.Join(got, " ") != "0:1 2:0 2:1 3:0 3:1 2:-1 3:-1 0:-1 0:0" {
		t.Errorf("records %v, want what was read, then the newest segment", got)
	}
	for range s.Records(t.Context()) {
		break
	}
}
