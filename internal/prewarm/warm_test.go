package prewarm_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// run runs one task to its end, on a simulated clock.
func run(t *testing.T, tasks *prewarm.Tasks, o prewarm.Order) prewarm.Task {
	t.Helper()
	v, err := tasks.Start(o, nil)
	if err != nil {
		t.Fatal(err)
	}
	for !v.State.Ended() {
		time.Sleep(time.Second)
		v, _ = tasks.Get(o.ID)
	}
	return v
}

func TestCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks,
			f := newTasks(t, object.Listed{Name: "a", Size: 10},
			object.Listed{Name: "b", Size: 20}, object.Listed{Name: "c", Size: 150 << 20},
			object.Listed{Name: "d"}, object.Listed{Name: "e", Size: 5}, object.Listed{Name: "f", Size: 7})
		f.cached["b"], f.bypass["e"] = true, true
		f.errs["a"] = []error{object.ErrBusy, &object.OriginError{Status: 503}} // temporary
		f.errs["f"] = []error{&object.OriginError{Status: 403, Code: "AccessDenied"}}
		v := run(t, tasks, order("x"))
		want := prewarm.Counts{Objects: 6, Fetched: 3, Cached: 1, Refused: 1, Failed: 1, Bytes: 30 + 150<<20}
		if v.State != prewarm.Complete || v.Counts != want || v.Listed != (prewarm.Listed{Objects: 6, Bytes: 42 + 150<<20}) {
			t.Errorf("%+v", v)
		}
		if len(v.Errors) != 1 || v.Errors[0].Key != "f" || !strings.Contains(v.Errors[0].Error, "AccessDenied") {
			t.Errorf("%+v", v.Errors)
		}
	})
}

func TestATaskWaitsUntilAQuotaIsRenewed(t *testing.T) {
	for seconds, want := range map[int]time.Duration{0: time.Second, 300: 5 * time.Minute, 1 << 20: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			tasks, f := newTasks(t, object.Listed{Name: "a", Size: 1})
			f.errs["a"] = []error{&object.OriginError{Status: 429, RetryAfter: seconds}}
			if v := run(t, tasks, order("x")); v.Fetched != 1 || f.reads[1].Sub(f.reads[0]) != want {
				t.Errorf("a 429 with %d s: %d fetched, with reads at %v; want a wait of %v", seconds, v.Fetched, f.reads, want)
			}
		})
	}
}

func TestLimitsPerSecond(t *testing.T) {
	for name, limits := range map[string]prewarm.Limits{
		"requests": {Requests: 5, Bytes: 1 << 30, Concurrency: 8}, "bytes": {Requests: 1000, Bytes: 5 << 20, Concurrency: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var objects []object.Listed
				for i := range 50 {
					objects = append(objects, object.Listed{Name: string(rune('A' + i)), Size: 1 << 20})
				}
				tasks, f := newTasks(t, objects...)
				o := order("x")
				o.Limits = limits
				run(t, tasks, o)
				if took := f.reads[49].Sub(f.reads[0]); took < 9700*time.Millisecond || took > 10*time.Second {
					t.Errorf("50 reads took %v, want 49/5 of a second", took)
				}
			})
		})
	}
}

func TestTasksPauseForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, f := newTasks(t, object.Listed{Name: "a", Size: 10})
		f.setBusy("clients need the memory")
		if _, err := tasks.Start(order("x"), nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		v, _ := tasks.Get("x")
		if len(f.reads) != 0 || v.Nodes[0].Pause != "clients need the memory" {
			t.Errorf("%d reads, %+v", len(f.reads), v)
		}
		f.setBusy("")
		time.Sleep(time.Second)
		if v, _ = tasks.Get("x"); v.State != prewarm.Complete || v.Fetched != 1 || v.Nodes[0].Pause != "" {
			t.Errorf("%+v", v)
		}
	})
}

func TestOneRequestRunsWhileS3HasNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, f := newTasks(t, object.Listed{Name: "a", Size: 10}, object.Listed{Name: "b", Size: 10}, object.Listed{Name: "c", Size: 10})
		f.takes = time.Minute
		f.setBusy(prewarm.S3HasNoRoom)
		v := run(t, tasks, order("x"))
		if v.Fetched != 3 || f.reads[1].Sub(f.reads[0]) < f.takes || f.reads[2].Sub(f.reads[1]) < f.takes {
			t.Errorf("got %+v with reads at %v, want three objects, one at a time", v, f.reads)
		}
	})
}

// Objects that do not fit are refused before one of them is read.
func TestAListLargerThanTheCacheIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, f := newTasks(t, object.Listed{Name: "a", Size: 600}, object.Listed{Name: "b", Size: 600})
		f.disk = 1000
		if v := run(t, tasks, order("x")); v.State != prewarm.Failed || !strings.Contains(v.Reason, "do not fit") || len(f.reads) != 0 {
			t.Errorf("%d reads, %+v", len(f.reads), v)
		}
	})
}

func TestCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, f := newTasks(t, object.Listed{Name: "a", Size: 10})
		f.setBusy("for ever")
		for i := range 16 {
			if _, err := tasks.Start(order(string(rune('a'+i))), nil); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := tasks.Start(order("x"), nil); !errors.Is(err, prewarm.ErrTooMany) {
			t.Errorf("a 17th task: %v", err)
		}
		v, ok := tasks.Cancel("b")
		if !ok || v.State != prewarm.Cancelled || v.Ended == nil {
			t.Errorf("%v, %+v", ok, v)
		}
		f.setBusy("")
		if v := run(t, tasks, order("x")); v.State != prewarm.Complete {
			t.Errorf("the next task: %+v", v)
		}
		if v, _ := tasks.Cancel("x"); v.State != prewarm.Complete {
			t.Errorf("a task that had ended became %+v", v)
		}
		if _, ok := tasks.Cancel("nosuch"); ok {
			t.Error("an unknown task was cancelled")
		}
	})
}
