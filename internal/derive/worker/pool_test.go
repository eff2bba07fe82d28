package worker

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestJobsPreferTheWorkerWithTheirWarmup(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	fifo := newFIFO(t)
	first := begin(t.Context(), p, warm(job("wait", fifo)))
	running := meet(t, fifo)
	cold := must(t, p, job("pid", ""))
	running.Close()
	got := <-first
	if got.err != nil {
		t.Fatal(got.err)
	}
	for range 2 {
		if pid := must(t, p, job("pid", "")); pid != cold {
			t.Error("a plain job occupies the warm worker")
		}
		if pid := must(t, p, warm(job("pid", ""))); pid != string(got.output.Body) {
			t.Error("a second worker had to warm up")
		}
	}
}

func TestIdleWorkersEnd(t *testing.T) {
	p := newPool(t, Options{Limits: roomy, IdleTime: time.Millisecond})
	must(t, p, job("pid", ""))
	until(t, p, "the worker has ended", func() bool { return p.counters.processes.Load() == 0 && p.used == 0 })
	must(t, p, job("pid", ""))
}

func TestWorkerThatDiesWhileIdleCostsNoJob(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	pid, _ := strconv.Atoi(must(t, p, job("pid", "")))
	if err := syscall.Kill(pid, syscall.SIGKILL); pid == 0 || err != nil {
		t.Fatal(pid, err)
	}
	until(t, p, "the pool has noticed", func() bool { return len(p.idle) == 0 })
	must(t, p, job("pid", ""))
}

func TestCloseEndsAllJobs(t *testing.T) {
	one := roomy
	one.Workers = 1
	p := newPool(t, Options{Limits: one})
	fifo := newFIFO(t)
	running := begin(t.Context(), p, warm(job("wait", fifo)))
	meet(t, fifo)
	queued := begin(t.Context(), p, job("pid", ""))
	until(t, p, "a job waits", func() bool { return len(p.queue) == 1 })
	p.Close()
	for _, done := range []<-chan result{running, queued, begin(t.Context(), p, job("pid", ""))} {
		if got := <-done; !errors.Is(got.err, object.ErrCannotDerive) {
			t.Error(got.err)
		}
	}
}

func TestOtherProgram(t *testing.T) {
	const name = "rookery-other"
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	p := newPool(t, Options{Limits: roomy})
	if _, err := p.Engine(t.Context(), name); !errors.Is(err, object.ErrCannotDerive) {
		t.Fatalf("not installed: %v", err)
	}
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho usage\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Engine(t.Context(), name); !errors.Is(err, object.ErrCannotDerive) {
		t.Fatalf("not a worker: %v", err)
	}
	install(t, path)
	engine, err := p.Engine(t.Context(), name)
	if err != nil || engine != (Engine{name, "1"}) {
		t.Fatal(engine, err)
	}
	j := job("pid", "")
	j.Program, j.Engine = name, engine
	if must(t, p, j) == must(t, p, job("pid", "")) {
		t.Error("two programs share a worker")
	}

	// After an upgrade, the first new worker retires the old ones.
	fifo := newFIFO(t)
	old := begin(t.Context(), p, Job{Program: name, Kind: "wait", Params: []byte(fifo), MaxOutput: 100})
	running := meet(t, fifo)
	if err := os.WriteFile(path+".version", []byte("2"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Do(t.Context(), j); !errors.Is(err, object.ErrCannotDerive) {
		t.Errorf("a job for the old version: %v", err)
	}
	running.Close()
	if got := <-old; got.err != nil {
		t.Error(got.err)
	}
	if j.Engine, err = p.Engine(t.Context(), name); err != nil || j.Engine.Version != "2" {
		t.Fatal(j.Engine, err)
	}
	must(t, p, j)
}

func TestBinaryWithoutMainIsNotStarted(t *testing.T) {
	hasMain.Store(false)
	defer hasMain.Store(true)
	if _, err := newPool(t, Options{Limits: roomy}).Do(t.Context(), job("pid", "")); !errors.Is(err, object.ErrCannotDerive) {
		t.Error(err)
	}
}
