package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/internal/purge"
)

const prewarmPath = "/admin/cache/prewarm"

// Prewarm fills the cache before clients ask for the objects.
type Prewarm interface {
	// NewList begins a list of keys for the task with that ID.
	NewList(id string) (*prewarm.KeyList, error)
	// Start begins a task, and closes the list of keys, which may be nil. The errors are prewarm.ErrTooMany and
	// those of the disk.
	Start(order prewarm.Order, keys *prewarm.KeyList) (prewarm.Task, error)
	All() []prewarm.Task
	Get(id string) (task prewarm.Task, ok bool)
	Cancel(id string) (task prewarm.Task, ok bool)
}

// PrewarmTasks is the answer of GET /admin/cache/prewarm/tasks, with the newest task first.
type PrewarmTasks struct {
	Tasks []PrewarmTask `json:"tasks"`
}

// PrewarmTask is a task in any response.
type PrewarmTask struct {
	prewarm.Task
	// Warnings are about names that look like mistakes, and about objects that the task has not found or not cached.
	// Only the response to the request that starts the task has those about its keys.
	Warnings []string `json:"warnings,omitempty"`
}

// taskView adds the warnings to a task. keys are the first keys of its request, if they are still known.
func (h *handler) taskView(ctx context.Context, t *prewarm.Task, keys []string) PrewarmTask {
	t.Reason = plainly(t.Reason)
	for i := range t.Errors {
		t.Errors[i].Error = plainly(t.Errors[i].Error)
	}
	q := prewarmRequest{order: t.Order, firstKeys: keys}
	if t.Listed.Objects > 0 { // a prefix that matches names is no mistake
		q.order.Prefix = ""
	}
	return PrewarmTask{Task: *t, Warnings: slices.Concat(
		blankWarnings(true, q.order.Prefix), blankWarnings(false, keys...),
		h.prewarmWarnings(ctx, &q), resultWarnings(t),
	)}
}

// resultWarnings returns the ways in which a task has done less than its state suggests.
func resultWarnings(t *prewarm.Task) (warnings []string) {
	switch isEmpty := t.State == prewarm.Complete && t.Listed.Objects == 0; {
	case isEmpty && t.Filter != nil:
		warnings = append(warnings, "no object matches the patterns")
	case isEmpty && t.Prefix != "":
		warnings = append(warnings, fmt.Sprintf("no name in the bucket begins with %q", t.Prefix))
	}
	if t.Failed > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d objects could not be read", t.Failed, t.Listed.Objects))
	}
	if t.Refused > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d objects may not be cached, so each read of them goes to S3",
			t.Refused, t.Listed.Objects))
	}
	if t.Unknown > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d objects count as not cached, because a node did not answer",
			t.Unknown, t.Listed.Objects))
	}
	return warnings
}

// prewarm answers POST /admin/cache/prewarm.
func (h *handler) prewarm(w http.ResponseWriter, r *http.Request) {
	err := noQuery(r)
	var q prewarmRequest
	if err == nil {
		q, err = h.readPrewarm(w, r)
	}
	if err != nil {
		q.drop()
		refuseRequest(w, err)
		return
	}
	key := object.Key{Bucket: q.order.ManifestBucket, Name: q.order.Manifest}
	if key.Name != "" && !mayRead(r.Context(), key) {
		forbidden(w, key)
		return
	}
	task, err := h.Prewarm.Start(q.order, q.keys)
	switch {
	case errors.Is(err, prewarm.ErrTooMany):
		writeError(w, http.StatusTooManyRequests, codeTooMany, err.Error())
	case err != nil:
		h.Log.Error("starting to prewarm failed", "bucket", q.order.Bucket, "err", err)
		writeError(w, http.StatusServiceUnavailable, codeUnavailable, err.Error())
	default:
		v, prefix := h.taskView(r.Context(), &task, q.firstKeys), task.Prefix
		scope := purge.Scope{Kind: purge.Prefix, Bucket: task.Bucket, Name: prefix}
		if len(v.Warnings) > 0 && prefix != "" && h.isListed(r.Context(), scope) {
			v.Warnings = resultWarnings(&task)
		}
		writeJSON(w, http.StatusAccepted, v)
	}
}

// refuseRequest answers a request that starts no task or purge.
func refuseRequest(w http.ResponseWriter, err error) {
	if errors.Is(err, errMayNotList) || errors.Is(err, errForeign) {
		writeError(w, http.StatusForbidden, codeForbidden, err.Error())
		return
	}
	badRequest(w, err)
}

// prewarmTasks answers GET /admin/cache/prewarm/tasks.
func (h *handler) prewarmTasks(w http.ResponseWriter, r *http.Request) {
	if err := noQuery(r); err != nil {
		badRequest(w, err)
		return
	}
	v := PrewarmTasks{Tasks: []PrewarmTask{}}
	sees := taskSight(r.Context())
	for _, task := range h.Prewarm.All() {
		if sees(&task.Order) {
			v.Tasks = append(v.Tasks, h.taskView(r.Context(), &task, nil))
		}
	}
	writeJSON(w, http.StatusOK, v)
}

// prewarmTask answers GET and DELETE /admin/cache/prewarm/{id}.
func (h *handler) prewarmTask(w http.ResponseWriter, r *http.Request) {
	if err := noQuery(r); err != nil {
		badRequest(w, err)
		return
	}
	id := strings.TrimPrefix(r.URL.Path, prewarmPath+"/")
	task, ok := h.Prewarm.Get(id)
	ok = ok && taskSight(r.Context())(&task.Order)
	if ok && r.Method == http.MethodDelete {
		task, ok = h.Prewarm.Cancel(id)
	}
	if !ok {
		writeError(w, http.StatusNotFound, codeUnknownTask,
			fmt.Sprintf("no prewarming task %q is known: it may have ended long ago", id))
		return
	}
	writeJSON(w, http.StatusOK, h.taskView(r.Context(), &task, nil))
}

// taskSight returns a function that reports whether the sender of a request may see a task. Its counts and
// errors tell which objects exist, and the errors contain lines of its manifest.
func taskSight(ctx context.Context) func(*prewarm.Order) bool {
	sees := sight(ctx)
	return func(o *prewarm.Order) bool {
		manifest := object.Key{Bucket: o.ManifestBucket, Name: o.Manifest}
		return sees(o.Bucket) && (o.Manifest == "" || sees(o.ManifestBucket) && mayRead(ctx, manifest))
	}
}
