package prefetch

import (
	"bytes"
	"context"
	"encoding/json"
	"hash/maphash"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/peer/mesh"
)

// Node is what prefetching needs from its node. Safe for concurrent use.
type Node interface {
	// MayGuess reports whether the settings allow guesses of an object. It must not block.
	MayGuess(key object.Key, size int64) bool
	// HasRoom reports whether a guess would be stored and usable, and would take nothing that clients need.
	HasRoom(key object.Key, size int64) bool
	// Owners returns the owner of an extent in this node's zone, and its successors.
	Owners(key object.Key, extent int64) []string
	// Open reads an object as for a client, but leaves no 403 or 404 in the cache.
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	// Guessed says that the next read of the bytes [from, to) will be their first by a client.
	Guessed(key object.Key, v object.Version, from, to int64)
	// List requests a page from S3, and announces it. next is its last name if another page follows. It returns
	// errors.ErrUnsupported for a bucket that cannot be listed from a given name.
	List(ctx context.Context, q object.Query) (next string, err error)
	// CountUse adds a used guess to the bill.
	CountUse(Use)
}

// Prefetcher is one node's part in prefetching. Safe for concurrent use.
type Prefetcher struct {
	node     Node
	mesh     *mesh.Mesh
	tasks    tasks
	outbox   outbox
	followed followed
	fetcher  fetcher

	mu      sync.Mutex
	epoch   time.Time // of the planner's clock
	planner *planner
}

// New returns a Prefetcher that receives the messages of other nodes, and keeps nameBytes of listed names. The caller
// closes it before the node.
func New(n Node, m *mesh.Mesh, nameBytes int64) *Prefetcher {
	p := &Prefetcher{node: n, mesh: m, epoch: time.Now().Add(-time.Hour), planner: newPlanner(nameBytes, n.MayGuess)}
	p.tasks.ctx, p.tasks.cancel = context.WithCancel(context.Background())
	p.outbox = outbox{
		tasks: &p.tasks, deliver: p.deliver, waiting: map[string]*message{}, absent: map[string]time.Time{},
	}
	p.followed.seed, p.fetcher.node = maphash.MakeSeed(), n
	m.Mux().HandleFunc("POST "+meshPath, func(w http.ResponseWriter, r *http.Request) {
		var received message
		if err := json.NewDecoder(io.LimitReader(r.Body, mesh.MaxBodyBytes)).Decode(&received); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		p.receive(&received)
	})
	return p
}

// Start begins the work in the background.
func (p *Prefetcher) Start() {
	p.tasks.start(func() {
		for pause.For(p.tasks.ctx, recent) == nil {
			p.plan((*planner).followAwaited)
		}
	})
}

// Close ends all guesses, and waits for them.
func (p *Prefetcher) Close() { p.tasks.close() }

// Read is a client's finished GET of the current version of an object.
type Read struct {
	Key            object.Key
	Info           *object.Info // only its size and header count
	Offset, Length int64
	Outcome        object.Outcome
	Collapsed      bool
	Client         string // is passed on to Node.CountUse
}

// WantsHit reports whether a hit should be passed to Report. It takes no lock.
func (p *Prefetcher) WantsHit(key *object.Key, offset, length int64, now time.Time) bool {
	return p.followed.has(key, now) && p.followed.isNew(key, offset, length, now)
}

// Report tells the planner of a read, without waiting for it.
func (p *Prefetcher) Report(r *Read) {
	own := report{
		span:   span{pathOf(r.Key.Bucket, r.Key.Name), r.Offset, r.Offset + r.Length, r.Info.Size},
		Client: strings.Clone(r.Client), IsDear: isDear(r.Info.Class()),
	}
	switch {
	case !utf8.ValidString(r.Key.Name): // JSON would change it
		return
	case r.Collapsed && (r.Outcome == object.Miss || r.Outcome == object.Revalidated):
		own.Source = fromShared
	case r.Outcome == object.Miss:
		own.Source = fromS3
	case r.Outcome == object.Revalidated:
		own.Source = revalidated
	}
	p.outbox.add(p.planners(r.Key.Bucket), func(m *message) { m.Reports = append(m.Reports, own) })
}

// Listed takes a page that any node has got from S3. The planner's successors keep it too.
func (p *Prefetcher) Listed(l *object.Listing) {
	if slices.Contains(p.planners(l.Bucket), p.mesh.Self()) {
		p.plan(func(plan *planner) { plan.names.add(l, plan.now) })
	}
}

// Claim reports whether a GET of this node belongs to a guess, and then adds it to the cost of that.
func (p *Prefetcher) Claim(key object.Key, offset, length int64) bool {
	return p.fetcher.claim(key, offset, length)
}

func (p *Prefetcher) planners(bucket string) []string {
	return p.node.Owners(object.Key{Bucket: bucket}, 0)
}

func (p *Prefetcher) deliver(node string, m *message) error {
	if m.From = p.mesh.Self(); node == m.From {
		p.receive(m)
		return nil
	}
	ctx, cancel := context.WithTimeout(p.tasks.ctx, sendTimeout)
	defer cancel()
	text, _ := json.Marshal(m) // it has only texts and numbers
	_, err := p.mesh.Do(ctx,
		mesh.Request{Method: http.MethodPost, Node: node, Path: meshPath, Body: bytes.NewReader(text)})
	if err != nil && ctx.Err() == nil { // after a timeout the node may still fetch them
		p.skip(m.Guesses...)
	}
	return err
}

func (p *Prefetcher) receive(m *message) {
	if len(m.Follow) > 0 {
		p.followed.add(m.Follow, time.Now())
	}
	for _, s := range m.Guesses {
		p.tasks.start(func() {
			o := p.fetcher.fetch(p.tasks.ctx, s)
			p.outbox.add([]string{m.From}, func(reply *message) { reply.Outcomes = append(reply.Outcomes, o) })
		})
	}
	p.plan(func(plan *planner) {
		for _, o := range m.Outcomes {
			plan.ended(o)
		}
		for i := range m.Reports {
			plan.read(&m.Reports[i])
		}
	})
}

// skip tells the planner of guesses that have not reached their owner.
func (p *Prefetcher) skip(guesses ...span) {
	for _, s := range guesses {
		p.decide(func(plan *planner) { plan.ended(outcome{span: s, IsSkipped: true}) })
	}
}

// decide lets tell call the planner, and returns its orders.
func (p *Prefetcher) decide(tell func(*planner)) orders {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.planner.now, p.planner.orders = time.Since(p.epoch), orders{}
	tell(p.planner)
	return p.planner.orders
}

// plan is like decide, but carries the orders out.
func (p *Prefetcher) plan(tell func(*planner)) {
	o := p.decide(tell)
	if len(o.follow) > 0 {
		members, _ := p.mesh.Members().All()
		for i := range members {
			p.outbox.add([]string{members[i].Name}, func(m *message) { m.Follow = append(m.Follow, o.follow...) })
		}
	}
	for _, s := range o.guesses {
		owners := p.node.Owners(s.Path.key(), object.ExtentOf(s.From))
		if !p.outbox.add(owners[:min(1, len(owners))], func(m *message) { m.Guesses = append(m.Guesses, s) }) {
			p.skip(s)
		}
	}
	for _, l := range o.lists {
		p.tasks.start(func() { p.list(l) })
	}
	for _, u := range o.used {
		p.node.CountUse(u)
	}
}

func (p *Prefetcher) list(l list) {
	ctx, cancel := context.WithTimeout(p.tasks.ctx, fetchTimeout)
	defer cancel()
	key := l.prefix.key()
	next, err := p.node.List(ctx, object.Query{
		Key:  object.Key{Bucket: key.Bucket},
		List: object.List{Prefix: key.Name, Delimiter: l.delimiter, After: l.after, MaxKeys: object.MaxListKeys},
	})
	p.decide(func(plan *planner) { plan.listEnded(l, next, err) })
}
