package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// zones is an API server with the StatefulSets a, b and c of one pod each. An evicted pod goes through
// its states, one for each list of the pods, and stays in the last.
type zones struct {
	mu       sync.Mutex
	pods     map[string][]string // the states to come, as for newPod
	comeback []string            // the states of an evicted pod
	refusals int                 // of the PodDisruptionBudget, before it allows an eviction
	events   []string
}

func newZones(comeback ...string) *zones {
	return &zones{pods: map[string][]string{"a-0": {"old ready"}, "b-0": {"old ready"}, "c-0": {"old ready"}}, comeback: comeback}
}

func (z *zones) rollout(t *testing.T, timeout time.Duration) *Rollout {
	api := http.NewServeMux()
	handle := func(pattern string, answer func(r *http.Request) (status int, body any)) {
		api.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			z.mu.Lock()
			defer z.mu.Unlock()
			status, body := answer(r)
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(body)
		})
	}
	const set = "/apis/apps/v1/namespaces/n/statefulsets/{name}"
	handle("GET "+set, func(r *http.Request) (int, any) { return http.StatusOK, newSet(r.PathValue("name"), 1) })
	handle("GET /api/v1/namespaces/n/pods", z.list)
	handle("POST /api/v1/namespaces/n/pods/{name}/eviction", z.evict)
	return &Rollout{
		Client: serve(t, api), Namespace: "n", Sets: []string{"a", "b", "c"}, Selector: "app=r", Timeout: timeout, Progress: io.Discard,
	}
}

func (z *zones) list(r *http.Request) (int, any) {
	if r.FormValue("labelSelector") != "app=r" {
		return http.StatusBadRequest, nil
	}
	var pods []pod
	for name, states := range z.pods {
		if len(states) > 1 {
			states = states[1:]
			z.pods[name] = states
			z.events = append(z.events, name+" "+states[0])
		}
		if states[0] != "gone" {
			pods = append(pods, newPod(name+" "+states[0]))
		}
	}
	return http.StatusOK, map[string]any{"items": pods}
}

func (z *zones) evict(r *http.Request) (int, any) {
	var eviction struct {
		DeleteOptions struct{ Preconditions struct{ UID string } }
	}
	name := r.PathValue("name")
	if err := json.NewDecoder(r.Body).Decode(&eviction); err != nil || eviction.DeleteOptions.Preconditions.UID != name+"old" {
		return http.StatusConflict, nil
	}
	if z.refusals > 0 {
		z.refusals--
		return http.StatusTooManyRequests, nil
	}
	z.pods[name] = slices.Concat(z.pods[name][:1], z.comeback)
	z.events = append(z.events, "evict "+name)
	return http.StatusCreated, nil
}

func (z *zones) history() []string {
	z.mu.Lock()
	defer z.mu.Unlock()
	return slices.Clone(z.events)
}

func TestRolloutReplacesOnePodAtATime(t *testing.T) {
	z := newZones("old stopping", "gone", "new down", "new ready")
	z.refusals = 2
	if err := z.rollout(t, time.Minute).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, name := range []string{"a-0", "b-0", "c-0"} {
		want = append(want, "evict "+name, name+" old stopping", name+" gone", name+" new down", name+" new ready")
	}
	if got := z.history(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestRolloutStopsAtAPodThatDoesNotBecomeReady(t *testing.T) {
	z := newZones("new down")
	err := z.rollout(t, 50*time.Millisecond).Run(t.Context())
	got := z.history()
	if !strings.Contains(fmt.Sprint(err), "pod a-0 is not ready") || !slices.Equal(got, []string{"evict a-0", "a-0 new down"}) {
		t.Errorf("%v after %q", err, got)
	}
}

func TestRolloutEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	z := newZones("new ready")
	if err := z.rollout(t, time.Hour).Run(ctx); err == nil || len(z.history()) > 0 {
		t.Errorf("%v after %q", err, z.history())
	}
}
