package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"time"

	"rookery/internal/purge"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
)

// runClient takes one client's steps. Each has a source of its own, so its outcome does not change the later ones.
func (w *world) runClient(own *rand.Rand) {
	steps := []func(*rand.Rand, *file){
		w.readOnce, w.readOnce, w.readOnce, w.readOnce, w.readOnce, w.readOnce, w.herd, w.scan,
	}
	if w.plan.weather >= changing {
		steps = append(steps, w.overwrite, w.overwrite, w.write, w.purgeBetweenReads)
	}
	if w.plan.weights != nil {
		steps = append(steps, w.fanOut, w.fanOut, w.fanOut, w.poll, w.scatter)
	}
	if w.plan.hasLists {
		steps = append(steps, w.list)
	}
	if w.plan.weather >= changing && w.plan.isConfirmed() {
		steps = append(steps, w.overwriteBetweenReads, w.overwriteBetweenReads, w.deleteBetweenReads)
	}
	for range w.plan.steps {
		r := w.plan.random(own.Uint64())
		time.Sleep(upTo(r, w.plan.think))
		pick(r, steps...)(r, pick(r, w.files...))
	}
}

// anyProcess returns a running node, or nil if there is none.
func (w *world) anyProcess(r *rand.Rand) *process {
	first := r.IntN(12)
	if all := w.processes(); len(all) > 0 {
		return all[first%len(all)]
	}
	return nil
}

func (w *world) readOnce(r *rand.Rand, f *file) { w.read(w.anyProcess(r), newRead(r, f)) }

// herd sends reads at nearly the same time. Most of them are equal.
func (w *world) herd(r *rand.Rand, f *file) {
	w.log.count("client: herd")
	var herd sync.WaitGroup
	common := newRead(r, f)
	for range 2 + r.IntN(5) {
		p, x, late := w.anyProcess(r), pick(r, common, common, newRead(r, f)), pick(r, 0, upTo(r, 2*w.plan.s3Takes))
		herd.Go(func() {
			time.Sleep(late)
			w.read(p, x)
		})
	}
	herd.Wait()
}

// scatter sends short reads through one node at the same moment, several times, so that they form batches.
func (w *world) scatter(r *rand.Rand, f *file) {
	w.log.count("client: scatter")
	p, spot := w.anyProcess(r), pick(r, f.spots...)
	for range 3 {
		var readers sync.WaitGroup
		for range 6 {
			from := max(0, min(spot+r.Int64N(20*kib), f.size-1))
			x := read{file: f, method: http.MethodGet, from: from, to: from + 1 + r.Int64N(20*kib), form: closed}
			if r.IntN(4) == 0 || f.size == 0 {
				x = read{file: f, method: http.MethodHead, form: whole}
			}
			readers.Go(func() { w.read(p, x) })
		}
		readers.Wait()
	}
}

// scan reads consecutive ranges, which makes a node read ahead.
func (w *world) scan(r *rand.Rand, f *file) {
	w.log.count("client: scan")
	p, length := w.anyProcess(r), pick[int64](r, 64*kib, 300*kib, mib)
	from := max(0, pick(r, f.spots...)-3*length)
	for i := 0; i < 5 && from < f.size; i, from = i+1, from+length {
		w.read(p, read{file: f, method: http.MethodGet, from: from, to: from + length, form: closed})
	}
}

// overwrite changes an object at S3, and tells no node. Half of the time, a purge or a list follows.
func (w *world) overwrite(r *rand.Rand, f *file) {
	w.log.count("client: overwrite")
	w.put(f, f.content(fmt.Sprint(r.Uint64()), f.size+r.Int64N(2)))
	switch dice := r.IntN(4); {
	case dice == 0 && w.plan.hasLists:
		w.list(r, f)
	case dice < 2:
		w.purge(r, f)
	}
	w.readOnce(r, f)
}

// overwriteBetweenReads changes an object at S3 while a node may be waiting for a response about it.
func (w *world) overwriteBetweenReads(r *rand.Rand, f *file) {
	w.log.count("client: overwrite between reads")
	w.betweenReads(r, f, func() { w.put(f, f.content(fmt.Sprint(r.Uint64()), f.size+r.Int64N(2))) })
}

// deleteBetweenReads deletes an object at S3, and later creates it again.
func (w *world) deleteBetweenReads(r *rand.Rand, f *file) {
	if f.key.Bucket == versioned {
		return
	}
	w.log.count("client: delete between reads")
	w.betweenReads(r, f, func() { w.remove(f) })
	w.overwriteBetweenReads(r, f)
}

// purgeBetweenReads purges an object that has not changed, while it is being read or afterwards. Then it repeats the read.
func (w *world) purgeBetweenReads(r *rand.Rand, f *file) {
	w.betweenReads(r, f, func() { w.purge(r, f) })
}

// betweenReads calls change during a read or afterwards. Then it repeats the read.
func (w *world) betweenReads(r *rand.Rand, f *file, change func()) {
	var first sync.WaitGroup
	defer first.Wait()
	p, x := w.anyProcess(r), newRead(r, f)
	first.Go(func() { w.read(p, x) })
	time.Sleep(upTo(r, 2*w.plan.s3Takes))
	change()
	w.read(w.anyProcess(r), pick(r, x, newRead(r, f)))
	w.read(w.anyProcess(r), x)
}

func (w *world) purge(r *rand.Rand, f *file) {
	p := w.anyProcess(r)
	if !p.enter() {
		return
	}
	defer p.working.Done()
	use := f.beginUse()
	defer use.end()
	scopes := []purge.Scope{{Kind: purge.Object, Bucket: f.key.Bucket, Name: f.key.Name}}
	record := history.Purge{Scopes: scopes, Invoked: w.record.Now(), Via: p.Name}
	w.log.add(f.key.Name, "a purge of %s begins at %s", f.key.Name, p.Name)
	report, err := p.council.Purge(p.life, purge.Order{ID: fmt.Sprint(record.Invoked), Scopes: scopes}, 2*lease)
	isComplete := err == nil && report.Complete
	if isComplete {
		record.Completed = w.record.Now()
		f.mu.Lock()
		f.purges = append(f.purges, period{use.began, time.Now()})
		f.mu.Unlock()
	} else if w.plan.weather < stormy {
		w.fail(f, "a purge got %+v and error %v, want it complete", report, err)
	}
	w.record.Purge(record)
	w.log.add(f.key.Name, "the purge of %s at %s ends, complete: %t", f.key.Name, p.Name, isComplete)
	w.log.count(fmt.Sprint("client: purge, complete: ", isComplete))
}

// write uploads a small object through a node, and reads it.
func (w *world) write(r *rand.Rand, f *file) {
	p := w.anyProcess(r)
	if f.size > mib {
		return
	}
	o := f.content(fmt.Sprint(r.Uint64()), f.size)
	request := httptest.NewRequest(http.MethodPut, f.path(), bytes.NewReader(o.Bytes(0, o.Size)))
	request.Header.Set(labelField, o.Version)
	request.Header.Set("Content-Length", fmt.Sprint(o.Size))
	use := f.beginUse()
	_, _, ok := w.call(p, f, request)
	use.end()
	v, _, isStored := f.find(s3test.ETag(o))
	if isStored {
		f.noteConfirmation(v.created) // other clients may get the uploaded bytes before this one has its response
	}
	switch {
	case !ok:
		return
	case !isStored:
		w.fail(f, "a write got 200, but S3 does not have it")
		return
	}
	record := history.Purge{
		Scopes: []purge.Scope{{Kind: purge.Object, Bucket: f.key.Bucket, Name: f.key.Name}}, Via: "written through " + p.Name,
		Invoked: v.stored, Completed: w.record.Now(), Write: history.Acknowledged,
	}
	w.record.Purge(record)
	w.readOnce(r, f)
}

var listEntry = regexp.MustCompile(`<Key>(.*?)</Key>.*?<ETag>.*?([0-9a-f]{32})`)

// list lists a bucket. The list binds later reads unless nodes can miss its message.
func (w *world) list(r *rand.Rand, f *file) {
	p := w.anyProcess(r)
	_, text, ok := w.call(p, f, httptest.NewRequest(http.MethodGet, "/"+f.key.Bucket+"?list-type=2", nil))
	if !ok || w.plan.weather == stormy {
		return
	}
	page := new(history.Page)
	for _, entry := range listEntry.FindAllStringSubmatch(text, -1) {
		listed := w.fileOf(entry[1])
		v, _, _ := listed.find(`"` + entry[2] + `"`)
		page.Entries = append(page.Entries, history.Entry{Key: &listed.key, Version: v.number})
		w.log.add(entry[1], "a list through %s has version %d of %s", p.Name, v.number, entry[1])
	}
	for _, h := range w.hosts {
		w.record.Receive(page, h.Name)
	}
	w.record.List(page)
}

// call signs and sends a write or a list, and reports whether it has succeeded.
func (w *world) call(p *process, f *file, r *http.Request) (_ http.Header, body string, ok bool) {
	if !p.enter() {
		return nil, "", false
	}
	defer p.working.Done()
	signer.Sign(r)
	w.log.add(f.key.Name, "%s %s begins at %s", r.Method, r.RequestURI, p.Name)
	answer, header := p.serve(p.life, r)
	var text strings.Builder
	ok = answer.Send(p.life, &text) == nil && answer.Status == http.StatusOK && p.Gate.Pass(p.life) == nil
	w.log.add(f.key.Name, "%s %s at %s gets %d %s",
		r.Method, r.RequestURI, p.Name, answer.Status, header.Get("X-Rookery-Purge"))
	w.log.count(fmt.Sprintf("client: %s, succeeded: %t", map[string]string{"PUT": "write", "GET": "list"}[r.Method], ok))
	if !ok && w.plan.weather < badS3 {
		w.fail(f, "%s %s got %d %s, want 200", r.Method, r.RequestURI, answer.Status, &text)
	}
	return header, text.String(), ok
}

// serve passes a request to the gateway's core, as an HTTP engine does. The caller sends the answer.
func (p *process) serve(ctx context.Context, r *http.Request) (*gatewaytest.Answer, http.Header) {
	answer := p.core.Serve(ctx, &serve.Request{
		Method: r.Method, Target: r.RequestURI, Host: r.Host, Header: r.Header, Remote: r.RemoteAddr,
		Body: r.Body, BodyBytes: r.ContentLength,
	})
	header := make(http.Header)
	for _, field := range answer.Header {
		header.Add(field.Name, field.Value)
	}
	return answer, header
}

// readAfterFaults checks that the cluster recovers: each node has a lease, and serves each object.
func (w *world) readAfterFaults() {
	if w.plan.weather >= badS3 {
		time.Sleep(settled / 2) // circuit breakers close, and silent connections end
	}
	if err := w.awaitLeases(); err != nil {
		w.fail(nil, "%v", err)
	}
	r := w.plan.random(3)
	for _, f := range w.files {
		for _, p := range w.processes() {
			from := min(pick(r, f.spots...), f.size-1)
			w.read(p, read{file: f, method: http.MethodGet, from: from, to: from + kib, form: closed})
		}
	}
}
