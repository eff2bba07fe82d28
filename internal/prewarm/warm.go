package prewarm

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// task is an order and what this node does for it. Safe for concurrent use.
type task struct {
	*Tasks
	order    Order
	requests *rateLimit
	bytes    *rateLimit
	turns    *turns
	lane     chan struct{} // the token's element of Tasks.walking
	running  atomic.Int32  // the requests that awaitRoom has let pass
	ctx      context.Context
	cancel   context.CancelFunc

	ready chan struct{} // closed when this node has the list, or the task has ended

	mu      sync.Mutex // guards the fields below
	state   State
	reason  string
	listed  Listed
	own     Share
	began   time.Time // when it began to read
	ended   time.Time
	hasList bool
	walked  *division         // the last one for which this node has read its share; nil for none
	others  map[string]Record // by node
}

// lookInterval is the time between two checks whether other nodes have made progress.
const lookInterval = 250 * time.Millisecond

// run does this node's part of the task. l is nil if the list has to be made or copied.
func (t *task) run(l *list) {
	t.log.Info("prewarming has started", "task", t.order.ID, "bucket", t.order.Bucket, "prefix", t.order.Prefix)
	state, err := Complete, t.warm(l)
	if t.Tasks.ctx.Err() != nil {
		return // the node is closing, and the others go on
	}
	if err != nil {
		state = Failed
	}
	t.end(state, err)
	v := t.view()
	t.log.Info("prewarming has ended", "task", v.ID, "state", string(v.State), "reason", v.Reason, "objects", v.Objects,
		"fetched", v.Fetched, "failed", v.Failed, "bytes", v.Bytes, "seconds", int64(v.Ended.Sub(v.Created).Seconds()))
}

// end ends the task, unless it has ended already.
func (t *task) end(s State, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state.Ended() {
		return
	}
	t.state, t.ended, t.own.Pause = s, time.Now(), ""
	if !t.hasList {
		close(t.ready)
	}
	t.hasList = false
	if err != nil {
		t.reason = err.Error()
	}
	t.cancel()
}

func (t *task) isEnded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state.Ended()
}

// warm obtains the list, and reads this node's share of the objects. When the division has changed, it reads what
// this node has got. It returns when all nodes have read their shares.
func (t *task) warm(l *list) (err error) {
	if l == nil {
		if l, err = t.obtainList(); err != nil {
			return fmt.Errorf("list the objects: %w", err)
		}
	}
	defer l.remove()
	t.setReady()
	if t.order.OnlyCheck {
		return t.check(l)
	}
	var former []*division
	for {
		d := t.division()
		if err := t.walk(l, d, former); err != nil {
			return err
		}
		former = append(former, d)
		for t.division().equals(d) {
			if t.allHaveWalked(d) {
				return nil
			}
			if err := pause.For(t.ctx, lookInterval); err != nil {
				return err
			}
		}
	}
}

// setReady says that this node has the list.
func (t *task) setReady() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.state.Ended() {
		t.hasList = true
		close(t.ready)
	}
}

// walk reads this node's share of the objects, without what it had in former divisions.
func (t *task) walk(l *list, d *division, former []*division) error {
	t.setState(Waiting)
	if len(t.lane) > 0 {
		t.setPause("another task of the same token comes first")
	}
	select {
	case t.lane <- struct{}{}:
		defer func() { <-t.lane }()
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
	defer t.rates.join(&t.order.Limits)()
	t.setPause("")
	t.setState(Warming)
	isOwn := func(name string, extent int64) bool {
		key := t.key(name)
		return d.isOwn(key, extent) && !hadOwn(former, key, extent)
	}
	if err := t.readAll(l, isOwn); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.walked = d
	return nil
}

// readAll reads the extents of a list's objects for which isOwn is true, several objects at a time.
func (t *task) readAll(l *list, isOwn owns) error {
	objects := make(chan object.Listed)
	var readers sync.WaitGroup
	for range t.order.Concurrency {
		readers.Go(func() {
			for o := range objects {
				got, err := t.read(o, isOwn)
				if t.ctx.Err() == nil {
					t.count(&o, got, err, isOwn(o.Name, 0))
				}
			}
		})
	}
	err := l.each(t.ctx, func(o object.Listed) error {
		if !slices.ContainsFunc(extents(o.Size), func(e int64) bool { return isOwn(o.Name, e) }) {
			return nil
		}
		if err := t.checkRead(l); err != nil {
			return err
		}
		select {
		case objects <- o:
			return nil
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	})
	close(objects)
	readers.Wait()
	return err
}

// checkRead returns an error if a list without sizes turns out to be larger than this node's part of the cache.
func (t *task) checkRead(l *list) error {
	most := t.node.DiskBytes()
	if share := t.node.Ring().Share(t.name); share > 0 {
		most = int64(math.Round(float64(most) * share))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.Unsized > 0 && t.own.Bytes > most {
		return fmt.Errorf("the objects do not fit into the cache: "+
			"%s has read %d bytes for %d objects, and its disk has %d (cache.disk); choose fewer keys",
			t.name, t.own.Bytes, t.own.Objects, most)
	}
	return nil
}

func (t *task) setState(s State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state.Ended() {
		return
	}
	t.state = s
	if s == Warming && t.began.IsZero() {
		t.began = time.Now()
	}
}

func (t *task) setPause(why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.own.Pause = why
}

func (t *task) countBytes(n int) {
	t.met.bytes.Add(n)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.own.Bytes += int64(n)
}

// count adds an object that the node is done with. The owner of its first extent counts it, and the others only
// their failures.
func (t *task) count(o *object.Listed, r result, err error, isFirst bool) {
	if !isFirst && r != failed {
		return
	}
	t.met.objects[r].Inc()
	t.mu.Lock()
	defer t.mu.Unlock()
	c := &t.own.Counts
	if isFirst {
		c.Objects++
	}
	*[results]*int64{fetched: &c.Fetched, cached: &c.Cached, refused: &c.Refused, failed: &c.Failed}[r]++
	if r == failed && len(t.own.Errors) < maxFailures {
		t.own.Errors = append(t.own.Errors, Failure{Key: o.Name, Error: err.Error(), Node: t.name})
	}
}
