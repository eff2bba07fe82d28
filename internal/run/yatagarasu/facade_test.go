package yatagarasu

import (
	"math"
	"testing"
)

// Quantiles are interpolated, and those beyond the last bound are that bound.
func TestQuantiles(t *testing.T) {
	if got := quantile(0.5, nil, nil); !math.IsNaN(got) {
		t.Errorf("without values: %v", got)
	}
	bounds, counts := []float64{1, 2, 4}, []uint64{0, 100, 80, 20}
	for q, want := range map[float64]float64{0.25: 1.5, 0.5: 2, 0.7: 3, 0.9: 4, 0.99: 4} {
		if got := quantile(q, bounds, counts); math.Abs(got-want) > 1e-9 {
			t.Errorf("%v: %v, want %v", q, got, want)
		}
	}
}

// What Rookery cannot do stays in a request, so that it is refused.
func TestPrewarmRequests(t *testing.T) {
	for old, want := range map[string]string{
		`{"bucket":"b","path":"/a/b","recursive":true,"max_depth":null}`: `{"bucket":"b","prefix":"a/b"}`,
		`{"bucket":"b","path":"/"}`:                                      `{"bucket":"b"}`,
		`{"bucket":"b","path":"","recursive":false}`:                     `{"bucket":"b","recursive":false}`,
		`{"bucket":"b","path":"a","max_files":5}`:                        `{"bucket":"b","max_files":5,"prefix":"a"}`,
		`{"bucket":"b","path":7}`:                                        `{"bucket":"b","prefix":7}`,
		`[1`:                                                             `[1`,
		`null`:                                                           `null`,
		``:                                                               ``,
	} {
		if got := string(translateOrder([]byte(old))); got != want {
			t.Errorf("%s: %s, want %s", old, got, want)
		}
	}
}

func TestRoutes(t *testing.T) {
	f := new(Facade)
	for target, want := range map[string]bool{
		"/health": true, "/metrics?x=1": true, "/admin/cache/stats/b": true, "/admin/cache/info?key=b:k": true,
		"/": false, "/healthy": false, "/health/x": false, "/admin/reload": false, "/admin/x.png": false, "/b/metrics": false,
	} {
		if f.Has(target) != want {
			t.Errorf("%s: %v, want %v", target, !want, want)
		}
	}
	if find("POST", "/admin/reload") == nil || find("HEAD", "/ready") == nil || find("PUT", "/health") != nil {
		t.Error("the methods are wrong")
	}
}
