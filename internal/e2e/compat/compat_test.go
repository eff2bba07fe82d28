package compat

import (
	"os"
	"testing"
)

// TestCompat compares the program that ROOKERY_COMPAT names with the releases that ROOKERY_COMPAT_RELEASES selects.
func TestCompat(t *testing.T) {
	today := build{"today", copyToEmptyDir(t, programFrom(t, "ROOKERY_COMPAT"))}
	for _, r := range selectReleases(t, os.Getenv("ROOKERY_COMPAT_RELEASES")) {
		t.Run(r.Number, func(t *testing.T) {
			l := &lab{today: today, of: r, source: r.unpack(t)}
			l.release = r.build(t, l.source)
			t.Run("commands", l.commands)
			t.Run("configuration", l.configuration)
			t.Run("surface", l.surface)
			t.Run("disk", l.disks)
			t.Run("cluster", l.cluster)
			if r.Number == release020.Number { // the last release without these features
				t.Run("variants", l.variants)
				t.Run("events", l.events)
				t.Run("acme", l.acme)
			}
			if r.Number == release030.Number { // the last release without these
				t.Run("mirror", l.mirror)
				t.Run("sessions", l.sessions)
			}
			if r.format >= 3 {
				t.Run("upgrade", l.upgrade)
			}
			if r.format >= 4 {
				t.Run("further disks", l.furtherDisks)
				t.Run("ballots", l.ballots)
				t.Run("hops", l.hops)
				t.Run("trees", l.trees)
				t.Run("shared sessions", l.sharedSessions)
				t.Run("shared mirror", l.sharedMirror)
				t.Run("upgraded mirror", l.upgradedMirror)
			}
			if r.format >= 5 {
				t.Run("exclusive", l.exclusive)
			}
			if r.Number == release060.Number { // the last release whose own lists renew objects, and without AssumeRole
				t.Run("own lists", l.ownLists)
				t.Run("roles", l.roles)
			}
			if r.format >= 7 {
				t.Run("shared roles", l.sharedRoles)
			}
			if r.Number == release080.Number { // the last release that takes any 304 for a right
				t.Run("careless store", l.carelessStore)
			}
		})
	}
}

func selectReleases(t *testing.T, which string) []release {
	t.Helper()
	switch last := len(allReleases) - 1; which {
	case "", "all":
		return allReleases
	case "newest":
		return allReleases[last:]
	case "older":
		return allReleases[:last]
	}
	t.Fatalf("RELEASES is %q: want all, newest or older", which)
	return nil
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

// mixedBuild returns the build of a node in a half-finished upgrade: only the first node still runs the release.
func (l *lab) mixedBuild(index int) build {
	if index == 0 {
		return l.release
	}
	return l.today
}
