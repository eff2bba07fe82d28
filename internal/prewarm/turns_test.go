package prewarm_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/internal/testkit"
)

// folders returns so many objects of a size in each folder.
func folders(each int, size int64, names ...string) (all []object.Listed) {
	for _, name := range names {
		for i := range each {
			all = append(all, object.Listed{Name: fmt.Sprintf("%s/%04d", name, i), Size: size})
		}
	}
	return all
}

// startKeys starts a task of a token for some objects, which needs no list from S3.
func startKeys(t *testing.T, tasks *prewarm.Tasks, token string, limits prewarm.Limits, objects []object.Listed) {
	t.Helper()
	o := order(token)
	o.Token, o.Limits = token, limits
	keys, err := tasks.NewList(o.ID)
	testkit.Must(t, err)
	for _, one := range objects {
		testkit.Must(t, keys.Add(one.Name))
	}
	_, err = tasks.Start(o, keys)
	testkit.Must(t, err)
}

func TestASlowTaskDelaysNoOtherToken(t *testing.T) {
	for name, slow := range map[string]prewarm.Limits{
		"few requests": {Requests: 1, Bytes: 100 << 20, Concurrency: 8},
		"few bytes":    {Requests: 200, Bytes: 64 << 10, Concurrency: 64},
		"one at once":  {Requests: 1, Bytes: 64 << 10, Concurrency: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			large, small := folders(100, 1<<20, "ml"), folders(200, 100, "shop")
			tasks, _ := newTasks(t, slices.Concat(large, small)...)
			startKeys(t, tasks, "ml", slow, large)
			time.Sleep(5 * time.Second)
			startKeys(t, tasks, "shop", prewarm.DefaultLimits, small)
			time.Sleep(2 * time.Second)
			if got, _ := tasks.Get("shop"); got.State != prewarm.Complete {
				t.Errorf("%s: after 2 s the other token has %d of 200 objects, want all, which take 1 s", name, got.Objects)
			}
		})
	}
}

func TestLongReadsBlockNoOtherToken(t *testing.T) {
	for _, hangs := range []string{"ml/", ""} {
		synctest.Test(t, func(t *testing.T) {
			large, small := folders(100, 4<<20, "ml"), folders(3, 100, "shop")
			tasks, f := newTasks(t, slices.Concat(large, small)...)
			f.hangs = hangs
			limits := prewarm.Limits{Requests: 200, Bytes: 200_000, Concurrency: 8}
			startKeys(t, tasks, "ml", limits, large)
			time.Sleep(time.Second)
			startKeys(t, tasks, "shop", limits, small)
			time.Sleep(2 * time.Second)
			if got, _ := tasks.Get("shop"); got.State != prewarm.Complete {
				t.Errorf("reads of %q hang: after 2 s the other token has %d of 3 objects, want all", hangs, got.Objects)
			}
		})
	}
}

func TestTokensShareTheLimitsOfOneTask(t *testing.T) {
	for name, limits := range map[string]prewarm.Limits{
		"requests": {Requests: 30, Bytes: 100 << 30, Concurrency: 8},
		"bytes":    {Requests: 10_000, Bytes: 3 << 20, Concurrency: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			const size = 3 << 20 / 30
			tokens := []string{"a", "b", "c"}
			tasks, _ := newTasks(t, folders(400, size, tokens...)...)
			for _, token := range tokens {
				startKeys(t, tasks, token, limits, folders(400, size, token))
			}
			time.Sleep(10 * time.Second)
			for _, token := range tokens {
				if got, _ := tasks.Get(token); got.Objects < 90 || got.Objects > 110 {
					t.Errorf("%s: the token %s has read %d objects in 10 s, want a third of 300", name, token, got.Objects)
				}
			}
		})
	}
}

func TestEachTokenHasItsOwnPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, f := newTasks(t, folders(1, 1, "a")...)
		f.setBusy("clients") // no task ends
		for _, kind := range []prewarm.Order{{Token: "ml"}, {Token: "ml", OnlyCheck: true}, {Token: "shop"}, {}} {
			for i := range 17 {
				o := order(fmt.Sprint(kind.Token, kind.OnlyCheck, i))
				o.Token, o.OnlyCheck = kind.Token, kind.OnlyCheck
				if _, err := tasks.Start(o, nil); errors.Is(err, prewarm.ErrTooMany) != (i == 16) {
					t.Errorf("task %s: got %v, want room for 16", o.ID, err)
				}
			}
		}
	})
}

func TestAWaitingTaskSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := folders(100, 1, "a")
		tasks, _ := newTasks(t, objects...)
		startKeys(t, tasks, "ml", prewarm.Limits{Requests: 1, Bytes: 1 << 20, Concurrency: 1}, objects)
		second := order("second")
		second.Token = "ml"
		synctest.Wait()
		_, err := tasks.Start(second, nil)
		testkit.Must(t, err)
		time.Sleep(5 * time.Second)
		if got, _ := tasks.Get("second"); got.State != prewarm.Waiting || !strings.Contains(got.Nodes[0].Pause, "same token") {
			t.Errorf("got %s with %+v, want a task that waits for the first one", got.State, got.Nodes)
		}
	})
}

func TestOneTokensTasksDoNotPushOutTheResultsOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, _ := newTasks(t, folders(1, 1, "a")...)
		for i := range 80 {
			o := order(fmt.Sprint(i))
			if i > 0 {
				o.Token = "busy"
			}
			run(t, tasks, o)
		}
		_, hasFirst := tasks.Get("0")
		if _, hasSecond := tasks.Get("1"); !hasFirst || hasSecond || len(tasks.All()) != 51 {
			t.Errorf("of %d tasks, the first is kept: %v, and the second: %v; want 51, true and false",
				len(tasks.All()), hasFirst, hasSecond)
		}
	})
}
