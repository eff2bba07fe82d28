package worker

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"rookery/internal/object"
)

func TestJobsShareAWorker(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	if p.counters.starts.Get() != 0 {
		t.Fatal("a worker runs before the first job")
	}
	large := strings.Repeat("0123456789", 30_000)
	j := job("join", "|")
	j.Inputs = []Input{input("a"), input(""), {Size: int64(len(large)), Open: func(context.Context) (io.ReadCloser, error) {
		return io.NopCloser(iotest.HalfReader(strings.NewReader(large))), nil
	}}}
	out, err := p.Do(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	d := out.Derived()
	if d.Release(); string(d.Body) != "a||"+large || d.ContentType != "text/plain" || d.ContentEncoding != "joined" || d.Unchanged {
		t.Errorf("%d bytes, %q, %q, %v", len(d.Body), d.ContentType, d.ContentEncoding, d.Unchanged)
	}
	if got := <-begin(t.Context(), p, job("unchanged", "")); got.err != nil || !got.output.Derived().Unchanged {
		t.Errorf("%+v", got)
	}
	_, err = p.Do(t.Context(), job("refuse", ""))
	if e := wantStatus(t, err, 415, "An odd file."); e.Code != "Odd" {
		t.Error(e)
	}
	_, err = p.Do(t.Context(), job("fail", ""))
	wantStatus(t, err, 500, "longlong")
	if _, err = p.Do(t.Context(), job("unknown", "")); !errors.Is(err, object.ErrCannotDerive) {
		t.Error(err)
	}
	j.Inputs = []Input{{Size: 2 * int64(len(large)), Reader: io.MultiReader(strings.NewReader(large), iotest.ErrReader(object.ErrGone))}}
	if _, err = p.Do(t.Context(), j); !errors.Is(err, object.ErrGone) {
		t.Errorf("an input that fails: %v", err)
	}
	j.Inputs = []Input{{Size: 10, Reader: strings.NewReader("short")}}
	if _, err = p.Do(t.Context(), j); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a short input: %v", err)
	}
	must(t, p, job("pid", ""))
	if n := p.counters.starts.Get(); n != 1 {
		t.Errorf("%d workers were started", n)
	}
}

func TestWorkerHasNoEnvironmentOneThreadAndNoCore(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "for the node alone")
	if got := must(t, newPool(t, Options{Limits: roomy}), job("describe", "")); got != "0 1 0" {
		t.Errorf("variables, threads, size of a core: %s", got)
	}
}

func TestCrashCostsOneJob(t *testing.T) {
	var log bytes.Buffer
	p := newPool(t, Options{Limits: roomy, Log: slog.New(slog.NewTextHandler(&log, nil))})
	fifo := newFIFO(t)
	other := begin(t.Context(), p, job("wait", fifo))
	running := meet(t, fifo)
	_, err := p.Do(t.Context(), job("crash", ""))
	if e := wantStatus(t, err, 500, ""); strings.Contains(e.Message, "decoder") {
		t.Errorf("the client gets the worker's output: %v", e)
	}
	must(t, p, job("pid", ""))
	running.Close()
	if got := <-other; got.err != nil {
		t.Error(got.err)
	}
	if !strings.Contains(log.String(), "the decoder is broken") || p.counters.ends[endCrashed].Get() != 1 {
		t.Errorf("log: %s", &log)
	}
}

func TestHangCostsOneJob(t *testing.T) {
	stuck := job("join", "")
	stuck.Inputs = []Input{{Size: 1, Open: func(ctx context.Context) (io.ReadCloser, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}}}
	p := newPool(t, Options{})
	for _, j := range []Job{job("hang", ""), warm(job("hang", "")), stuck} {
		p.SetLimits(roomy)
		must(t, p, job("pid", ""))
		hasty := roomy
		hasty.Timeout = 50 * time.Millisecond
		p.SetLimits(hasty)
		_, err := p.Do(t.Context(), j)
		wantStatus(t, err, 504, "derive.timeout")
		until(t, p, "the worker has ended", func() bool { return p.counters.processes.Load() == 0 && p.running == 0 })
	}
}

func TestWarmupGoesOnAfterItsJobHasTimedOut(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	before, fifo := must(t, p, job("pid", "")), newFIFO(t)
	hasty := roomy
	hasty.Timeout = time.Second
	p.SetLimits(hasty)
	_, err := p.Do(t.Context(), warm(job("wait", fifo)))
	wantStatus(t, err, 504, "derive.timeout (1s)")
	if p.counters.ends[endTimeout].Get() != 0 {
		t.Fatalf("worker %s was killed", before)
	}
}

func TestOutputIsLimited(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	j := job("join", "")
	j.MaxOutput, j.Inputs = 4, []Input{input("12345")}
	_, err := p.Do(t.Context(), j)
	wantStatus(t, err, 413, "4 bytes")
	j.Inputs = []Input{input("1234")}
	must(t, p, j)
}

func TestCancelEndsAWorkerUnlessItIsWarm(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	for _, isWarm := range []bool{false, true} {
		before, fifo := must(t, p, job("pid", "")), newFIFO(t)
		j := job("wait", fifo)
		if isWarm {
			j = warm(j)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := begin(ctx, p, j)
		running := meet(t, fifo)
		cancel()
		if got := <-done; !errors.Is(got.err, context.Canceled) {
			t.Fatal(got.err)
		}
		running.Close()
		until(t, p, "the job has ended", func() bool { return p.running == 0 })
		if after := must(t, p, job("pid", "")); (after == before) != isWarm {
			t.Errorf("warm %v: worker %s, then %s", isWarm, before, after)
		}
	}
}
