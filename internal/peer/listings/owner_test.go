package listings

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

func TestOwnersOfLists(t *testing.T) {
	for name, k := range map[string]struct {
		owner    *testNode
		err      error
		waited   time.Duration // for two lists
		requests int
	}{
		"healthy": {&testNode{}, nil, 0, 2},
		"slow S3": {&testNode{s3Delay: 29 * time.Second}, nil, 58 * time.Second, 12},
		"stuck":   {&testNode{s3Delay: time.Minute, isStuck: true}, object.ErrUnreachable, maxPageWait, 2},
		"silent":  {&testNode{delay: time.Minute}, object.ErrUnreachable, ownerTimeout, 1},
		"busy":    {&testNode{isBusy: true}, errNoPage, 0, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := connect(t, k.owner)
				start := time.Now()
				for range 2 {
					sent := time.Now()
					a, err := c.OpenList(t.Context(), "0", object.Query{List: object.List{Prefix: "text"}}, false)
					if !errors.Is(err, k.err) {
						t.Fatalf("got %v, want %v", err, k.err)
					}
					if err != nil {
						continue
					}
					text, err := io.ReadAll(a.Body)
					a.Body.Close()
					if age := sent.Sub(a.Info.Validated); err != nil || string(text) != "text" || a.Length != 4 || age != time.Minute {
						t.Errorf("%q of %d bytes, %v old: %v", text, a.Length, age, err)
					}
				}
				if requests, _ := k.owner.counts(); time.Since(start) != k.waited || requests != k.requests {
					t.Errorf("waited %v for %d requests", time.Since(start), requests)
				}
			})
		})
	}
}
