package regions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rookery/bench/harness"
	"rookery/internal/e2e/nodes"
	"rookery/internal/e2e/reads"
	"rookery/internal/s3test"
)

const (
	mostOver = 5 * time.Second  // until reads go elsewhere
	mostBack = 30 * time.Second // until the region is used again
	lasting  = 8 * time.Second  // of a failure
	sampling = 500 * time.Millisecond
	// late is how long a read takes that a silent region has delayed. Without a failure 1 MiB takes up to
	// 1.3 s from the farthest region, which is measured now and then.
	late = 1900 * time.Millisecond
)

// failure is what happens to a region.
type failure struct {
	name   string
	region int // 0 is the first replica
	begin  func(*region) error
	end    func(*region) error
}

func failures() (all []failure) {
	on := func(do func(*region)) func(*region) error { return func(r *region) error { do(r); return nil } }
	kinds := []failure{
		{"stopped", 0, func(r *region) error { return r.link.stop() }, func(r *region) error { return r.link.start() }},
		{"hung", 0, on(func(r *region) { r.link.hang(true) }), on(func(r *region) { r.link.hang(false) })},
		{
			"answers 503", 0,
			on(func(r *region) { r.s3.Everything(&s3test.Stub{Status: 503, Code: "SlowDown"}) }),
			on(func(r *region) { r.s3.Everything(nil) }),
		},
		{"ten times slower", 0, on(func(r *region) { r.link.slow(10) }), on(func(r *region) { r.link.slow(0.1) })},
	}
	for _, region := range []int{2, 0} {
		for _, f := range kinds {
			// Reads cannot avoid a slow first replica, because it still confirms which version is current.
			if f.region = region; region != 0 || f.name != "ten times slower" {
				all = append(all, f)
			}
		}
	}
	return all
}

// fail lets one region after the other fail.
func fail(ctx context.Context, o options) (met bool, err error) {
	fmt.Println()
	table.Head("region", "failure", "reads go elsewhere after", "back after", "failed reads", "wrong bytes",
		"versions that go back", fmt.Sprintf("bars: %v, %v, 0, 0", mostOver, mostBack))
	met = true
	err = use(ctx, o, "latency", []time.Duration{120e6, 40e6, 5e6}, func(w *world) error {
		for _, f := range failures() {
			r, err := w.suffer(ctx, o, f)
			if err != nil {
				return err
			}
			ok := r.over <= mostOver && r.back <= mostBack && r.wrong == 0 && r.older == 0
			table.Row(w.regions[f.region].name, f.name,
				fmt.Sprintf("%.1f s", r.over.Seconds()), fmt.Sprintf("%.1f s", r.back.Seconds()),
				fmt.Sprintf("%d of %d", r.failed, r.reads), fmt.Sprint(r.wrong),
				fmt.Sprintf("%d of %d", r.older, r.checked), harness.Outcome(ok))
			met = met && ok
		}
		return nil
	})
	return met, err
}

type result struct {
	over, back           time.Duration
	reads, failed, wrong int
	checked, older       int
}

// suffer lets a region fail while clients read.
func (w *world) suffer(ctx context.Context, o options, f failure) (r result, err error) {
	changes := w.startChanges(ctx, f.region != 0)
	load := reads.Start(ctx, w, o.perSecond, w.next)
	began, err := w.stage(ctx, o, f, load, &r)
	samples := load.End()
	r.checked, r.older = changes.end()
	for _, s := range samples {
		r.reads++
		if s.Failed() {
			r.failed++
		}
		if s.Class == reads.Wrong || s.Class == reads.Short {
			r.wrong++
		}
		if s.At < began+lasting && s.At+s.Took > began && (s.Failed() || s.Took > late) {
			r.over = max(r.over, s.At+s.Took-began)
		}
	}
	return r, errors.Join(err, changes.err)
}

// stage lets the region fail, and work again. It returns when the failure began.
func (w *world) stage(
	ctx context.Context, o options, f failure, load *reads.Load, r *result,
) (began time.Duration, err error) {
	target, half := w.regions[f.region], int(float64(o.perSecond)*sampling.Seconds()/2)
	if err := nodes.Pause(ctx, warmUp); err != nil {
		return 0, err
	}
	began = load.Now()
	if err := f.begin(target); err != nil {
		return began, err
	}
	target.served()
	for load.Now() < began+lasting {
		if err = nodes.Pause(ctx, sampling); err != nil {
			break
		}
		if target.served() > half/5 {
			r.over = load.Now() - began
		}
	}
	if err = errors.Join(err, f.end(target)); err != nil {
		return began, err
	}
	ended := load.Now()
	target.served()
	for used := 0; used < 2 && r.back <= mostBack; { // requests that hung may arrive at once
		if err := nodes.Pause(ctx, sampling); err != nil {
			return began, err
		}
		if used++; target.served() < half {
			used, r.back = 0, load.Now()-ended
		}
	}
	return began, nil
}
