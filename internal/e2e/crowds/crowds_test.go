package crowds

import (
	"context"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

const (
	// crowd is more than the 1,024 requests and the 1,280 connections that the node accepts.
	crowd = 1300
	// statedBytes is the memory that docs/guide/capacity.md states for the node.
	statedBytes = (memoryMiB+128+8)<<20 + 1280*20<<10
	// stallFor is longer than the time for which any client may stall.
	stallFor    = 11 * time.Second
	hitWithin   = 15 * time.Second
	routeWithin = 30 * time.Second
)

var hit = route{request: "GET /plain/small"}

func TestCrowds(t *testing.T) {
	program := testkit.Env(t, "ROOKERY_CROWDS", "test-crowds")
	w := newWorld(t, program)
	for _, r := range routes {
		t.Run(strings.ReplaceAll(r.name, "/", ""), func(t *testing.T) {
			t.Parallel()
			w.test(t, &r)
		})
	}
}

func (w *world) test(t *testing.T, r *route) {
	node := w.start(t, r.via)
	c := &clients{t: t, address: node.Client, via: r.via, tls: w.tls}
	if strings.HasSuffix(r.request, playlist) {
		r.request = c.mediaPlaylist()
	}
	c.served("the hit before the crowd", &hit, time.Now().Add(routeWithin))
	c.served("the route before the crowd", r, time.Now().Add(routeWithin))
	for number := range crowd {
		c.stall(r, number+1)
	}
	arrived := time.Now()
	testkit.Must(t, nodes.Pause(t.Context(), stallFor))
	c.served("a hit", &hit, arrived.Add(hitWithin))
	hitAfter := time.Since(arrived)
	c.served("the route", r, arrived.Add(routeWithin))
	peak, err := nodes.PeakBytes(node.Pid())
	testkit.Must(t, err)
	t.Logf("%d MiB, a hit after %.0f s, the route after %.0f s", peak>>20, hitAfter.Seconds(), time.Since(arrived).Seconds())
	if peak > statedBytes {
		t.Errorf("the node's memory: got %d MiB, want at most %d", peak>>20, statedBytes>>20)
	}
}

// served repeats a request, as SDKs do, until it succeeds. It returns the response's body.
func (c *clients) served(what string, r *route, until time.Time) string {
	c.t.Helper()
	ctx, cancel := context.WithDeadline(c.t.Context(), until)
	defer cancel()
	for {
		body, err := c.do(ctx, r)
		if err == nil {
			return body
		}
		if nodes.Pause(ctx, 250*time.Millisecond) != nil {
			c.t.Errorf("%s is not served in time: %v", what, err)
			return ""
		}
	}
}

// mediaPlaylist returns the request for the last playlist that the film's master playlist names.
func (c *clients) mediaPlaylist() string {
	c.t.Helper()
	master := c.served("the master playlist", &route{request: "GET " + playlist + longToken()}, time.Now().Add(routeWithin))
	return "GET /films/" + strings.TrimSpace(master[strings.LastIndex(master, "./")+len("./"):])
}
