package inprocess

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

// purgeChecker overwrites, purges and reads objects through random nodes while a test changes
// the cluster. The test fails if an answer is older than the last purge that was complete
// before the request.
type purgeChecker struct {
	c           *testCluster
	targets     atomic.Pointer[[]addresses]
	minVersions [2]atomic.Int64 // by object: the oldest version that an answer may have

	purges, reads, hits atomic.Int64 // completed purges, answers, and answers from a cache
	failed              atomic.Pointer[string]

	stop context.CancelFunc
	runs sync.WaitGroup
}

// addresses holds the two addresses of a node.
type addresses struct{ public, admin string }

// startPurgeChecker starts a checker that runs until the cluster stops.
func (c *testCluster) startPurgeChecker() *purgeChecker {
	a := &purgeChecker{c: c}
	c.OnChange = a.setNodes
	a.setNodes()
	ctx, stop := context.WithCancel(context.Background())
	a.stop = stop
	for object := range a.minVersions {
		a.c.write(a.key(object), 0)
		a.runs.Go(func() { a.overwrite(ctx, object) })
	}
	for range 3 {
		a.runs.Go(func() { a.read(ctx) })
	}
	c.T.Cleanup(func() { a.end(c.T) })
	return a
}

// end stops the checker and reports its counts.
func (a *purgeChecker) end(t *testing.T) {
	a.stop()
	a.runs.Wait()
	if why := a.failed.Load(); why != nil {
		t.Error(*why)
	}
	if a.hits.Load() == 0 {
		t.Error("no answer came from the cache, so nothing was tested")
	}
	t.Logf("%d purges complete, %d answers, %d of them hits", a.purges.Load(), a.reads.Load(), a.hits.Load())
}

// setNodes updates the list of running nodes.
func (a *purgeChecker) setNodes() {
	var targets []addresses
	for _, i := range a.c.Running() {
		targets = append(targets, addresses{a.c.Address(i), a.c.AdminAddress(i)})
	}
	a.targets.Store(&targets)
}

// waitForMore waits until the cluster, in its current state, has completed more purges and
// answered more reads.
func (a *purgeChecker) waitForMore(t *testing.T) {
	t.Helper()
	purges, reads := a.purges.Load(), a.reads.Load()
	testkit.Until(t, "purges are complete and reads answered", func() bool {
		return a.failed.Load() != nil || a.purges.Load() >= purges+4 && a.reads.Load() >= reads+50
	})
	if why := a.failed.Load(); why != nil {
		t.Fatal(*why)
	}
}

func (a *purgeChecker) key(object int) string { return fmt.Sprintf("audited-%d", object) }

// pickNode waits a moment and picks a node; false if ctx has ended.
func (a *purgeChecker) pickNode(ctx context.Context) (addresses, bool) {
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return addresses{}, false
		}
		if targets := *a.targets.Load(); len(targets) > 0 {
			return targets[rand.IntN(len(targets))], true
		}
	}
}

func (a *purgeChecker) overwrite(ctx context.Context, object int) {
	for n := int64(1); ; n++ {
		at, ok := a.pickNode(ctx)
		if !ok {
			return
		}
		a.c.write(a.key(object), int(n))
		body := fmt.Sprintf(`{"bucket": %q, "key": %q, "wait": "10s"}`, bucket, a.key(object))
		status, text, err := a.c.tryPost(ctx, at.admin, purgePath, body)
		var p admin.Purge
		if err != nil || status != http.StatusOK || json.Unmarshal([]byte(text), &p) != nil || !p.Complete {
			continue // the purge is not complete: the node stopped, or there is no quorum
		}
		a.minVersions[object].Store(n)
		a.purges.Add(1)
	}
}

func (a *purgeChecker) read(ctx context.Context) {
	for {
		at, ok := a.pickNode(ctx)
		if !ok {
			return
		}
		object := rand.IntN(len(a.minVersions))
		minVersion := a.minVersions[object].Load()
		n, hit, err := a.request(ctx, at, a.key(object))
		if err != nil {
			continue // a failed read is not a wrong answer
		}
		a.reads.Add(1)
		if hit {
			a.hits.Add(1)
		}
		if int64(n) < minVersion {
			why := fmt.Sprintf("%s gives version %d of %s after a purge of version %d was complete",
				at.public, n, a.key(object), minVersion)
			a.failed.CompareAndSwap(nil, &why)
		}
	}
}

func (a *purgeChecker) request(ctx context.Context, at addresses, key string) (n int, hit bool, err error) {
	response, err := web.Open(ctx, a.c.Client.Do, http.MethodGet, "http://"+at.public+"/"+bucket+"/"+key)
	if err != nil {
		return 0, false, err
	}
	defer response.Body.Close()
	n, err = versionOf(key, response)
	return n, response.Header.Get("X-Cache") == "HIT", err
}
