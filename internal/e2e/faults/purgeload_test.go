package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/purge"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/reads"
	"rookery/internal/testkit/web"
)

// afterRefusal is the longest time that a client pauses after an error.
const afterRefusal = 300 * time.Millisecond

// purging is the state of one run: the objects, the clients that read and purge them, and the results.
type purging struct {
	*cluster
	seed    uint64
	record  history.Recorder
	shelves []*purgeShelf
	clients []*http.Client // one for each machine
	serial  atomic.Int64   // numbers the purges
	done    atomic.Int64   // counts answers and purges
	trouble atomic.Int32   // the number of faults in progress
	writes  *uploads

	mu             sync.Mutex // guards all below
	hits, refused  int
	took, tookCalm []time.Duration // how long each purge took to complete
	troubles       map[string]int
}

func newPurging(c *cluster, seed uint64, shelves []*purgeShelf) *purging {
	p := &purging{cluster: c, seed: seed, troubles: make(map[string]int), writes: &uploads{sent: make(map[string]*sent)}}
	r := rand.New(rand.NewPCG(seed, 0))
	for _, s := range shelves {
		p.shelves = append(p.shelves, s)
		s.overwrite(c.s3, &p.record, r)
		s.replicateFirst(c.replica)
	}
	c.s3.Accept(p.store)
	for range c.machines[:members] {
		p.clients = append(p.clients, &http.Client{Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: dialWithin}).DialContext, DisableCompression: true, MaxIdleConnsPerHost: purgeClients,
		}})
	}
	return p
}

// run applies load and faults for the given time, and then reads everything once more. A long run continues until
// it has done enough operations.
func (p *purging) run(ctx context.Context, lasts time.Duration) error {
	longest := lasts
	if lasts >= purgeLong {
		longest = 4 * lasts
	}
	working, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	began := time.Now()
	var all sync.WaitGroup
	for i := range purgeClients {
		r := rand.New(rand.NewPCG(p.seed, uint64(i)+2))
		all.Go(func() {
			for nodes.Pause(working, time.Duration(r.Int64N(int64(20*time.Millisecond)))) == nil {
				p.one(ctx, r)
				if time.Since(began) > lasts && p.done.Load() > purgeEnough {
					cancel()
				}
			}
		})
	}
	err := p.bringTrouble(working, rand.New(rand.NewPCG(p.seed, 1)))
	all.Wait()
	for _, c := range p.clients {
		defer c.CloseIdleConnections()
	}
	if err = errors.Join(err, p.heal(ctx), p.interrupted(ctx)); err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	return p.lookAtAll(ctx, rand.New(rand.NewPCG(p.seed, 2)))
}

// lookAtAll reads everything through all nodes of the healthy cluster, before and after a purge.
func (p *purging) lookAtAll(ctx context.Context, r *rand.Rand) error {
	if err := p.readAll(ctx, r); err != nil {
		return err
	}
	var complete bool
	err := patiently.Poll(ctx, "a purge of everything to be complete", func() bool {
		complete = p.purge(ctx, r, p.machines[0], purge.Scope{Kind: purge.All}, false)
		return complete
	})
	if err != nil {
		return err
	}
	return p.readAll(ctx, r)
}

func (p *purging) readAll(ctx context.Context, r *rand.Rand) error {
	for _, s := range p.shelves {
		for _, m := range p.machines[:members] {
			if err := errors.Join(p.get(ctx, r, m, s), p.getConfirmed(ctx, r, m, s)); err != nil {
				return fmt.Errorf("%s gives no answer about %s after all trouble: %w", m.name, s.key, err)
			}
		}
	}
	return nil
}

// one runs one operation, or a few related ones.
func (p *purging) one(ctx context.Context, r *rand.Rand) {
	s := p.shelves[r.IntN(len(p.shelves))]
	switch r.IntN(50) {
	case 0:
		s.overwrite(p.s3, &p.record, r)
	case 1:
		p.purge(ctx, r, p.any(r), s.scope(r), r.IntN(4) == 0)
	case 2:
		s.overwrite(p.s3, &p.record, r)
		p.purge(ctx, r, p.any(r), s.scope(r), false)
		for range 3 {
			_ = p.get(ctx, r, p.any(r), s) // errors are counted
		}
	case 3, 4:
		writer := p.any(r)
		if _, _, err := p.write(ctx, r, writer, s); err != nil {
			_ = nodes.Pause(ctx, time.Duration(r.Int64N(int64(afterRefusal))))
		}
		_ = p.get(ctx, r, writer, s)
		for range 2 {
			_ = p.get(ctx, r, p.any(r), s)
		}
	case 5, 6, 7:
		p.overwriteBetweenReads(ctx, r, s)
	default:
		if p.get(ctx, r, p.any(r), s) != nil {
			_ = nodes.Pause(ctx, time.Duration(r.Int64N(int64(afterRefusal)))) // a node that is down refuses quickly
		}
	}
}

// overwriteBetweenReads changes an object straight at S3, and tells no node. Clients read it before and afterwards.
func (p *purging) overwriteBetweenReads(ctx context.Context, r *rand.Rand, s *purgeShelf) {
	for i := range 4 {
		if i == 2 {
			s.overwrite(p.s3, &p.record, r)
		}
		_ = p.getConfirmed(ctx, r, p.any(r), s) // errors are counted
	}
}

func (p *purging) any(r *rand.Rand) *machine { return p.machines[r.IntN(members)] }

// purge asks a node to purge, and polls any node until the purge is complete or the client times out.
func (p *purging) purge(ctx context.Context, r *rand.Rand, m *machine, scope purge.Scope, soft bool) bool {
	order := map[string]any{
		"id": fmt.Sprintf("%x-%d", p.seed, p.serial.Add(1)), "wait": []string{"0s", "1s", "10s"}[r.IntN(3)], "soft": soft,
	}
	switch scope.Kind {
	case purge.All:
		order["all"] = true
	case purge.Object:
		order["key"] = scope.Name
	case purge.Prefix:
		order["prefix"] = scope.Name
	case purge.Tag:
		order["tags"] = []string{scope.Name}
	}
	if scope.Bucket != "" {
		order["bucket"] = scope.Bucket
	}
	body, err := json.Marshal(order)
	if err != nil {
		panic(err) // strings and booleans always marshal
	}
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	h := history.Purge{Scopes: []purge.Scope{scope}, Soft: soft, Invoked: p.record.Now()}
	defer func() {
		p.record.Purge(h)
		p.done.Add(1)
	}()
	began, calm := time.Now(), p.trouble.Load() == 0
	state := p.requestPurge(ctx, m, http.MethodPost, "/admin/cache/purge", body, &h)
	for state == http.StatusAccepted && nodes.Pause(ctx, 200*time.Millisecond) == nil {
		path := "/admin/cache/purges/" + url.PathEscape(order["id"].(string))
		if next := p.requestPurge(ctx, p.any(r), http.MethodGet, path, nil, &h); next != 0 {
			state = next
		}
	}
	if state != http.StatusOK {
		return false
	}
	h.Completed = p.record.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.took = append(p.took, time.Since(began))
	if calm && p.trouble.Load() == 0 && order["wait"] == "10s" {
		p.tookCalm = append(p.tookCalm, time.Since(began))
	}
	return true
}

// requestPurge returns the status of the answer: 200 for a complete purge, 202 for an incomplete one, and 0 if the
// outcome is unknown. It records which nodes have applied the purge.
func (p *purging) requestPurge(ctx context.Context, m *machine, method, path string, body []byte, h *history.Purge) int {
	ctx, cancel := context.WithTimeout(ctx, 12*time.Second)
	defer cancel()
	lives := p.lives()
	request, err := web.NewRequest(ctx, method, m.operatorsURL+path, web.Body(body), web.Bearer(token))
	if err != nil {
		panic(err) // the test has built a wrong URL
	}
	response, err := p.clients[m.index].Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	var answer admin.Purge
	if response.StatusCode > http.StatusAccepted || json.NewDecoder(response.Body).Decode(&answer) != nil {
		return 0
	}
	if len(h.Seen) == 0 {
		now, after := p.record.Now(), p.lives()
		for i, life := range lives {
			for _, n := range answer.Nodes {
				if n.Name == nodeName(i) && n.Applied && after[i] == life {
					h.Seen = append(h.Seen, history.Observation{Node: life, At: now})
				}
			}
		}
	}
	return response.StatusCode
}

// lives returns the names of the machines' current processes.
func (p *purging) lives() (names []string) {
	for _, m := range p.machines[:members] {
		names = append(names, m.life())
	}
	return names
}

// get is read for a client with little patience.
func (p *purging) get(ctx context.Context, r *rand.Rand, m *machine, s *purgeShelf) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout(r))
	defer cancel()
	return p.read(m, s, func(g *history.Get) (bool, error) { return p.request(ctx, r, m, s, g) })
}

// getConfirmed is readConfirmed for a client with little patience.
func (p *purging) getConfirmed(ctx context.Context, r *rand.Rand, m *machine, s *purgeShelf) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout(r))
	defer cancel()
	return p.readConfirmed(ctx, r, m, s)
}

// readConfirmed records a read of confirmedBucket by any kind of client. Its responses do not count as hits.
func (p *purging) readConfirmed(ctx context.Context, r *rand.Rand, m *machine, s *purgeShelf) error {
	return p.read(m, s, func(g *history.Get) (bool, error) {
		g.IsConfirmed = true
		_, err := p.request(ctx, r, m, s, g)
		return false, err
	})
}

func readTimeout(r *rand.Rand) time.Duration {
	if r.IntN(8) == 0 {
		return 15 * time.Second // the client is still waiting when a paused node resumes
	}
	return 2 * time.Second
}

// read records the answer to a request through a node. It returns an error if there is no answer or the answer is
// an error.
func (p *purging) read(m *machine, s *purgeShelf, request func(*history.Get) (hit bool, err error)) error {
	life := m.life()
	g := history.Get{Key: s.key, Invoked: p.record.Now(), Node: life}
	hit, err := request(&g)
	g.Completed = p.record.Now()
	if m.life() != life {
		g.Node = "" // another process may have answered
	}
	p.mu.Lock()
	if err != nil {
		p.refused++
	} else if hit {
		p.hits++
	}
	p.mu.Unlock()
	if err == nil {
		p.record.Get(g)
		p.done.Add(1)
	}
	return err
}

// request sends a read and checks the answer. It records a defect of the answer in the Get.
func (p *purging) request(ctx context.Context, r *rand.Rand, m *machine, s *purgeShelf, g *history.Get) (hit bool, err error) {
	method := http.MethodGet
	if r.IntN(8) == 0 {
		method = http.MethodHead
	}
	var w reads.Request
	var options []web.Option
	if method == http.MethodGet && r.IntN(6) == 0 {
		w.From = 1 + r.Int64N(1000)
		options = append(options, web.Header("Range", fmt.Sprintf("bytes=%d-", w.From)))
	}
	path := s.path()
	if g.IsConfirmed {
		path = reads.PathOf(pattern.Object{Bucket: confirmedBucket, Key: s.key.Name})
		client := readers.Nth(r.Int())
		options = append(options, func(request *http.Request) { client.Authorize(request, writerSigner) })
	}
	request, err := web.NewRequest(ctx, method, m.publicURL+path, options...)
	if err != nil {
		panic(err) // the test has built a wrong URL
	}
	response, err := p.clients[m.index].Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	hit = response.Header.Get("X-Cache") == "HIT"
	o, err := s.identify(m, response, g)
	if g.Version == 0 || method == http.MethodHead {
		return hit, err
	}
	w.To, w.Size = o.Size, o.Size
	w.Version = func(string) (pattern.Object, bool) { return o, true }
	switch c, err := reads.Classify(response, w); c {
	case reads.Wrong, reads.Short:
		g.Wrong = err.Error()
	case reads.Whole:
	default:
		return hit, err
	}
	return hit, nil
}

// identify records the version of a response in the Get, and returns that version. It leaves the version 0 if the
// response has no object.
func (s *purgeShelf) identify(m *machine, response *http.Response, g *history.Get) (pattern.Object, error) {
	g.Via = fmt.Sprintf("%s %s %s", m.name, response.Request.Method, response.Header.Get("Cache-Status"))
	if response.StatusCode == http.StatusNotFound {
		return pattern.Object{}, notFound(response)
	}
	if response.StatusCode >= 400 {
		return pattern.Object{}, errors.New(response.Status)
	}
	number, _ := strconv.Atoi(response.Header.Get(versionHeader))
	o, ok := s.numbered(number)
	if ok {
		g.Version = number
	} else {
		g.Wrong = fmt.Sprintf("an answer of no version: %v", response.Header)
	}
	return o, nil
}

// notFound returns nil if the response is S3's own error for a missing object.
func notFound(response *http.Response) error {
	if response.Request.Method == http.MethodHead {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	if err == nil && !strings.Contains(string(text), "NoSuchKey") {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return err
}

func (s *purgeShelf) path() string {
	return reads.PathOf(pattern.Object{Bucket: s.key.Bucket, Key: s.key.Name})
}

// scope picks a random scope that covers the object.
func (s *purgeShelf) scope(r *rand.Rand) purge.Scope {
	switch r.IntN(20) {
	case 0:
		return purge.Scope{Kind: purge.All}
	case 1:
		return purge.Scope{Kind: purge.Bucket, Bucket: s.key.Bucket}
	case 2, 3, 4:
		return purge.Scope{Kind: purge.Prefix, Bucket: s.key.Bucket, Name: s.key.Name[:1+r.IntN(len(s.key.Name))]}
	case 5, 6, 7, 8:
		return purge.Scope{Kind: purge.Tag, Bucket: s.key.Bucket, Name: purgeTags[r.IntN(len(purgeTags))]}
	}
	return purge.Scope{Kind: purge.Object, Bucket: s.key.Bucket, Name: s.key.Name}
}
