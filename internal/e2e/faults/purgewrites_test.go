package faults

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/purge"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const (
	writerKey, writerSecret = "AKWRITER", "a-secret-of-the-writer"
	writerAuth              = "{enabled: true, sigv4: {keys: [{access_key: " + writerKey +
		", secret_key: " + writerSecret + ", actions: [write]}]}}"
	// writeHeader identifies a write. S3 stores it.
	writeHeader = "X-Amz-Meta-Write"
	lateOneIn   = 10
	// purgedAfter is how long a node may take to purge what it was writing when it was killed.
	purgedAfter = 15 * time.Second
)

var writerSigner = sigtest.Signer{AccessKey: writerKey, Secret: writerSecret}

// uploads tracks all writes through the cluster. They go to the bucket "written", which shows the same objects as
// the bucket that is read.
type uploads struct {
	mu   sync.Mutex
	sent map[string]*sent // by their ids
}

// sent is one write.
type sent struct {
	shelf    *purgeShelf
	object   pattern.Object
	tags     []string
	arrived  int            // how often S3 received the whole body
	stored   history.Moment // when S3 had executed the write
	answered bool
}

// begin records a write before it is sent.
func (u *uploads) begin(s *purgeShelf, r *rand.Rand) (id string, w *sent) {
	u.mu.Lock()
	defer u.mu.Unlock()
	id = fmt.Sprintf("w%d", len(u.sent)+1)
	w = &sent{shelf: s, object: s.another(id, r), tags: someTags(r)}
	u.sent[id] = w
	return id, w
}

func (u *uploads) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.sent)
}

// repeated returns the writes that S3 got more than once.
func (u *uploads) repeated() (all []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for id, w := range u.sent {
		if w.arrived > 1 {
			all = append(all, fmt.Sprintf("%d times: %s of %s", w.arrived, id, w.shelf.key))
		}
	}
	return all
}

// store executes a write that S3 has received completely. It delays some answers, so that a node can be killed
// after S3 has executed its write.
func (p *purging) store(q *s3test.Request, body []byte) string {
	p.writes.mu.Lock()
	w := p.writes.sent[q.Header.Get(writeHeader)]
	p.writes.mu.Unlock()
	p.commit(q, w, body)
	if rand.IntN(lateOneIn) == 0 {
		_ = nodes.Pause(context.Background(), rand.N(2*time.Second))
	}
	return s3test.ETag(w.object)
}

func (p *purging) commit(q *s3test.Request, w *sent, body []byte) {
	s := w.shelf
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := w.object.Check(body, 0); err != nil || int64(len(body)) != w.object.Size || q.Key != s.key.Name {
		panic(fmt.Sprintf("S3 got %d bytes for %s in place of %+v: %v", len(body), q.Key, w.object, err))
	}
	o := history.Overwrite{Key: s.key, Version: len(s.versions) + 1, Tags: w.tags, Invoked: p.record.Now()}
	s.put(p.s3, w.object, len(s.versions)+1, w.tags)
	s.versions = append(s.versions, w.object)
	o.Completed = p.record.Now()
	p.record.Overwrite(o)
	p.writes.mu.Lock()
	defer p.writes.mu.Unlock()
	w.arrived++
	w.stored = p.record.Now()
}

// write uploads an object through a node, and records the outcome. pending means that its purge is not complete.
func (p *purging) write(ctx context.Context, r *rand.Rand, m *machine, s *purgeShelf) (w *sent, pending bool, err error) {
	id, w := p.writes.begin(s, r)
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if pending, err = p.upload(ctx, m, id, w); err != nil {
		return w, false, err
	}
	p.writes.mu.Lock()
	w.answered = true
	h := history.Purge{Write: history.Acknowledged, Scopes: w.scopes(), Invoked: w.stored, Via: "written through " + m.name}
	p.writes.mu.Unlock()
	h.Completed = p.record.Now()
	p.record.Purge(h)
	p.done.Add(1)
	return w, pending, nil
}

func (w *sent) scopes() []purge.Scope {
	return []purge.Scope{{Kind: purge.Object, Bucket: w.shelf.key.Bucket, Name: w.shelf.key.Name}}
}

// upload sends a write once.
func (p *purging) upload(ctx context.Context, m *machine, id string, w *sent) (pending bool, err error) {
	q, err := web.NewRequest(ctx, http.MethodPut, m.publicURL+"/written/"+w.shelf.key.Name, web.Body(w.object.Bytes(0, w.object.Size)),
		web.Header(writeHeader, id), writerSigner.Sign)
	if err != nil {
		panic(err) // the test built the URL
	}
	q.GetBody = nil // so that the client cannot send it again
	response, err := p.clients[m.index].Do(q)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
		if response.StatusCode < http.StatusInternalServerError && !strings.Contains(string(text), "IncompleteBody") {
			p.countTrouble("write refused: " + err.Error())
		}
	}
	return response.Header.Get("X-Rookery-Purge") == "pending", err
}

// interrupted waits until the nodes must have purged the writes that they had sent to S3 when they were killed.
// From then on those writes bind reads too.
func (p *purging) interrupted(ctx context.Context) error {
	if err := nodes.Pause(ctx, purgedAfter); err != nil {
		return err
	}
	p.writes.mu.Lock()
	defer p.writes.mu.Unlock()
	for _, w := range p.writes.sent {
		if w.stored != 0 && !w.answered {
			p.record.Purge(history.Purge{
				Write: history.Interrupted, Scopes: w.scopes(), Invoked: w.stored,
				Completed: p.record.Now(), Via: "written without an answer",
			})
		}
	}
	return nil
}
