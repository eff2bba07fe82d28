package kubernetes

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// Rollout replaces the outdated pods of several StatefulSets that have updateStrategy OnDelete.
// Kubernetes would roll each of them on its own, and so stop a pod of each at the same time.
type Rollout struct {
	Client    *Client
	Namespace string
	Sets      []string      // the names of the StatefulSets
	Selector  string        // the labels of all their pods
	Timeout   time.Duration // for each pod
	Progress  io.Writer     // gets a line for each eviction and each new reason to wait
}

// Run evicts one outdated pod after another, each when all others are ready. It returns when all pods
// are up to date and ready. If a new pod does not become ready, Run fails and leaves the others alone.
// It keeps no state, so another Run continues where one has ended.
func (r *Rollout) Run(ctx context.Context) error {
	for done := false; !done; {
		reported := ""
		err := r.Client.retry(ctx, r.Timeout, func() (err error) {
			if done, err = r.evictNext(ctx); err != nil && err.Error() != reported {
				reported = err.Error()
				fmt.Fprintln(r.Progress, "waiting:", reported)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("the rollout has stopped, and evicts no more pods: %w", err)
		}
	}
	fmt.Fprintln(r.Progress, "all pods are up to date and ready")
	return nil
}

// evictNext evicts the next pod, or reports that none is left. An error is a reason to wait.
func (r *Rollout) evictNext(ctx context.Context) (done bool, err error) {
	sets := make([]statefulSet, len(r.Sets))
	for i, name := range r.Sets {
		if err := r.Client.call(ctx, http.MethodGet, r.setPath(name), nil, &sets[i]); err != nil {
			return false, err
		}
	}
	var pods struct{ Items []pod }
	selected := r.podsPath() + "?labelSelector=" + url.QueryEscape(r.Selector)
	if err := r.Client.call(ctx, http.MethodGet, selected, nil, &pods); err != nil {
		return false, err
	}
	next, err := nextPod(sets, pods.Items)
	if err != nil {
		return false, err
	}
	if next == nil {
		return true, nil
	}
	return false, r.evict(ctx, next.Metadata)
}

// evict stops a pod unless the PodDisruptionBudget forbids it, as it does while a machine is drained.
func (r *Rollout) evict(ctx context.Context, pod metadata) error {
	eviction := map[string]any{
		"apiVersion": "policy/v1", "kind": "Eviction",
		"metadata": map[string]string{"name": pod.Name},
		// The UID protects a newer pod of the same name.
		"deleteOptions": map[string]any{"preconditions": map[string]string{"uid": pod.UID}},
	}
	err := r.Client.call(ctx, http.MethodPost, r.podsPath()+"/"+url.PathEscape(pod.Name)+"/eviction", eviction, nil)
	if err != nil {
		return err
	}
	fmt.Fprintln(r.Progress, "evicted", pod.Name)
	return nil
}

func (r *Rollout) setPath(name string) string {
	return "/apis/apps/v1/namespaces/" + url.PathEscape(r.Namespace) + "/statefulsets/" + url.PathEscape(name)
}

func (r *Rollout) podsPath() string {
	return "/api/v1/namespaces/" + url.PathEscape(r.Namespace) + "/pods"
}
