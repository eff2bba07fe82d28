package model

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// The first readers each read a folder in order, and the next ones a large object in consecutive ranges. The others
// read all these objects at random.
const folderReaders, rangeReaders = 12, 2

var writer = sigtest.Signer{AccessKey: "WRITER", Secret: "0123456789abcdef0123456789abcdef", Region: "us-east-1"}

func TestPrefetchedReadsSucceedAsAtS3(t *testing.T) {
	s3 := startOrigin(t, true)
	s3.Accept(func(r *s3test.Request, _ []byte) string {
		o, _ := s3.objects.Load("/" + r.Bucket + "/" + r.Key)
		return s3test.ETag(o.(*object).addVersion())
	})
	straight := &way{name: "straight", objects: addSeries(s3, "straight"), plan: new(job).plan}
	through := &way{name: "nodes", objects: addSeries(s3, "nodes")}
	keys := fmt.Sprintf("writes: true, auth: {enabled: true, public: true, sigv4: {keys: [{access_key: %s, secret_key: %s, "+
		"actions: [list, write]}]}},", writer.AccessKey, writer.Secret)
	j := &job{t: t, nodes: startCluster(t, s3, 3, keys, "prefetch: true,")}
	through.plan = j.plan
	compare(t, s3, straight, through, urlsOf(j.nodes))

	causes := j.causes()
	counts := fmt.Sprintf("%d used and %d wasted guesses, %d uploads and %d purges",
		causes["prefetch"], causes["prefetch_wasted"], j.uploads.Load(), j.purges.Load())
	t.Log(counts)
	if min(causes["prefetch"], j.uploads.Load(), j.purges.Load()) == 0 {
		t.Errorf("got %s, want some used guesses, uploads and purges", counts)
	}
}

// addSeries writes the objects of one way, in the order of their readers.
func addSeries(s3 *origin, folder string) (objects []*object) {
	for reader := range folderReaders {
		for i := range readsEach {
			key := fmt.Sprintf("%s/%d/part-%03d", folder, reader, i)
			objects = append(objects, s3.add(buckets[reader%len(buckets)], key, sizes[i%6].bytes))
		}
	}
	for _, b := range buckets[:rangeReaders] {
		objects = append(objects, s3.add(b, folder+"/large/object", readsEach*mib))
	}
	return objects
}

// job is readers that follow an order, and change the objects ahead of them. The zero value is for reads straight at S3.
type job struct {
	t               *testing.T
	nodes           []*nodes.Process
	uploads, purges atomic.Uint64 // that have completed
}

func (j *job) plan(p planner, reader int, objects []*object) []read {
	if reader >= folderReaders+rangeReaders {
		return p.plan(objects, readsEach)
	}
	reads := make([]read, readsEach)
	for i := range reads {
		if reader < folderReaders {
			reads[i] = p.get(objects[reader*readsEach+i], "")
			continue
		}
		large := objects[folderReaders*readsEach+reader-folderReaders]
		reads[i] = read{object: large, node: i, method: http.MethodGet, byteRange: fmt.Sprintf("bytes=%d-%d", i*mib, (i+1)*mib-1)}
	}
	for i := 1; i < len(reads); i += 1 + p.IntN(30) {
		ahead, kind := reads[min(i+p.IntN(12), len(reads)-1)].object, p.IntN(10)
		reads[i].prepare = func() { j.change(ahead, reader%3, kind) }
	}
	if reader%2 == 0 && j.nodes != nil { // the nodes list the other folders themselves
		first := reads[0].object
		reads[0].prepare = func() { j.sendSigned(0, http.MethodGet, "/"+first.bucket.name+"?list-type=2&prefix="+first.folder()) }
	}
	return reads
}

func (o *object) folder() string { return path.Dir(o.key) + "/" }

// change replaces an object. Of ten kinds, five upload it through a node. The others write it at S3, and then purge the
// object or its folder.
func (j *job) change(o *object, node, kind int) {
	if j.nodes == nil {
		o.write()
		return
	}
	old, scope := o.versionCount(), fmt.Sprintf(`"keys": [%q]`, o.key)
	if kind < 5 {
		if j.sendSigned(node, http.MethodPut, o.path()) { // it fails if S3 ends all connections
			o.markPurged(old)
			j.uploads.Add(1)
		}
		return
	}
	if kind == 9 {
		scope = fmt.Sprintf(`"prefix": %q`, o.folder())
	}
	o.write()
	j.callAdmin(node, http.MethodPost, "/admin/cache/purge", fmt.Sprintf(`{"bucket": %q, %s, "wait": "1m"}`, o.bucket.name, scope))
	o.markPurged(old)
	j.purges.Add(1)
}

// causes returns the cluster's requests to S3 by their cause.
func (j *job) causes() map[string]uint64 {
	var bill admin.Why
	testkit.Must(j.t, json.Unmarshal(j.callAdmin(0, http.MethodGet, "/admin/savings/why", ""), &bill))
	requests := map[string]uint64{}
	for _, row := range bill.Total {
		requests[row.Cause] = row.Requests
	}
	return requests
}

// sendSigned sends an S3 request without a body, and reports whether it has succeeded.
func (j *job) sendSigned(node int, method, target string) bool {
	_, err := j.send(method, j.nodes[node].Client+target, "", func(r *http.Request) { writer.Sign(r) })
	if err != nil {
		j.t.Log(err)
	}
	return err == nil
}

func (j *job) callAdmin(node int, method, target, body string) []byte {
	text, err := j.send(method, j.nodes[node].Admin+target, body, web.Bearer(nodes.AdminToken))
	if err != nil {
		j.t.Error(err)
	}
	return text
}

func (j *job) send(method, target, body string, authorise func(*http.Request)) ([]byte, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Minute}
	got := web.Try(j.t.Context(), client.Do, method, "http://"+target, web.Body(body), authorise)
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("%s %s: got %d %s, want 200", method, target, got.Status, got.Body)
	}
	return got.Body, nil
}
