package observe_test

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// The log has the requests that meet all conditions of the filter.
func TestAccessFilter(t *testing.T) {
	all := []string{"/public/a/1", "/public/a/none", "/public/b/slow", "/other/1"}
	for name, c := range map[string]struct {
		filter *serve.AccessFilter
		want   []string
	}{
		"none":           {nil, all},
		"all":            {&serve.AccessFilter{Share: 1}, all},
		"bucket":         {&serve.AccessFilter{Share: 1, Buckets: []string{"other"}}, all[3:]},
		"paths":          {&serve.AccessFilter{Share: 1, Paths: []string{"/public/a/n", "/other/"}}, []string{all[1], all[3]}},
		"except":         {&serve.AccessFilter{Share: 1, Except: []string{"/public/a"}}, all[2:]},
		"paths, except":  {&serve.AccessFilter{Share: 1, Paths: []string{"/public"}, Except: []string{"/public/b"}}, all[:2]},
		"statuses":       {&serve.AccessFilter{Share: 1, Statuses: [][2]int{{404, 404}, {500, 599}}}, all[1:2]},
		"slower":         {&serve.AccessFilter{Share: 1, Slower: time.Second}, all[2:3]},
		"only errors":    {&serve.AccessFilter{}, all[1:2]},
		"slow errors":    {&serve.AccessFilter{Slower: time.Second}, nil},
		"statuses, slow": {&serve.AccessFilter{Share: 1, Slower: time.Second, Statuses: [][2]int{{404, 404}}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var log gatewaytest.Log
			var passed atomic.Int64
			f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
				o.AccessLog = slog.New(slog.NewJSONHandler(&log, nil))
				o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "other"})
				o.Policy.AccessFilter = c.filter
				o.Now = func() time.Time { return gatewaytest.Clock.Add(time.Duration(passed.Load())) }
			})
			f.Node.Before = func(_ int, req *object.ReadRequest) {
				if req.Key.Name == "b/slow" {
					passed.Add(int64(2 * time.Second))
				}
			}
			f.Node.Hold(gatewaytest.Key("a/1"), "v", 10)
			f.Node.Hold(gatewaytest.Key("b/slow"), "v", 10)
			f.Node.Hold(object.Key{Bucket: "other", Name: "1"}, "v", 10)
			for _, path := range all {
				f.Do("GET", path)
			}
			f.Server.Close() // waits for the requests
			f.Wait()
			var got []string
			for line := range strings.Lines(log.String()) {
				var one struct{ Bucket, Key, Path string }
				if err := json.Unmarshal([]byte(line), &one); err != nil {
					t.Fatal(err)
				}
				got = append(got, "/"+one.Bucket+"/"+one.Key)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("logged %v, want %v", got, c.want)
			}
		})
	}
}

// A share of the requests is logged.
func TestAccessFilterShare(t *testing.T) {
	var log gatewaytest.Log
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.AccessLog, o.Policy.AccessFilter = slog.New(slog.NewJSONHandler(&log, nil)), &serve.AccessFilter{Share: 0.5}
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	const requests = 400
	for range requests {
		f.Do("GET", "/public/o")
	}
	f.Server.Close()
	f.Wait()
	// The probability of a number outside of these bounds is 1e-12.
	if got := strings.Count(log.String(), "\n"); got < requests/2-72 || got > requests/2+72 {
		t.Errorf("%d of %d requests are logged", got, requests)
	}
}
