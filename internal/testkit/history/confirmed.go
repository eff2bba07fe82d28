package history

import (
	"fmt"
	"slices"
	"sort"

	"rookery/internal/object"
)

// Confirmed counts the reads that must be strongly consistent.
type Confirmed struct {
	// Checked counts all of them. Changed counts those that began after a change which no earlier one had returned, so
	// that a cache could have had an older version. Absent counts those that found no object.
	Checked, Changed, Absent int
}

func (c Confirmed) String() string {
	return fmt.Sprintf("confirmed reads: %d checked, %d of them the first after a change, %d without an object",
		c.Checked, c.Changed, c.Absent)
}

// checkConfirmed checks that the confirmed reads of each object are linearisable with its changes. r.gets must be in
// the order in which they began.
func (r *Recorder) checkConfirmed(v *Summary) {
	registers := map[object.Key]*register{}
	for _, g := range r.gets {
		if !g.IsConfirmed || g.Wrong != "" {
			continue
		}
		if registers[g.Key] == nil {
			registers[g.Key] = &register{changes: r.overwrites[g.Key]}
		}
		registers[g.Key].check(v, g)
	}
}

// register holds the confirmed reads of one object so far. The changes have a known order and do not overlap. So the
// history is linearisable if no read is older than a change or a read that ended before it began, and none is newer
// than the changes that began before it ended.
type register struct {
	changes []Overwrite
	running []result // in the order of their ends
	latest  result   // the newest among the reads that have ended
}

// result is the version that a read has returned. For an absent object it is the oldest deletion that is possible.
type result struct {
	version   int
	completed Moment
}

func (r *register) check(v *Summary, g Get) {
	r.advanceTo(g.Invoked)
	stored := versionAt(r.changes, g.Invoked)
	v.Confirmed.Checked++
	if stored > max(1, r.latest.version) {
		v.Confirmed.Changed++
	}
	if g.Version == 0 {
		v.Confirmed.Absent++
	}
	oldest := max(stored, r.latest.version)
	version, ok := r.match(g, oldest)
	if !ok {
		why := fmt.Sprintf("a confirmed read got version %d (0 is none), but S3 had version %d when it began",
			g.Version, stored)
		if oldest > stored {
			why += fmt.Sprintf(", and a read that ended at %d got version %d", r.latest.completed, oldest)
		}
		v.Violations = append(v.Violations, Violation{Get: g, Why: why})
		return
	}
	i := sort.Search(len(r.running), func(i int) bool { return r.running[i].completed > g.Completed })
	r.running = slices.Insert(r.running, i, result{version, g.Completed})
}

// advanceTo moves the reads that ended before a moment from running to latest.
func (r *register) advanceTo(now Moment) {
	for len(r.running) > 0 && r.running[0].completed < now {
		if r.running[0].version > r.latest.version {
			r.latest = r.running[0]
		}
		r.running = r.running[1:]
	}
}

// match returns the first version from oldest on that explains a read. Version 0 is the time before the first change.
func (r *register) match(g Get, oldest int) (version int, ok bool) {
	newest := sort.Search(len(r.changes), func(i int) bool { return r.changes[i].Invoked > g.Completed })
	for version := oldest; version <= newest; version++ {
		isAbsent := version == 0 || r.changes[version-1].Deleted
		if isAbsent && g.Version == 0 || !isAbsent && g.Version == version {
			return version, true
		}
	}
	return 0, false
}
