package compat

import "testing"

// TestCompat compares the program that ROOKERY_COMPAT names with each release.
func TestCompat(t *testing.T) {
	today := build{"today", programFrom(t, "ROOKERY_COMPAT")}
	for _, r := range releases {
		t.Run(r.number, func(t *testing.T) {
			l := &lab{today: today, of: r, source: r.unpack(t)}
			l.release = r.build(t, l.source)
			t.Run("commands", l.commands)
			t.Run("configuration", l.configuration)
			t.Run("surface", l.surface)
			t.Run("disk", l.disks)
			t.Run("cluster", l.cluster)
			if r.number == release020.number {
				t.Run("variants", l.variants)
				t.Run("events", l.events)
				t.Run("acme", l.acme)
				t.Run("api", l.api)
			}
		})
	}
}

// lab holds what all comparisons with one release share.
type lab struct {
	release, today build
	of             release
	source         string // folder of the release's source
}

// build is one program.
type build struct{ name, program string }

// both returns the two builds, the release first.
func (l *lab) both() []build { return []build{l.release, l.today} }
