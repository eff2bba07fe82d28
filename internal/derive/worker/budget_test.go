package worker

import (
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func reserve(t *testing.T, p *Pool, memory int64) *Reservation {
	t.Helper()
	r, err := p.Reserve(t.Context(), memory, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Release)
	return r
}

func TestJobThatCanNeverFit(t *testing.T) {
	p := newPool(t, Options{Limits: Limits{Memory: 100 * mib, Workers: 1, Timeout: time.Hour}})
	for _, j := range []Job{
		{Memory: 90 * mib}, // the process itself counts
		{MaxOutput: 90 * mib},
		{Inputs: []Input{{Size: 90 * mib}}},
		warm(Job{}),
		{Memory: math.MaxInt64, MaxOutput: math.MaxInt64},
	} {
		_, err := p.Do(t.Context(), j)
		wantStatus(t, err, 413, "derive.memory is 100 MiB")
	}
	if p.counters.starts.Get() != 0 {
		t.Error("a worker was started")
	}
}

func TestFullQueue(t *testing.T) {
	p := newPool(t, Options{Limits: Limits{Memory: 100 * mib, Workers: 1, Queue: 1, Timeout: time.Hour}})
	slot := reserve(t, p, 0)
	impatient := job("pid", "")
	impatient.MaxWait = time.Millisecond
	impatient.Inputs = []Input{{Size: 1, Open: func(context.Context) (io.ReadCloser, error) {
		t.Error("a job opens its input in the queue")
		return nil, io.EOF
	}}}
	_, err := p.Do(t.Context(), impatient)
	wantStatus(t, err, 503, "waited too long")

	ctx, cancel := context.WithCancel(t.Context())
	left := begin(ctx, p, job("pid", ""))
	until(t, p, "a job waits", func() bool { return len(p.queue) == 1 })
	impatient.MaxWait = time.Second
	_, err = p.Do(t.Context(), impatient)
	if e := wantStatus(t, err, 503, "derive.queue"); e.RetryAfter <= 0 || e.Code != CodeBusy {
		t.Errorf("%+v", e)
	}
	cancel()
	if got := <-left; !errors.Is(got.err, context.Canceled) {
		t.Error(got.err)
	}

	next := begin(t.Context(), p, job("pid", ""))
	until(t, p, "a job waits", func() bool { return len(p.queue) == 1 })
	slot.Release()
	if got := <-next; got.err != nil {
		t.Error(got.err)
	}
}

func TestSmallJobsDoNotOvertakeALargeOne(t *testing.T) {
	p := newPool(t, Options{Limits: Limits{Memory: 100, Workers: 4, Queue: 4, Timeout: time.Hour}})
	first := reserve(t, p, 50)
	admitted := make(chan int64)
	for i, bytes := range []int64{95, 10} {
		go func() {
			if r, err := p.Reserve(t.Context(), bytes, nil); err == nil {
				admitted <- bytes
				r.Release()
			}
		}()
		until(t, p, "it waits", func() bool { return len(p.queue) == i+1 })
	}
	first.Release()
	if a, b := <-admitted, <-admitted; a != 95 || b != 10 {
		t.Errorf("admitted %d, then %d", a, b)
	}
	until(t, p, "all is released", func() bool { return p.used == 0 })
}

func TestOutputsCountUntilReleased(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	j := job("join", "")
	j.Inputs = []Input{input(strings.Repeat("x", 1000))}
	out, err := p.Do(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Release()
	reserve(t, p, roomy.Memory-1000).Release()
	if n := p.counters.processes.Load(); n != 0 {
		t.Fatal("an idle worker has kept its memory")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that Reserve succeeds only without a wait
	if r, err := p.Reserve(ctx, roomy.Memory-999, nil); err == nil {
		r.Release()
		t.Fatal("the output's memory was given away")
	}
	out.Release()
	out.Release()
	reserve(t, p, roomy.Memory)
}

func TestNewLimitsApplyToWaitingJobs(t *testing.T) {
	p := newPool(t, Options{Limits: Limits{Memory: 200 * mib, Workers: 1, Queue: 2, Timeout: time.Hour}})
	reserve(t, p, 0)
	large := begin(t.Context(), p, warm(job("pid", "")))
	small := begin(t.Context(), p, job("pid", ""))
	until(t, p, "both wait", func() bool { return len(p.queue) == 2 })
	p.SetLimits(Limits{Memory: 100 * mib, Workers: 3, Queue: 2, Timeout: time.Hour})
	wantStatus(t, (<-large).err, 413, "derive.memory")
	if got := <-small; got.err != nil {
		t.Error(got.err)
	}
}

func TestLimitsHoldUnderLoad(t *testing.T) {
	limits := Limits{Memory: 200 * mib, Workers: 3, Queue: 100, Timeout: 5 * time.Minute}
	p := newPool(t, Options{Limits: limits})
	var clients sync.WaitGroup
	for client := range uint64(8) {
		clients.Go(func() {
			random := rand.New(rand.NewPCG(1, client))
			for range 12 {
				content := strings.Repeat(string(rune('a'+client)), 1+random.IntN(200_000))
				j := job("join", "")
				j.Memory = (8 + random.Int64N(60)) * mib
				j.Inputs = []Input{{Size: int64(len(content)), Open: func(context.Context) (io.ReadCloser, error) {
					p.mu.Lock()
					defer p.mu.Unlock()
					if p.used > limits.Memory || p.running > limits.Workers {
						t.Errorf("%d jobs with %d MiB", p.running, p.used/mib)
					}
					return io.NopCloser(strings.NewReader(content)), nil
				}}}
				switch random.IntN(12) {
				case 0:
					j.Kind = "crash"
				case 1, 2:
					j = warm(j)
				}
				got := <-begin(t.Context(), p, j)
				if (got.err != nil) != (j.Kind == "crash") || got.err == nil && string(got.output.Body) != content {
					t.Errorf("%s of client %d: wrong result, or %v", j.Kind, client, got.err)
				}
			}
		})
	}
	clients.Wait()
}

func TestOnlyWorkThatWaitsReportsItsWait(t *testing.T) {
	p := newPool(t, Options{Limits: Limits{Memory: 200 * mib, Workers: 1, Queue: 1, Timeout: time.Hour}})
	held, err := p.Reserve(t.Context(), 0, func(bool) { t.Error("a reservation without a wait has reported one") })
	if err != nil {
		t.Fatal(err)
	}
	defer held.Release()
	for name, run := range map[string]func(context.Context, func(bool)){
		"a reservation": func(ctx context.Context, onQueued func(bool)) { _, _ = p.Reserve(ctx, 0, onQueued) },
		"a job":         func(ctx context.Context, onQueued func(bool)) { _, _ = p.Do(ctx, Job{OnQueued: onQueued}) },
		"a command":     func(ctx context.Context, onQueued func(bool)) { _, _ = p.Run(ctx, Command{OnQueued: onQueued}) },
	} {
		var got []bool
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		run(ctx, func(waits bool) {
			got = append(got, waits)
			cancel()
		})
		cancel()
		if !slices.Equal(got, []bool{true, false}) {
			t.Errorf("%s has reported %v, want the beginning and the end of its wait", name, got)
		}
	}
}
