package yatagarasu

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/prewarm"
)

// prewarm answers POST /admin/cache/prewarm.
func (f *Facade) prewarm(w http.ResponseWriter, r *http.Request) {
	var task prewarm.Task
	body := &translatedBody{w: w, body: r.Body, translate: translateOrder}
	if f.callAdmin(r, http.MethodPost, "/admin/cache/prewarm", nil, body).read(w, &task) {
		write(w, http.StatusCreated, fields{"status": "success", "task_id": task.ID, "message": "Prewarm task created"})
	}
}

// translateOrder translates the body of a prewarm request. What Rookery cannot do stays in it, so that Rookery
// refuses the request by that field's name: the task would read more than its sender wants. Values are not
// decoded, because Rookery checks their text.
func translateOrder(body []byte) []byte {
	var order map[string]json.RawMessage
	if json.Unmarshal(body, &order) != nil || order == nil {
		return body
	}
	if path, isGiven := order["path"]; isGiven {
		delete(order, "path")
		if prefix := strings.Replace(string(path), `"/`, `"`, 1); prefix != `""` {
			order["prefix"] = json.RawMessage(prefix)
		}
	}
	for name, value := range order {
		if string(value) == "null" || name == "recursive" && string(value) == "true" {
			delete(order, name)
		}
	}
	translated, err := json.Marshal(order)
	if err != nil {
		return body
	}
	return translated
}

// tasks answers GET /admin/cache/prewarm/tasks.
func (f *Facade) tasks(w http.ResponseWriter, r *http.Request) {
	var all admin.PrewarmTasks
	if !f.callAdmin(r, http.MethodGet, "/admin/cache/prewarm/tasks", nil, nil).read(w, &all) {
		return
	}
	list := make([]fields, len(all.Tasks))
	for i := range all.Tasks {
		list[i] = taskView(&all.Tasks[i].Task)
	}
	write(w, http.StatusOK, fields{"tasks": list})
}

// task answers GET /admin/cache/prewarm/status/{id}.
func (f *Facade) task(w http.ResponseWriter, r *http.Request) {
	var task prewarm.Task
	id := strings.TrimPrefix(r.URL.Path, taskPath)
	if f.callAdmin(r, http.MethodGet, "/admin/cache/prewarm/"+id, nil, nil).read(w, &task) {
		write(w, http.StatusOK, taskView(&task))
	}
}

// cancel answers DELETE /admin/cache/prewarm/{id}.
func (f *Facade) cancel(w http.ResponseWriter, r *http.Request) {
	var task prewarm.Task
	switch a := f.callAdmin(r, http.MethodDelete, r.URL.Path, nil, nil); {
	case !a.read(w, &task):
	case task.State == prewarm.Complete || task.State == prewarm.Failed:
		a.fail(w, http.StatusConflict, fields{"message": "The task has ended"})
	default:
		write(w, http.StatusOK, fields{"status": "cancelled"})
	}
}

// states are Yatagarasu's names for the states of a task.
var states = map[prewarm.State]string{
	prewarm.Listing: "running", prewarm.Waiting: "pending", prewarm.Warming: "running",
	prewarm.Complete: "completed", prewarm.Cancelled: "cancelled", prewarm.Failed: "failed",
}

func taskView(t *prewarm.Task) fields {
	v := fields{
		"id": t.ID, "bucket": t.Bucket, "path": t.Prefix, "status": states[t.State],
		"options":       fields{"recursive": true, "max_depth": nil, "max_files": nil},
		"files_scanned": t.Listed.Objects, "files_cached": t.Fetched + t.Cached, "bytes_cached": t.Bytes,
		"created_at": systemTime(t.Created), "start_time": systemTime(t.Created), "end_time": nil, "error_message": nil,
	}
	if t.Ended != nil {
		v["end_time"] = systemTime(*t.Ended)
	}
	if t.Reason != "" {
		v["error_message"] = t.Reason
	}
	return v
}

// systemTime is a time as Rust programs write it.
func systemTime(t time.Time) fields {
	return fields{"secs_since_epoch": t.Unix(), "nanos_since_epoch": t.Nanosecond()}
}
