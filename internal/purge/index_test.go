package purge

import (
	"testing"

	"rookery/internal/object"
)

func TestLower(t *testing.T) {
	own := object.PurgeIndex{Council: [16]byte{1}, Applied: 7}
	for name, c := range map[string]struct{ index, want object.PurgeIndex }{
		"lower":         {object.PurgeIndex{Council: own.Council, Applied: 5}, object.PurgeIndex{Council: own.Council, Applied: 5}},
		"higher":        {object.PurgeIndex{Council: own.Council, Applied: 9}, own},
		"other council": {object.PurgeIndex{Council: [16]byte{2}, Applied: 9}, object.PurgeIndex{Council: [16]byte{2}, Applied: 9}},
		"no council":    {object.PurgeIndex{}, object.PurgeIndex{}},
	} {
		if got := Lower(c.index, own); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
