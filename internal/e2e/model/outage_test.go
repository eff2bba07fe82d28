package model

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

// outage is trouble that hits all downloads at once.
type outage struct {
	name string
	// during answers all new requests for outageLasts; nil if S3 answers them as usual.
	during *s3test.Stub
	// keepsConnections: S3 does not end the open connections, which stay silent.
	keepsConnections bool
	newcomers        int // cold downloads that begin and then hang
}

const outageLasts = 5 * time.Second

var outages = []outage{
	{name: "all connections end"},
	{name: "503 for five seconds", during: &s3test.Stub{Status: http.StatusServiceUnavailable, Code: "SlowDown"}},
	{name: "500 for five seconds", during: &s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"}},
	{name: "new connections end for five seconds", during: &s3test.Stub{Drop: true}},
	{name: "all connections fall silent", keepsConnections: true},
	{name: "all connections end beside newcomers", newcomers: 120},
}

// The first GET of each download sends 1 MiB and then nothing, so all are under way when the trouble begins.
func TestBegunDownloadsOutlastOutages(t *testing.T) {
	for _, trouble := range outages {
		for _, count := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d nodes", trouble.name, count), func(t *testing.T) {
				t.Parallel()
				s3 := startOrigin(t, false)
				var objects []*object
				for i := range 30 {
					objects = append(objects, s3.add([]bucket{unversioned, unversioned, unstored}[i%3], fmt.Sprint(i, "/early"), 3*mib))
				}
				trouble.play(t, s3, newClient(t, startNodes(t, s3, count), 1, time.Minute), objects)
			})
		}
	}
}

func (o outage) play(t *testing.T, s3 *origin, c *client, objects []*object) {
	var hasBegun, isOver atomic.Bool
	s3.Choose(func(r s3test.Request) s3test.Stub {
		switch {
		case !hasBegun.Load(), strings.HasSuffix(r.Key, "/late"):
			return s3test.Stub{End: &s3test.End{After: mib, How: s3test.Stall}}
		case o.during != nil && !isOver.Load():
			return *o.during
		}
		return s3test.Stub{}
	})
	var begun, ended sync.WaitGroup
	for i, object := range objects {
		begun.Add(1)
		begin := sync.OnceFunc(begun.Done)
		r := read{object: object, node: i, method: http.MethodGet, stopAt: piece, stopEvery: object.size, atStop: begin}
		ended.Go(func() { defer begin(); c.mustRead(t, r) })
	}
	begun.Wait()
	began := time.Now()
	if hasBegun.Store(true); !o.keepsConnections {
		s3.CutConnections()
	}
	var newcomers sync.WaitGroup
	t.Cleanup(newcomers.Wait) // they end with the test's context
	for i := range o.newcomers {
		r := read{object: s3.add(unversioned, fmt.Sprint(i, "/late"), 3*mib), node: i, method: http.MethodGet}
		newcomers.Go(func() { c.do(t.Context(), r) })
	}
	if o.during != nil {
		_ = nodes.Pause(t.Context(), outageLasts) // fails only at the end of the test
		for _, object := range objects {
			got := s3.Count(http.MethodGet, object.bucket.name, object.key)
			// The pauses are at least 50 ms, doubled up to 1 s. A kept connection that ends costs a further GET.
			if most := 10 + int(time.Since(began)/time.Second); got > most {
				t.Errorf("S3 got %d GETs for %s during the outage, want at most %d", got, object.path(), most)
			}
		}
		isOver.Store(true)
	}
	ended.Wait()
}
