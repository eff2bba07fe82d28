package admin_test

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"rookery/internal/prewarm"
)

// fakePrewarm keeps the orders, whose tasks never end by themselves.
type fakePrewarm struct {
	tasks     []prewarm.Task
	full      bool
	dir       string // for lists of keys
	cancelled []string
}

func (f *fakePrewarm) NewList(id string) (*prewarm.KeyList, error) { return prewarm.NewList(f.dir, id) }

func (f *fakePrewarm) Start(o prewarm.Order, keys *prewarm.KeyList) (prewarm.Task, error) {
	if keys != nil {
		defer keys.Drop()
		o.Keys = true
	}
	if f.full {
		return prewarm.Task{}, prewarm.ErrTooMany
	}
	f.tasks = append(f.tasks, prewarm.Task{
		Order: o, State: prewarm.Warming, Errors: []prewarm.Failure{{Key: o.Prefix + "x", Error: "404"}},
	})
	return f.tasks[len(f.tasks)-1], nil
}

func (f *fakePrewarm) All() []prewarm.Task { return f.tasks }

func (f *fakePrewarm) Get(id string) (prewarm.Task, bool) {
	for _, t := range f.tasks {
		if t.ID == id {
			return t, true
		}
	}
	return prewarm.Task{}, false
}

func (f *fakePrewarm) Cancel(id string) (prewarm.Task, bool) {
	t, ok := f.Get(id)
	t.State, f.cancelled = prewarm.Cancelled, append(f.cancelled, id)
	return t, ok
}

func TestPrewarm(t *testing.T) {
	f := new(fakePrewarm)
	opts := fixture()
	opts.Prewarm = f
	base := listen(t, opts).URL + "/admin/cache/prewarm"
	res, body := post(t, base, `{"bucket":"public","prefix":"a/","concurrency":3}`)
	var task prewarm.Task
	if err := json.Unmarshal([]byte(body), &task); err != nil || res.StatusCode != http.StatusAccepted {
		t.Fatalf("%v, status %d, %s", err, res.StatusCode, body)
	}
	want := prewarm.Limits{Requests: prewarm.DefaultLimits.Requests, Bytes: prewarm.DefaultLimits.Bytes, Concurrency: 3}
	if task.ID == "" || task.Bucket != "public" || task.Prefix != "a/" || task.Limits != want {
		t.Errorf("%+v", task)
	}
	for _, c := range []struct{ method, path, want string }{
		{"GET", "/tasks", `"tasks":[{"id":"` + task.ID + `",`},
		{"GET", "/" + task.ID, `"state":"warming"`},
		{"DELETE", "/" + task.ID, `"state":"cancelled"`},
	} {
		if res, body := request(t, c.method, base+c.path, "Bearer "+token); res.StatusCode != 200 ||
			!strings.Contains(compact(t, body), c.want) {
			t.Errorf("%s %s: status %d, %s", c.method, c.path, res.StatusCode, body)
		}
	}
	res, body = request(t, "GET", base+"/nosuch", "Bearer "+token)
	checkFailure(t, res, body, 404, "unknown_task", `"nosuch"`)
	res, body = request(t, "GET", base, "Bearer "+token)
	checkFailure(t, res, body, 405, "method_not_allowed", "POST")
	res, body = request(t, "POST", base+"/"+task.ID, "Bearer "+token)
	checkFailure(t, res, body, 405, "method_not_allowed", "DELETE")
	f.full = true
	res, body = post(t, base, `{"bucket":"public"}`)
	checkFailure(t, res, body, 429, "too_many_tasks", "in progress")
}

func TestBadPrewarms(t *testing.T) {
	f := &fakePrewarm{dir: t.TempDir()}
	opts := fixture()
	opts.Prewarm = f
	base := listen(t, opts).URL + "/admin/cache/prewarm"
	for body, message := range map[string]string{
		``:                                "JSON object",
		`{}`:                              `no bucket ""`,
		`{"bucket":"nosuch"}`:             `no bucket "nosuch"`,
		`{"bucket":"public","prefx":"a"}`: `unknown field "prefx"`,
		`{"bucket":"public","prefix":"a","keys":["b"]}`:                        "give one of",
		`{"bucket":"public","manifest":""}`:                                    "0 bytes",
		`{"bucket":"public","manifest":"s3://nosuch/list"}`:                    `"nosuch"`,
		`{"bucket":"public","keys":["a"],"s3_bucket":"nosuch"}`:                `S3 bucket "nosuch", which public does not show`,
		`{"bucket":"public","keys":[]}`:                                        "no names",
		`{"bucket":"public","keys":"a"}`:                                       "must be an array",
		`{"bucket":"public","keys":["a",null]}`:                                "key 2 is null",
		`{"bucket":"public","keys":["a",7]}`:                                   "key 2",
		`{"bucket":"public","keys":["a",""]}`:                                  "key 2 has 0 bytes",
		`{"bucket":"public","keys":["a","` + strings.Repeat("x", 1025) + `"]}`: "key 2 has 1025 bytes",
		`{"bucket":"public","keys":["\udcff"]}`:                                "half of a surrogate pair",
		"{\"bucket\":\"public\",\"keys\":[\"\xff\"]}":                          "not UTF-8",
		"{\"bucket\":\"public\xff\"}":                                          "not UTF-8",
		`{"bucket":"public","keys":["a"],"keys":["b"]}`:                        "given twice",
		`{"bucket":"public","keys":["a"}`:                                      "malformed",
		`{"bucket":"public","keys":["a"]} x`:                                   "follows",
		`{"bucket":"public","prefix":""}`:                                      "0 bytes",
		`{"bucket":"public","prefix":"` + strings.Repeat("x", 1025) + `"}`:     "1025 bytes",
		`{"bucket":"public","requests_per_second":0}`:                          "requests_per_second must be",
		`{"bucket":"public","bytes_per_second":1}`:                             "bytes_per_second must be",
		`{"bucket":"public","concurrency":65}`:                                 "concurrency must be",
		`{"bucket":"public","concurrency":"8"}`:                                `"concurrency"`,
	} {
		res, answer := post(t, base, body)
		checkFailure(t, res, answer, 400, "bad_request", message)
	}
	if len(f.tasks) != 0 {
		t.Errorf("invalid requests started %+v", f.tasks)
	}
	if left, err := os.ReadDir(f.dir); err != nil || len(left) != 0 {
		t.Errorf("lists of refused requests remain: %v, %v", left, err)
	}
}
