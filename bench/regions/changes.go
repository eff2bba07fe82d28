package regions

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"rookery/internal/e2e/nodes"
	"rookery/internal/e2e/reads"
	"rookery/internal/pattern"
)

const (
	changing      = 10                     // objects that are overwritten
	changeEvery   = 200 * time.Millisecond // one of them
	replicatedIn  = 300 * time.Millisecond // until the other regions have the new version
	changingBytes = 100 << 10
)

// changes overwrites objects at the first replica and purges them, while clients read them. A read that
// begins after a purge, or after another read, must return this version or a later one.
type changes struct {
	w       *world
	stop    context.CancelFunc
	running sync.WaitGroup
	err     error // of a purge

	mu             sync.Mutex
	least          [changing]int // the version that a new read must return
	checked, older int
}

// startChanges begins to read. While the first replica fails nothing can be written, so then writes is
// false.
func (w *world) startChanges(ctx context.Context, writes bool) *changes {
	ctx, stop := context.WithCancel(ctx)
	c := &changes{w: w, stop: stop}
	for i := range changing {
		if c.least[i] = w.changed[i]; c.least[i] == 0 {
			c.write(i, w.regions...)
		}
		w.put(object(i, w.changed[i]), w.regions...)
	}
	if writes {
		c.running.Go(func() { c.writeAll(ctx) })
	}
	c.running.Go(func() { c.readAll(ctx) })
	return c
}

// end returns how many reads were checked, and how many returned an older version.
func (c *changes) end() (checked, older int) {
	c.stop()
	c.running.Wait()
	return c.checked, c.older
}

func object(i, version int) pattern.Object {
	key := fmt.Sprintf("changing/%d", i)
	return pattern.Object{Bucket: bucket, Key: key, Version: strconv.Itoa(version), Size: changingBytes}
}

// write puts the next version of an object.
func (c *changes) write(i int, to ...*region) (version int) {
	c.w.changed[i]++
	c.w.put(object(i, c.w.changed[i]), to...)
	return c.w.changed[i]
}

func (c *changes) writeAll(ctx context.Context) {
	for n := 0; nodes.Pause(ctx, changeEvery) == nil; n++ {
		i := n % changing
		version := c.write(i, c.w.regions[0])
		c.running.Go(func() {
			_ = nodes.Pause(ctx, replicatedIn) // at the end at once
			c.w.put(object(i, version), c.w.regions[1:]...)
		})
		if err := c.purge(ctx, i); err != nil {
			if ctx.Err() == nil {
				c.err = err
			}
			return
		}
		c.atLeast(i, version)
	}
}

func (c *changes) purge(ctx context.Context, i int) error {
	order := strings.NewReader(fmt.Sprintf(`{"bucket": "b", "key": "changing/%d", "wait": "10s"}`, i))
	url := "http://" + c.w.node.Admin + "/admin/cache/purge"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, order)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer bench")
	response, err := c.w.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New("purge: " + response.Status)
	}
	return nil
}

func (c *changes) atLeast(i, version int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.least[i] = max(c.least[i], version)
}

func (c *changes) readAll(ctx context.Context) {
	for n := 0; nodes.Pause(ctx, changeEvery/4) == nil; n++ {
		c.running.Go(func() { c.read(ctx, n%changing) })
	}
}

func (c *changes) read(ctx context.Context, i int) {
	c.mu.Lock()
	least := c.least[i]
	c.mu.Unlock()
	version := 0
	class, _, _ := reads.Check(ctx, c.w, reads.Request{
		Path: "/b/" + object(i, 1).Key, To: changingBytes, Size: changingBytes,
		Version: func(etag string) (pattern.Object, bool) {
			o, ok := c.w.version(etag)
			version, _ = strconv.Atoi(o.Version) // of a version that write has made
			return o, ok
		},
	})
	if class != reads.Whole {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checked++
	if version < least {
		c.older++
	}
	c.least[i] = max(c.least[i], version)
}
