package sim

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/run/sicknodes"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/simkit"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

const (
	peerPort, meshPort = "7000", "7001"
	lease              = 5 * time.Second
	peerTimeout        = 3 * time.Second
)

var discard = slog.New(slog.DiscardHandler)

// host is a machine that may run a node.
type host struct {
	*simkit.Machine
	world    *world
	link     link
	weight   float64
	isStruck atomic.Bool // a fault is being applied; only that fault starts and ends processes
	process  atomic.Pointer[process]

	hasWrongSecret atomic.Bool  // S3 refuses its signatures
	s3Delay        atomic.Int64 // how much later S3 responds to it, in nanoseconds
}

// process is one run of a node, from its start to its exit. It is wired as package run wires a real one.
type process struct {
	*host
	life        context.Context // ends with the process, and so do its clients' requests
	kill        context.CancelFunc
	isDraining  atomic.Bool
	complaints  atomic.Value // of cluster.Complaints
	maintenance *time.Ticker // of the store
	closers     []func() error
	// closeCouncil may be called before the process ends.
	closeCouncil func() error

	entering sync.Mutex     // keeps new clients apart from the end of life
	working  sync.WaitGroup // clients, gossip and the hand-over

	metrics *metrics.Set
	ring    ring.Ring
	members mesh.Members
	sick    *sicknodes.Watcher
	state   *purge.State
	council *council.Council
	store   *store.Store
	origins map[string]*origin.Origin
	node    *node.Node
	core    *gatewaytest.Core
}

// start runs a node on the host's disk.
func (h *host) start() error {
	p := &process{
		host: h, metrics: metrics.NewSet(), state: purge.NewState(), maintenance: time.NewTicker(3 * time.Second),
	}
	p.life, p.kill = context.WithCancel(context.Background())
	for _, open := range []func() error{p.openStore, p.openCouncil, p.openNode, p.openGateway} {
		if err := open(); err != nil {
			return errors.Join(err, p.close())
		}
	}
	h.Boot()
	p.updateMembers()
	p.working.Go(p.gossip)
	p.working.Go(func() { p.sick.Run(p.life) })
	h.process.Store(p)
	return nil
}

// end ends the host's process, if it has one. Other machines see its connections break, and nothing else of its end.
func (h *host) end() error {
	p := h.process.Swap(nil)
	if p == nil {
		return nil
	}
	h.Halt()
	h.world.network.Reset(h.Machine)
	return errors.Join(h.Gate.Resume(), p.close())
}

func (p *process) close() (err error) {
	p.entering.Lock()
	p.kill()
	p.entering.Unlock()
	p.working.Wait()
	for _, closer := range slices.Backward(p.closers) {
		err = errors.Join(err, closer())
	}
	return err
}

// enter admits a client, which calls working.Done in the end. It waits while the process is stopped, and returns false
// if it has ended or is nil.
func (p *process) enter() bool {
	if p == nil || p.Gate.Pass(p.life) != nil {
		return false
	}
	p.entering.Lock()
	defer p.entering.Unlock()
	if p.life.Err() != nil {
		return false
	}
	p.working.Add(1)
	return true
}

func (p *process) onClose(closer func() error) { p.closers = append(p.closers, closer) }

func (p *process) onStop(stop func()) {
	p.onClose(func() error {
		stop()
		return nil
	})
}

func (p *process) openStore() (err error) {
	p.store, err = store.Open(store.Options{
		Dir: "/cache", FS: p.Disk.SlowFS(p.maintenance.C), Capacity: p.world.plan.diskBytes, SegmentBytes: 4 * mib,
		IndexMemory: 4 * mib, HotBytes: p.world.plan.hotBytes, Now: p.Now, Metrics: p.metrics, Background: true,
		Dead: func(key object.Key, _ object.Version, index object.PurgeIndex) bool {
			return p.state.Judge(key, nil, index) == purge.Dead
		},
	})
	if err == nil {
		p.onClose(p.store.Close)
	}
	return err
}

func (p *process) openCouncil() (err error) {
	p.council, err = p.world.council.Open(p.Machine, council.Options{
		State: p.state, Founder: p.host == p.world.hosts[0], Expect: p.world.plan.nodes, Lease: lease, ForgetAfter: time.Hour,
		NoVote: p.weight == 0,
	})
	if err == nil {
		p.closeCouncil = sync.OnceValue(p.council.Close)
		p.onClose(p.closeCouncil)
	}
	return err
}
