//go:build linux

package followed

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // S3's checksum
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

func TestRealMinIO(t *testing.T) {
	w := startRealWorld(t)
	t.Run("no fault", w.testNoFault)
	t.Run("names", w.testNames)
	t.Run("own writes", w.testOwnWrites)
	t.Run("no loss", w.testNoLoss)
	for _, f := range w.faults() {
		t.Run(f.name, func(t *testing.T) { w.testFault(t, f) })
	}
	t.Run("lost events", w.testLostEvents) // its fallback lasts for ten minutes
}

func (w *realWorld) testNoFault(t *testing.T) {
	const bound = 250 * time.Millisecond
	names := w.cache(t, "calm", 200)
	if bill, _ := w.pass(t, names, "old"); len(bill) > w.sampled(names) {
		t.Errorf("a repeated pass costs %v, want only the sample:\n%s", bill, bill.Lines())
	}
	var delays []time.Duration
	for _, name := range names {
		delays = append(delays, w.awaitText(t, bucket, name, "new", w.put(t, bucket, name, "new")))
	}
	slices.Sort(delays)
	most := delays[len(delays)*99/100-1]
	t.Logf("%d changes show on all nodes after: median %v, 99 %% %v, all %v",
		len(delays), delays[len(delays)/2], most, delays[len(delays)-1])
	if most > bound {
		t.Errorf("99 %% of the changes show within %v, want %v", most, bound)
	}
}

func (w *realWorld) testNames(t *testing.T) {
	for _, b := range []struct{ shown, stored, prefix string }{
		{bucket, bucket, ""}, {viewBucket, parentBucket, viewPrefix}, {otherBucket, otherBucket, ""},
	} {
		for _, name := range []string{"plain", "a b", "c+d", "100%", "e%20f", "g%2B +h/ü"} {
			w.get(t, w.nodes[0], b.shown, name).StatusIs(http.StatusNotFound)
			for _, text := range []string{"old", "new"} {
				w.awaitText(t, b.shown, name, text, w.put(t, b.stored, b.prefix+name, text))
			}
			testkit.Until(t, "a hit", func() bool { return w.get(t, w.nodes[0], b.shown, name).Field("X-Cache") == "HIT" })
			w.write(t, http.MethodDelete, objectURL(w.minio.Address, b.stored, b.prefix+name))
			testkit.Wait{Patience: maxAge}.Until(t, "the deletion of "+name, func() bool {
				return w.get(t, w.nodes[0], b.shown, name).Status == http.StatusNotFound
			})
		}
	}
}

// Each write would cost a second fetch if MinIO's event had another request ID than its response. A single one may,
// because a slow commit lets the event overtake the write's purge.
func (w *realWorld) testOwnWrites(t *testing.T) {
	node := w.nodes[1].Client
	for kind, write := range map[string]func(url, name string){
		"PUT":    func(url, _ string) { w.write(t, http.MethodPut, url, web.Body("new")) },
		"copy":   func(url, _ string) { w.write(t, http.MethodPut, url, web.Header("X-Amz-Copy-Source", bucket+"/probe")) },
		"DELETE": func(url, _ string) { w.write(t, http.MethodDelete, url) },
		"multipart": func(url, _ string) {
			var upload struct {
				ID string `xml:"UploadId"`
			}
			testkit.Must(t, xml.Unmarshal(w.write(t, http.MethodPost, url+"?uploads").Body, &upload))
			etag := w.write(t, http.MethodPut, url+"?partNumber=1&uploadId="+upload.ID, web.Body("new")).Field("ETag")
			w.write(t, http.MethodPost, url+"?uploadId="+upload.ID, web.Body("<CompleteMultipartUpload><Part>"+
				"<PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>"))
		},
		"DeleteObjects": func(_, name string) {
			body := "<Delete><Object><Key>" + name + "</Key></Object></Delete>"
			sum := md5.Sum([]byte(body)) //nolint:gosec // S3's checksum
			w.write(t, http.MethodPost, "http://"+node+"/"+bucket+"?delete", web.Body(body),
				web.Header("Content-MD5", base64.StdEncoding.EncodeToString(sum[:])))
		},
	} {
		names, purges := w.cache(t, "own/"+kind, 10), 0
		for _, name := range names {
			write(objectURL(node, bucket, name), name)
			w.get(t, w.nodes[0], bucket, name)
			testkit.Must(t, nodes.Pause(t.Context(), 150*time.Millisecond))
			w.meter.Take(bucket)
			w.get(t, w.nodes[0], bucket, name)
			purges += len(w.meter.Take(bucket))
		}
		t.Logf("%s: %d of %d writes cost a second fetch", kind, purges, len(names))
		if purges > 1 {
			t.Errorf("%s: %d of %d writes cost a second fetch, want at most 1", kind, purges, len(names))
		}
	}
}

// fault is a failure that lasts while some objects change.
type fault struct {
	name  string
	lasts time.Duration
	begin func(t *testing.T) (end func())
	// mayBeNoGap says that the cluster may keep its subscription.
	mayBeNoGap bool
	// breaksStore says that reads may fail, because the nodes cannot reach MinIO.
	breaksStore bool
}

func (w *realWorld) faults() []fault {
	const long = maxAge + 3*time.Second // so that a read can exceed the bound
	return []fault{
		{name: "the leader is killed", lasts: long, begin: func(t *testing.T) func() {
			leader := w.leader(t)
			testkit.Must(t, leader.Kill())
			return func() { testkit.Must(t, leader.Restart(t.Context())) }
		}},
		{name: "the leader is stopped", lasts: long, begin: func(t *testing.T) func() {
			leader := w.leader(t)
			testkit.Must(t, leader.Signal(syscall.SIGSTOP))
			return func() { testkit.Must(t, leader.Signal(syscall.SIGCONT)) }
		}},
		{name: "the stream is silent", lasts: long, begin: func(*testing.T) func() {
			w.isSilent.Store(true)
			return func() { w.isSilent.Store(false) }
		}},
		{name: "repeated cuts", lasts: 4 * time.Second, breaksStore: true, begin: func(t *testing.T) func() {
			return repeat(t, 1500*time.Millisecond, func(context.Context) { w.front.CloseClientConnections() })
		}},
		{name: "MinIO restarts", lasts: time.Second, breaksStore: true, begin: func(t *testing.T) func() {
			testkit.Must(t, w.minio.Kill())
			w.minio.Restart(w.t)
			return func() {}
		}},
		{name: "a burst", lasts: long, begin: w.beginBurst, mayBeNoGap: true},
	}
}

// repeat calls f at once and then after each pause, until end is called.
func repeat(t *testing.T, pause time.Duration, f func(context.Context)) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for f(ctx); nodes.Pause(ctx, pause) == nil; {
			f(ctx)
		}
	})
	end = func() { cancel(); running.Wait() }
	t.Cleanup(end)
	return end
}

// beginBurst writes 50,000 objects in the fastest way: MinIO unpacks archives, and sends an event for each file.
func (w *realWorld) beginBurst(t *testing.T) (end func()) {
	const archives, files = 5, 10_000
	var writers sync.WaitGroup
	began, before := time.Now(), nodes.Sum(t, "rookery_s3_events_total", w.nodes...)
	for i := range archives {
		var body bytes.Buffer
		archive := tar.NewWriter(&body)
		for j := range files {
			testkit.Must(t, archive.WriteHeader(&tar.Header{Name: fmt.Sprintf("burst/%d/%d", i, j), Mode: 0o600}))
		}
		testkit.Must(t, archive.Close())
		writers.Go(func() {
			web.Try(t.Context(), w.via, http.MethodPut, objectURL(w.minio.Address, bucket, "burst.tar"), web.Body(body.Bytes()),
				web.Header("X-Amz-Meta-Snowball-Auto-Extract", "true"), signer.Sign).In(t).StatusIs(http.StatusOK)
		})
	}
	t.Cleanup(writers.Wait)
	return func() {
		writers.Wait()
		t.Logf("%d writes took %v, and the subscriptions of their bucket and of \"*\" received %.0f events",
			archives*files, time.Since(began), nodes.Sum(t, "rookery_s3_events_total", w.nodes...)-before)
	}
}

func (w *realWorld) testFault(t *testing.T, f fault) {
	names := w.cache(t, f.name, 60)
	watched, unread, unchanged := names[:20], names[20:40], names[40:]
	a := &ages{changed: map[string]time.Time{}}
	read := func(n *nodes.Process, name string) bool {
		return a.read(name, func() web.Response { return w.get(t, n, bucket, name) })
	}
	var endReaders []func()
	for _, n := range w.nodes {
		endReaders = append(endReaders, repeat(t, 100*time.Millisecond, func(context.Context) {
			for _, name := range watched {
				read(n, name)
			}
		}))
	}
	end := f.begin(t)
	for i := range watched { // most changes fall into the beginning, where the gap is
		a.change(watched[i], w.put(t, bucket, watched[i], "new"))
		a.change(unread[i], w.put(t, bucket, unread[i], "new"))
		testkit.Must(t, nodes.Pause(t.Context(), f.lasts*time.Duration(2*i+1)/time.Duration(len(watched)*len(watched))))
	}
	end()
	w.awaitFollowed(t)
	for _, n := range w.nodes {
		for _, name := range slices.Concat(watched, unread) {
			testkit.Wait{Patience: maxAge}.Until(t, "the new "+name, func() bool { return read(n, name) })
		}
	}
	for _, end := range endReaders {
		end()
	}
	t.Logf("the oldest of %d reads was %v old; %d failed", a.reads, a.oldest, a.failed)
	if a.oldest > maxAge {
		t.Errorf("a read was %v old, want at most %v", a.oldest, maxAge)
	}
	if a.failed > 0 && !f.breaksStore {
		t.Errorf("%d reads failed, want none", a.failed)
	}
	w.checkConfirmations(t, f, unchanged)
}

// checkConfirmations checks that S3 confirms each object once after a gap.
func (w *realWorld) checkConfirmations(t *testing.T, f fault, names []string) {
	t.Helper()
	bill, sent := w.pass(t, names, "old")
	again, _ := w.pass(t, names, "old")
	t.Logf("%d unchanged objects cost %d requests and %d bytes, and then %d requests",
		len(names), len(bill), sent, len(again))
	sample, more := w.sampled(names), len(bill)-len(names)
	isConfirmedOnce := 0 <= more && more <= sample || f.mayBeNoGap && len(bill) <= sample
	if !isConfirmedOnce || sent > 0 || len(again) > sample {
		t.Errorf("want one request for each, no bytes, and then only the sample:\n%s\n%s", bill.Lines(), again.Lines())
	}
}
