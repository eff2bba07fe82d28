package history

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestAPurgeKeepsLittleOfItsWarnings(t *testing.T) {
	var p Purge
	p.SetReservations(nil, slices.Repeat([]string{strings.Repeat("ä", 5000)}, 7))
	if want := slices.Repeat([]string{strings.Repeat("ä", 400)}, 3); !slices.Equal(p.Warnings, want) {
		t.Errorf("got %q, want %q", p.Warnings, want)
	}
}

// A node of 0.10.0 passes a purge on without the fields that it does not know.
func TestACopyWithoutReservationsReplacesNone(t *testing.T) {
	bare := Purge{ID: "x", Time: noon}
	full := bare
	full.SetReservations([]string{"other"}, []string{"other was left out"})
	for _, order := range [][]Purge{{bare, full, bare}, {full, bare}} {
		var p Purges
		p.Add(order...)
		if got := p.Newest(10); !reflect.DeepEqual(got, []Purge{full}) {
			t.Errorf("got %+v, want only %+v", got, full)
		}
	}
}
