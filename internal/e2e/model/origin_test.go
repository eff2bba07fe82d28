package model

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

const (
	latency   = 10 * time.Millisecond // of a read at S3, which looks at the object in the middle of that time
	bandwidth = 100 * mib             // of each response, in bytes per second
)

// origin is the S3 of a test.
type origin struct {
	*s3test.Server
	objects  sync.Map // *object by path
	requests atomic.Int64
	record   history.Recorder

	replica *s3test.Server              // nil if there is none; set it before the first object is added
	outage  atomic.Pointer[s3test.Stub] // the response to all requests; nil for none
}

// fault is a request that S3 did not answer well.
type fault struct {
	name string
	at   time.Time
}

// faultKinds are the faults of S3. stub gets an offset within the body.
var faultKinds = []struct {
	name  string
	share float64 // of all requests
	stub  func(offset int64) s3test.Stub
}{
	{"SlowDown", 0.01, func(int64) s3test.Stub { return s3test.Stub{Status: http.StatusServiceUnavailable, Code: "SlowDown"} }},
	{"hung before the headers", 0.005, func(int64) s3test.Stub { return s3test.Stub{Silent: true} }},
	{"hung in the body", 0.005, ending(s3test.Stall)},
	{"crawling", 0.005, func(int64) s3test.Stub { return s3test.Stub{Rate: 4 * kib} }},
	{"cut", 0.005, ending(s3test.Cut)},
	{"reset", 0.005, ending(s3test.Reset)},
}

func ending(how s3test.How) func(int64) s3test.Stub {
	return func(offset int64) s3test.Stub { return s3test.Stub{End: &s3test.End{After: offset, How: how}} }
}

// startOrigin starts an S3. If faulty is true, it has the faults of faultKinds, and ends all connections now and
// then.
func startOrigin(t *testing.T, faulty bool) *origin {
	s := &origin{Server: s3test.Start(t)}
	s.Limit(bandwidth)
	s.Choose(func(r s3test.Request) s3test.Stub {
		_ = nodes.Pause(t.Context(), latency/2) // fails only at the end of the test
		if outage := s.outage.Load(); outage != nil {
			return *outage
		}
		var stub s3test.Stub
		if o, ok := s.objects.Load("/" + r.Bucket + "/" + r.Key); ok && faulty && r.Method != http.MethodPut {
			stub = s.nextStub(o.(*object), r)
		}
		stub.Late = latency / 2
		return stub
	})
	return s
}

// add writes the first version of an object.
func (s *origin) add(b bucket, key string, size int64) *object {
	o := &object{bucket: b, key: key, size: size, s3: s, record: &s.record}
	o.write()
	s.objects.Store(o.path(), o)
	return o
}

const (
	// cutAllEvery is after how many requests S3 ends all its connections at once.
	cutAllEvery = 300
	// allCut is the name of that fault in each object's history.
	allCut = "all connections ended"
)

// nextStub returns the fault of a request, and ends all connections if that is due.
func (s *origin) nextStub(o *object, r s3test.Request) s3test.Stub {
	if s.requests.Add(1)%cutAllEvery == 0 {
		for _, other := range s.objects.Range {
			other.(*object).addFault(allCut)
		}
		s.CutConnections()
	}
	return o.nextStub(r)
}

func (o *object) addFault(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.faults = append(o.faults, fault{name, time.Now()})
}

// nextStub draws the fault of a request. It depends on the seed, the request's number, and the key without its
// folder. So the nth request for an object has the same fault in both ways.
func (o *object) nextStub(r s3test.Request) s3test.Stub {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.requests++
	if r.Method == http.MethodGet {
		o.gets = append(o.gets, time.Now())
	}
	_, name, _ := strings.Cut(o.key, "/")
	random := rand.New(rand.NewPCG(xxh3.HashStringSeed(o.bucket.name+name, *seed), o.requests))
	from, to := span(r.Header.Get("Range"), o.size)
	draw := random.Float64()
	for _, kind := range faultKinds {
		if draw -= kind.share; draw < 0 {
			o.faults = append(o.faults, fault{kind.name, time.Now()})
			return kind.stub(upTo(random, max(1, to-from)) - 1)
		}
	}
	return s3test.Stub{}
}

// cost returns the requests that S3 has received for the keys with a prefix, and the bytes that it has sent.
func (s *origin) cost(prefix string) (requests int, bytes int64) {
	for _, r := range s.Requests() {
		if strings.HasPrefix(r.Key, prefix) {
			requests++
			bytes += r.Sent
		}
	}
	return requests, bytes
}
