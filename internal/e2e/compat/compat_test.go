package compat

import (
	"os"
	"testing"

	"rookery/internal/testkit/releases"
)

// TestCompat compares the program that ROOKERY_COMPAT names with the releases that ROOKERY_COMPAT_RELEASES selects.
func TestCompat(t *testing.T) {
	today := build{"today", copyToEmptyDir(t, programFrom(t, "ROOKERY_COMPAT"))}
	for _, r := range selectReleases(t, os.Getenv("ROOKERY_COMPAT_RELEASES")) {
		t.Run(r.Number, func(t *testing.T) {
			l := &lab{today: today, of: r, source: r.unpack(t)}
			l.release = r.build(t, l.source)
			l.dataOpens(t)
			switch r.Release {
			case releases.Previous:
				l.worksTogether(t)
			case releases.V040: // its hello lacks required flags
				t.Run("refused", l.refused)
			case releases.V080: // the last release that takes any 304 for a right
				t.Run("careless store", l.carelessStore)
			}
		})
	}
}

// dataOpens runs the parts in which today's build opens what the release has stored.
func (l *lab) dataOpens(t *testing.T) {
	t.Run("disk", l.disks)
	if !l.of.isBefore(releases.V040) {
		t.Run("further disks", l.furtherDisks)
		t.Run("upgraded mirror", l.upgradedMirror)
	}
}

// worksTogether runs the parts that compare the two builds, or put them into one cluster.
func (l *lab) worksTogether(t *testing.T) {
	t.Run("commands", l.commands)
	t.Run("configuration", l.configuration)
	t.Run("surface", l.surface)
	t.Run("cluster", l.cluster)
	t.Run("unstated", l.unstated)
	t.Run("upgrade", l.upgrade)
	t.Run("ballots", l.ballots)
	t.Run("hops", l.hops)
	t.Run("trees", l.trees)
	t.Run("shared sessions", l.sharedSessions)
	t.Run("shared mirror", l.sharedMirror)
	t.Run("exclusive", l.exclusive)
	t.Run("shared roles", l.sharedRoles)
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

// turns returns the builds that use one disk in turn. Only the previous release must open what today's build wrote.
func (l *lab) turns() []build {
	if l.of.Release == releases.Previous {
		return []build{l.release, l.today, l.release, l.today}
	}
	return l.both()
}

// mixedBuild returns the build of a node in a half-finished upgrade: only the first node still runs the release.
func (l *lab) mixedBuild(index int) build {
	if index == 0 {
		return l.release
	}
	return l.today
}
