package council

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// replica is this node's raft instance in one council, with the goroutines that belong
// to it.
type replica struct {
	// These fields belong to the Council, and outlast the replica.
	o           *Options
	id          string // this node's raft id
	process     string // the random id of this process; see Council.process
	host        replicaHost
	lease       *ownLease
	pool        *pool
	queue       *queue
	tracker     *tracker
	counts      counts
	uncommitted *uncommitted

	own        membership
	raft       *raft.Raft
	network    *raft.NetworkTransport
	stream     *stream
	logs       *logs
	machine    *machine
	ticks      *ticks
	tickTimes  tickTimes
	notices    *notices
	lastTick   atomic.Pointer[time.Time]  // the latest time at which a tick may have reached this node's log
	leadership atomic.Pointer[leadership] // nil unless this node is the leader
	campaigns  campaigns
	ownLag     ownLag
	elected    chan struct{} // signals a change of leadership; buffered for one value

	ctx     context.Context
	cancel  context.CancelFunc
	life    sync.Mutex // guards shut, and is held during calls of running.Go
	shut    bool
	running sync.WaitGroup
	down    chan struct{} // closed when raft has ended
	watch   sync.WaitGroup
}

// replicaHost has the methods of the Council that a replica calls.
type replicaHost interface {
	directory() []Member
	connect(ctx context.Context, id string, h hello) (net.Conn, error)
	diskFails(err error)
}

// newReplica starts raft for a council.
func (c *Council) newReplica(a membership) (*replica, error) {
	c.o.State.Join(a.council)
	s := &replica{
		o: &c.o, id: c.id, process: c.process, host: c,
		lease: &c.lease, pool: c.pool, queue: c.queue, tracker: c.tracker, counts: c.counts, uncommitted: c.uncommitted,
		campaigns: campaigns{o: &c.o},
		own:       a, elected: make(chan struct{}, 1), down: make(chan struct{}),
	}
	s.ctx, s.cancel = context.WithCancel(c.closing)
	s.machine = &machine{state: c.o.State, log: c.o.Log, restored: s.recordTick, observe: c.o.Observe, now: c.o.Now}
	s.recordTick()
	disk := newDeferringDisk(c.o.Disk)
	log, err := openLogs(disk, c.diskFails, s.ctx.Done())
	if err != nil {
		return nil, err
	}
	s.logs, log.ticked, log.stored = log, s.recordTick, func(took time.Duration) { s.ownLag.recordWrite(took, s.o) }
	snaps := &snapshots{disk: disk, failing: c.diskFails}
	s.stream = newStream(c.id, func(ctx context.Context, id string) (net.Conn, error) {
		return c.connect(ctx, id, hello{purpose: forRaft, council: a.council})
	})
	log.silence, log.slowAfter, log.enough = s.stream.silence, c.o.commitTimeout(), c.o.SnapshotBytes
	notify := make(chan bool)
	config := c.o.raft(c.id, notify)
	s.network = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: s.stream, MaxPool: 3, Timeout: 3 * c.o.Heartbeat, Logger: config.Logger,
		// Disable pipelining. If entries are in flight to a follower that has a newer term, raft's goroutines that send
		// and receive on the pipeline deadlock, and raft cannot be shut down.
		MaxRPCsInFlight: 1,
	})
	if err := s.bootstrap(config, log, snaps, s.network); err != nil {
		return nil, errors.Join(err, s.network.Close())
	}
	s.raft, err = raft.NewRaft(config, s.machine, log, log, snaps, caller{s.network, s})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start raft: %w", err), s.network.Close())
	}
	// Setting s.notices after raft has started is safe, because raft calls no follower until watchLeadership runs.
	s.notices = &notices{raft: s.raft, network: s.network}
	s.campaigns.attach(s.raft)
	if c.o.NoVote {
		disk.takeEntriesOf(s)
	}
	if s.soleVoter() {
		s.campaignNow()
	}
	s.ticks = newTicks(s.o.tickDelay(), s.proposeForLeases)
	s.watch.Go(func() { s.watchLeadership(notify) })
	s.running.Go(s.govern)
	s.running.Go(func() { s.ticks.run(s.ctx) })
	s.running.Go(s.keepLease)
	s.running.Go(s.commitQueued)
	s.running.Go(s.cutLongLog)
	return s, nil
}

// raft returns raft's configuration.
func (o *Options) raft(id string, notify chan<- bool) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.HeartbeatTimeout, config.ElectionTimeout = o.Heartbeat+electionSlack, o.Heartbeat+electionSlack
	config.LeaderLeaseTimeout = o.Heartbeat // long enough to tolerate late responses from a busy machine
	// An idle leader sends each member a request after CommitTimeout, which costs CPU time on both sides. The timeout
	// can be long, because notices.go tells the members about each commit at once. raft's own request matters only if
	// that message was lost.
	config.CommitTimeout = o.Heartbeat / 2
	config.ShutdownOnRemove = false // keep running, so that a node that was removed in error can be added again
	config.SnapshotThreshold, config.TrailingLogs = o.SnapshotEvery, o.KeepEntries
	config.SnapshotInterval = 30 * o.Heartbeat
	config.NotifyCh = notify
	config.NoLegacyTelemetry = true
	config.Logger = raftLog(o.Log)
	return config
}

// electionSlack is added to raft's election timeout, so that campaignNow can subtract it again. campaignNow does that
// because raft checks at once whether to start an election whenever the timeout is shortened.
const electionSlack = time.Millisecond

// soleVoter reports whether this node is the only voter.
func (s *replica) soleVoter() bool {
	voters := 0
	for _, m := range s.members() {
		if m.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters == 1 && s.votes()
}

// campaignNow makes the only voter start its election without waiting for the election timeout. It does so by
// shortening the timeout slightly, which makes raft check at once whether to start an election.
func (s *replica) campaignNow() {
	shorter := s.raft.ReloadableConfig()
	shorter.HeartbeatTimeout -= electionSlack
	shorter.ElectionTimeout -= electionSlack
	if err := s.raft.ReloadConfig(shorter); err != nil {
		s.o.Log.Warn("cannot start the election at once", "error", err)
	}
}

// bootstrap writes the first log entry of a council that this node has founded. It does nothing if the node already has
// a log or a snapshot.
func (s *replica) bootstrap(config *raft.Config, log *logs, snaps *snapshots, t raft.Transport) error {
	found, err := log.disk.Get([]byte(foundKey))
	if err != nil || found == nil || log.last > 0 {
		return err
	}
	if list, err := snaps.List(); err != nil || len(list) > 0 {
		return err
	}
	// An interrupted earlier attempt may have stored raft's term but no log entry. Delete the term, because raft
	// refuses to bootstrap over existing state.
	if err := log.disk.Write([][2][]byte{span(stableKeys)}, nil); err != nil {
		return fmt.Errorf("found the council: %w", err)
	}
	self := raft.Server{ID: config.LocalID, Address: raft.ServerAddress(config.LocalID)}
	err = raft.BootstrapCluster(config, log, log, snaps, t, raft.Configuration{Servers: []raft.Server{self}})
	if err != nil {
		return fmt.Errorf("found the council: %w", err)
	}
	return nil
}

// close stops the replica. It shuts raft down last, because raft answers pending
// requests only while it runs.
func (s *replica) close() {
	s.life.Lock()
	s.shut = true
	s.life.Unlock()
	s.cancel()
	idle := make(chan struct{})
	go func() {
		defer close(idle)
		s.running.Wait()
	}()
	select {
	case <-idle:
	case <-s.logs.aborted: // stop waiting: raft's goroutine has ended, so pending proposals get no response
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := errors.Join(s.network.Close(), s.raft.Shutdown().Error()); err != nil {
			s.o.Log.Warn("raft shutdown failed", "error", err)
		}
	}()
	select {
	case <-ended:
	case <-s.logs.aborted: // stop waiting: raft's other goroutines may wait for ever for the aborted goroutine
	}
	close(s.down)
	s.watch.Wait()
	s.notices.close()
	s.machine.retire()
}

// spawn runs the function do in a goroutine that the method close waits for. It returns false if close has been called.
func (s *replica) spawn(do func()) bool {
	s.life.Lock()
	defer s.life.Unlock()
	if s.shut {
		return false
	}
	s.running.Go(do)
	return true
}

// members returns the members in the newest raft configuration that this node has, even if that configuration is not
// committed yet.
func (s *replica) members() []raft.Server {
	return s.raft.GetConfiguration().Configuration().Servers
}

// leader returns the raft id of the leader, or "".
func (s *replica) leader() string {
	_, id := s.raft.LeaderWithID()
	return string(id)
}

// apply proposes an entry and waits until it is committed and applied on this node.
// The entry may be committed even if apply returns an error.
func (s *replica) apply(ctx context.Context, entry raft.Log) (number uint64, response any, err error) {
	type result struct {
		number   uint64
		response any
		err      error
	}
	done := make(chan result, 1)
	if !s.spawn(func() {
		f := s.raft.ApplyLog(entry, s.o.Heartbeat)
		if err := f.Error(); err != nil {
			done <- result{err: err}
			return
		}
		s.notices.committed()
		done <- result{number: f.Index(), response: f.Response()}
	}) {
		return 0, nil, errClosed
	}
	select {
	case r := <-done:
		return r.number, r.response, r.err
	case <-ctx.Done():
		return 0, nil, ctx.Err()
	}
}
