package s3client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
)

// The node's credentials may be renewed between a refused HEAD and the GET that asks for the reason.
func TestARefusedHeadIsRepeatedIfS3AcceptsTheGet(t *testing.T) {
	for name, c := range map[string]struct {
		statuses []int // of a HEAD, a GET and a second HEAD
		want     int
	}{
		"a new secret":                {[]int{403, 206, 200}, 200},
		"a new token":                 {[]int{400, 206, 200}, 200},
		"a server without ranges":     {[]int{401, 200, 200}, 200},
		"an empty object":             {[]int{403, 416, 200}, 200},
		"a missing object":            {[]int{403, 404, 404}, 404},
		"a server that refuses HEADs": {[]int{403, 206, 403}, 403},
		"a forbidden object":          {[]int{403, 403}, 403},
		"a failed GET":                {[]int{403, 500}, 403},
		"a throttled GET":             {[]int{403, 429}, 403},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int64
			s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				n := int(requests.Add(1)) - 1
				if n >= len(c.statuses) || r.Method != strings.Fields("HEAD GET HEAD")[n] {
					t.Errorf("request %d is an unexpected %s", n+1, r.Method)
					return
				}
				w.Header().Set("ETag", `"1"`)
				w.WriteHeader(c.statuses[n])
				fmt.Fprint(w, "x")
			}))
			defer s3.Close()
			info, err := connect(t, s3.URL, nil).Head(within(t), object.Key{Name: "k"}, Call{})
			if c.want == http.StatusOK {
				if err != nil || info.ETag != `"1"` || info.Size != 1 {
					t.Errorf("got %+v and %v, want the object", info, err)
				}
			} else if refused := asOriginError(err); refused == nil || refused.Status != c.want {
				t.Errorf("got %v, want the status %d", err, c.want)
			}
			if got := int(requests.Load()); got != len(c.statuses) {
				t.Errorf("S3 got %d requests, want %d", got, len(c.statuses))
			}
		})
	}
}
