package node_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/node"
)

// benchmarkHit reads a stored object into one buffer, as a gateway does. marks is the number of purges of
// other prefixes since the object was stored.
func benchmarkHit(b *testing.B, size int64, source object.Source, marks int) {
	benchmarkRead(b, get("k"), size, source, marks)
}

// benchmarkRead is benchmarkHit for a request, which may be for a variant of that size.
func benchmarkRead(b *testing.B, req *object.ReadRequest, size int64, source object.Source, marks int) {
	o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: size}
	info := infoOf(o, `"x"`,
		object.Field{Name: "Cache-Control", Value: "public, max-age=3600"}, object.Field{Name: "Content-Type", Value: "image/png"})
	state := leasedState(100)
	n := newSingleNode(b, &fakeOrigin{get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
		return fetched(o, info, f), nil
	}}, func(o *node.Options) { o.Purges, o.Deriver = state, deriverOn{new(fakeDeriver), ""} })
	p := make([]byte, 256<<10)
	read := func() object.Source {
		res, err := n.Open(context.Background(), req)
		if err != nil {
			b.Fatal(err)
		}
		defer res.Body.Close()
		for err == nil {
			_, err = res.Body.Read(p)
		}
		if err != io.EOF {
			b.Fatal(err)
		}
		return res.Source
	}
	read()
	testkit.Until(b, "the object is stored", n.isIdle)
	if got := read(); got != source {
		b.Fatalf("from %v, want %v", got, source)
	}
	for i := range marks {
		applyPurge(state, false, purge.Scope{Kind: purge.Prefix, Bucket: bucket, Name: fmt.Sprintf("k%d/", i)})
	}
	b.SetBytes(size)
	measureCPU(b, func() { read() })
}

// BenchmarkParallelHits reads 4 KiB from memory and 1 MiB from the disk, from all processors. With -mutexprofile it
// shows where hits wait.
func BenchmarkParallelHits(b *testing.B) {
	for _, size := range []int64{4 << 10, 1 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: size}
			n := newSingleNode(b, &fakeOrigin{get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
				return fetched(o, infoOf(o, `"x"`), f), nil
			}}, func(o *node.Options) { o.Purges = leasedState(100) })
			b.RunParallel(func(pb *testing.PB) {
				for p := make([]byte, 4<<10); pb.Next(); {
					res, err := n.Open(context.Background(), get("k"))
					if err == nil {
						_, err = io.ReadFull(res.Body, p)
						res.Body.Close()
					}
					if err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
}

// measureCPU calls a function as often as the benchmark needs, and reports the CPU time per iteration. Other
// load on the machine changes that less than the elapsed time.
func measureCPU(b *testing.B, do func()) {
	b.ReportAllocs()
	began := cpuTime(b)
	for b.Loop() {
		do()
	}
	b.ReportMetric(float64(cpuTime(b)-began)/float64(b.N)/1e3, "cpu-µs/op")
}

// cpuTime returns the CPU time of this process in nanoseconds.
func cpuTime(b *testing.B) int64 {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		b.Fatal(err)
	}
	return r.Utime.Nano() + r.Stime.Nano()
}

// BenchmarkDiskOpen1M opens a stored object and finds its range in the file, as for a client whose
// bytes the kernel sends.
func BenchmarkDiskOpen1M(b *testing.B) {
	o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 1 << 20}
	info := infoOf(o, `"x"`,
		object.Field{Name: "Cache-Control", Value: "public, max-age=3600"}, object.Field{Name: "Content-Type", Value: "image/png"})
	n := newSingleNode(b, &fakeOrigin{get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
		return fetched(o, info, f), nil
	}})
	req := get("k")
	open := func(verify bool) int64 {
		res, err := n.Open(context.Background(), req)
		if err != nil {
			b.Fatal(err)
		}
		defer res.Body.Close()
		if verify {
			if err := check(res, o); err != nil {
				b.Fatal(err)
			}
			return 0
		}
		body := res.Body.(object.SpanReader)
		at := body.Span(o.Size)
		body.Skip(at.Length)
		return at.Length
	}
	open(true)
	testkit.Until(b, "the object is stored", n.isIdle)
	for open(false) == 0 { // until the segment's file has settled
		open(true)
	}
	measureCPU(b, func() {
		if open(false) != o.Size {
			b.Fatal("some bytes are not in a file")
		}
	})
}

// BenchmarkMiss2K reads a new object each time, through the origin's protections and the S3 client. Its figures include
// the HTTP server that stands for S3.
func BenchmarkMiss2K(b *testing.B) {
	body := make([]byte, 2<<10)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("ETag", `"x"`)
		_, _ = w.Write(body)
	}))
	b.Cleanup(s3.Close)
	source, err := origin.Open(context.Background(), origin.Protection{MaxRequests: 50}, origin.Options{
		Name: bucket, Bucket: bucket, Endpoint: s3.URL, PathStyle: true, Anonymous: true,
	})
	testkit.Must(b, err)
	b.Cleanup(source.Close)
	n, misses := newSingleNode(b, source), 0
	measureCPU(b, func() {
		misses++
		res, err := n.Open(context.Background(), get(strconv.Itoa(misses)))
		testkit.Must(b, err)
		defer res.Body.Close()
		if got, err := io.Copy(io.Discard, res.Body); got != int64(len(body)) || res.Outcome != object.Miss {
			b.Fatalf("got a %v with %d bytes and %v, want a miss with %d", res.Outcome, got, err, len(body))
		}
	})
}

func BenchmarkHotHit4K(b *testing.B)                { benchmarkHit(b, 4<<10, object.SourceHot, 0) }
func BenchmarkHotHit4KUnderPurgeMarks(b *testing.B) { benchmarkHit(b, 4<<10, object.SourceHot, 10_000) }
func BenchmarkDiskHit1M(b *testing.B)               { benchmarkHit(b, 1<<20, object.SourceDisk, 0) }

func BenchmarkHotVariant4K(b *testing.B) {
	benchmarkRead(b, variant("k", 4<<10), 4<<10, object.SourceHot, 0)
}

func BenchmarkDiskVariant1M(b *testing.B) {
	benchmarkRead(b, variant("k", 1<<20), 1<<20, object.SourceDisk, 0)
}
