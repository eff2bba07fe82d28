package traces

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSchedule(t *testing.T) {
	recorded := []request{
		{start: 0, end: 100},
		{start: 10, end: 300},  // waits for nothing
		{start: 120, end: 200}, // 20 after the first
		{start: 300, end: 300}, // with the end of all three
		{start: 305, end: 400}, // 5 after all four
	}
	for name, c := range map[string]struct {
		takes, starts []time.Duration
		total         time.Duration
	}{
		"as recorded":     {[]time.Duration{100, 290, 80, 0, 95}, []time.Duration{0, 10, 120, 300, 305}, 400},
		"fast answers":    {[]time.Duration{1, 1, 1, 1, 1}, []time.Duration{0, 10, 21, 22, 28}, 29},
		"one slow answer": {[]time.Duration{1, 900, 1, 1, 1}, []time.Duration{0, 10, 21, 910, 916}, 917},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, starts := time.Now(), make([]time.Duration, len(recorded))
			total, err := schedule(t.Context(), recorded, func(_ context.Context, i int) error {
				starts[i] = time.Since(began)
				time.Sleep(c.takes[i])
				return nil
			})
			if err != nil || total != c.total || !slices.Equal(starts, c.starts) {
				t.Errorf("%s: starts %d, total %d, %v", name, starts, total, err)
			}
		})
	}
}

func TestScheduleEndsAtTheFirstError(t *testing.T) {
	wrong, sent := errors.New("wrong byte"), 0
	_, err := schedule(t.Context(), []request{{end: 1}, {start: time.Hour, end: time.Hour}}, func(context.Context, int) error {
		sent++
		return wrong
	})
	if !errors.Is(err, wrong) || sent != 1 {
		t.Errorf("%v after %d requests", err, sent)
	}
}
