package sim

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// This file has fixed schedules in which S3 responds late to some nodes, or to all.

// missFor lets each node miss one of its own files each second, and returns the files. meanwhile is called each second.
func (w *world) missFor(seconds int, meanwhile func(second int)) (files []*file) {
	nodes := w.processes()
	for range seconds {
		for _, p := range nodes {
			files = append(files, w.filesOf(p, 1, 1)...)
		}
	}
	var reads sync.WaitGroup
	for second := range seconds {
		for _, f := range files[second*len(nodes):][:len(nodes)] {
			reads.Go(func() { w.readAll(nodes[0], f) })
		}
		time.Sleep(time.Second)
		meanwhile(second)
	}
	reads.Wait()
	return files
}

func (w *world) wantSlowPaths(want ...string) {
	w.t.Helper()
	for _, p := range w.processes() {
		if got := p.sick.SlowPaths(); !slices.Equal(got, want) {
			w.t.Errorf("%s names the slow paths %v, want %v", p.Name, got, want)
		}
	}
}

// wantFetchedByOwners checks that S3 has got one GET for each file, from its owner.
func (w *world) wantFetchedByOwners(files []*file) {
	w.t.Helper()
	for _, f := range files {
		owner := w.processes()[0].ring.Load().Owners(f.key, 0)[0]
		if len(f.gets) != 1 || f.gets[0].node != owner {
			w.t.Errorf("got %d GETs for %s or one from another node, want one from %s", len(f.gets), f.path(), owner)
		}
	}
}

func TestSuccessorsFetchForAnOwnerWithASlowPath(t *testing.T) {
	for _, c := range []struct {
		nodes        int
		sick, others time.Duration
	}{
		{nodes: 3, sick: 3 * time.Second},
		{nodes: 3, sick: 600 * time.Millisecond},
		{nodes: 2, sick: 2 * time.Second},
		{nodes: 5, sick: 5 * time.Second, others: 300 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			inFixedWorld(t, slices.Repeat([]float64{1}, c.nodes), func(w *world) {
				nodes := w.processes()
				sick := nodes[1]
				cached := w.cachedFiles(nodes[1:2], c.nodes, 70*kib)
				for _, p := range nodes {
					p.s3Delay.Store(int64(c.others))
				}
				sick.s3Delay.Store(int64(c.sick))
				w.missFor(30, func(int) {})
				time.Sleep(time.Minute) // the sick node has no misses
				w.wantSlowPaths(sick.Name)
				for i, p := range nodes {
					files := append(w.filesOf(sick, 1, 3*mib), cached[i])
					if took, most := w.readAll(p, files...), c.others+300*time.Millisecond; took > most {
						t.Errorf("a read at %s took %v, want at most %v", p.Name, took, most)
					}
				}
				sick.s3Delay.Store(0)
				time.Sleep(noticed)
				w.wantSlowPaths()
				w.wantFetchedByOwners(append(w.missFor(2, func(int) {}), cached...))
			})
		})
	}
}

func TestAnS3ThatIsSlowForMostNodesChangesNothing(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		delays    [3]time.Duration
		objects   time.Duration
		staysSlow bool // otherwise S3 recovers after 40 s
	}{
		"for all":                 {delays: [3]time.Duration{3 * second, 3 * second, 3 * second}},
		"for all, unevenly":       {delays: [3]time.Duration{second, 2 * second, 3 * second}},
		"for two of three":        {delays: [3]time.Duration{0, 3 * second, 3 * second}, staysSlow: true},
		"only for objects":        {objects: 3 * second},
		"one is a little slower":  {delays: [3]time.Duration{second / 3, second / 3, second * 2 / 3}},
		"one is on another coast": {delays: [3]time.Duration{0, 0, second / 5}},
	} {
		t.Run(name, func(t *testing.T) {
			inTrio(t, func(w *world, nodes []*process) {
				w.objectDelay.Store(int64(c.objects))
				for i, p := range nodes {
					p.s3Delay.Store(int64(c.delays[i]))
				}
				w.wantFetchedByOwners(w.missFor(70, func(second int) {
					if w.wantSlowPaths(); second == 40 && !c.staysSlow {
						for _, p := range nodes {
							p.s3Delay.Store(0)
						}
					}
				}))
			})
		})
	}
}

func TestPathsAreProbedOnlyWhileTheResultMatters(t *testing.T) {
	for name, c := range map[string]struct {
		weights []float64
		delay   time.Duration
		after   time.Duration // the last miss, from when no probe is wanted; 0 for never
	}{
		"a healthy cluster": {weights: []float64{1, 1, 1}},
		"a single node":     {weights: []float64{1}, delay: time.Second},
		"an idle cluster":   {weights: []float64{1, 1, 1}, delay: time.Second, after: time.Minute},
	} {
		inFixedWorld(t, c.weights, func(w *world) {
			probes := func() int { return w.log.counted()["S3: a probe"] }
			for _, p := range w.processes() {
				p.s3Delay.Store(int64(c.delay))
			}
			before := probes()
			if w.missFor(20, func(int) {}); c.after > 0 {
				time.Sleep(c.after)
				before = probes()
			}
			time.Sleep(time.Minute)
			if got := probes() - before; got > 0 {
				w.t.Errorf("%s: S3 got %d probes, want none", name, got)
			}
		})
	}
}
