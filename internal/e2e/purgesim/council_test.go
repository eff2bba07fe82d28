package purgesim

import (
	"context"
	"crypto/rand"
	"errors"
	mathrand "math/rand/v2"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit/simkit"
)

// assembly is the council of a world, real or modelled. It orders purges and grants leases.
type assembly interface {
	// sit joins a starting host to the council, which then keeps the host's purge state up to date.
	sit(h *host, state *purge.State) (seat, error)
	// found founds a new council if the old one is lost, and reports whether it did.
	found(ctx context.Context) (bool, error)
	// trim merges the old purge marks of a bucket.
	trim(bucket string)
	// leader returns the host that leads, or nil.
	leader() *host
}

// seat is one process's membership of the council.
type seat interface {
	// purge submits an order and returns as soon as it has a purge index. The index is 0 if it is unknown.
	purge(ctx context.Context, order *purge.Order) (number object.PurgeIndex, err error)
	// complete waits until the purge is complete. After an error the purge may or may not be complete.
	complete(ctx context.Context, order *purge.Order, number object.PurgeIndex) error
	// PurgeMany behaves like the method of council.Council.
	PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error)
	// Release behaves like the method of council.Council.
	Release(ctx context.Context) error
	// leave ends the membership abruptly, as the death of a process does.
	leave()
}

// model is a council that is correct by construction. Its log is one list in memory that is never lost, on a
// separate host that never fails. It implements the nodes' side of the protocol literally.
type model struct {
	world   *world
	logHost *simkit.Machine // the machine that stores the log

	mu      sync.Mutex
	id      [16]byte
	closed  bool // no leases are granted, because the council is being replaced
	log     []entry
	applied map[string]uint64 // the index that each node has reported, by name
	moved   chan struct{}     // closed and replaced when any of these fields changes
}

// entry is one entry of the log: a purge, a trim or a tick.
type entry struct {
	order  *purge.Order
	bucket string // the bucket of a trim
	mark   uint64
}

var errNewCouncil = errors.New("another council")

func newModel(w *world) *model {
	m := &model{world: w, logHost: simkit.NewMachine("council", 1), applied: make(map[string]uint64), moved: make(chan struct{})}
	rand.Read(m.id[:])
	return m
}

// changed wakes all waiters. The caller holds mu.
func (m *model) changed() {
	close(m.moved)
	m.moved = make(chan struct{})
}

// add commits an entry, and returns its index and the council's ID.
func (m *model) add(e entry) object.PurgeIndex {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.log = append(m.log, e)
	m.changed()
	return object.PurgeIndex{Council: m.id, Applied: uint64(len(m.log))}
}

func (m *model) trim(bucket string) {
	m.mu.Lock()
	mark := uint64(max(0, len(m.log)-mathrand.IntN(5)))
	m.mu.Unlock()
	m.add(entry{bucket: bucket, mark: mark})
}

// found starts a new log with a new ID after all leases of the old council have expired. An operator who founds a
// new council waits for the same.
func (m *model) found(ctx context.Context) (bool, error) {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	_ = pause.For(ctx, lease*12/10)
	m.mu.Lock()
	defer m.mu.Unlock()
	rand.Read(m.id[:])
	m.closed, m.log = false, nil
	clear(m.applied)
	m.changed()
	return true, nil
}

// leader returns nil, because none of the nodes stores the log.
func (m *model) leader() *host { return nil }

func (m *model) sit(h *host, state *purge.State) (seat, error) {
	s := &modelSeat{model: m, host: h, state: state}
	var ctx context.Context
	ctx, s.cancel = context.WithCancel(context.Background())
	s.work.Go(func() { s.follow(ctx) })
	s.work.Go(func() { s.renew(ctx) })
	return s, nil
}

type modelSeat struct {
	model  *model
	host   *host
	state  *purge.State
	cancel context.CancelFunc
	work   sync.WaitGroup
}

func (s *modelSeat) leave() {
	s.cancel()
	s.work.Wait()
}

// Release ends the lease without informing the council. The model waits 1.1 leases for every node.
func (s *modelSeat) Release(context.Context) error {
	s.leave()
	s.state.Revoke()
	return nil
}

// follow delivers entries to the node, and reports the node's applied index to the council.
func (s *modelSeat) follow(ctx context.Context) {
	m, net := s.model, s.model.world.network
	for ctx.Err() == nil {
		index, entries := s.next(ctx)
		if net.Travel(ctx, m.logHost, s.host.Machine) != nil {
			_ = pause.For(ctx, simkit.Unanswered)
			continue
		}
		s.state.Join(index.Council)
		for i, e := range entries {
			apply(s.state, index.Applied+uint64(i)+1, e)
		}
		reached := index.Applied + uint64(len(entries))
		if net.Travel(ctx, s.host.Machine, m.logHost) != nil {
			continue // the next round repeats the report
		}
		m.mu.Lock()
		if m.id == index.Council {
			m.applied[s.host.Name] = max(m.applied[s.host.Name], reached)
			m.changed()
		}
		m.mu.Unlock()
	}
}

func apply(state *purge.State, number uint64, e entry) {
	switch {
	case e.order != nil:
		state.Apply(number, e.order)
	case e.bucket != "":
		state.MergeMarks(number, e.bucket, e.mark)
	default:
		state.Pass(number)
	}
}

// next waits until the council has entries that the node lacks, or the node's report is out of date. It returns
// the index that the node has applied from that council.
func (s *modelSeat) next(ctx context.Context) (from object.PurgeIndex, entries []entry) {
	m := s.model
	for {
		own := s.state.PurgeIndex()
		m.mu.Lock()
		if own.Council != m.id {
			own = object.PurgeIndex{Council: m.id}
		}
		entries, moved := m.log[own.Applied:len(m.log):len(m.log)], m.moved
		unreported := m.applied[s.host.Name] < own.Applied
		m.mu.Unlock()
		if len(entries) > 0 || unreported || s.state.PurgeIndex().Council != own.Council {
			return own, entries
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return own, nil
		}
	}
}

// renew requests leases in a loop. A lease starts at the time of its request.
func (s *modelSeat) renew(ctx context.Context) {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, 2*lease)
		_ = s.grant(attempt)
		cancel()
		_ = pause.For(ctx, lease/5)
	}
}

func (s *modelSeat) grant(ctx context.Context) error {
	m, net := s.model, s.model.world.network
	sent := s.host.Now()
	if err := net.Travel(ctx, s.host.Machine, m.logHost); err != nil {
		return err
	}
	m.mu.Lock()
	closed := m.closed
	m.mu.Unlock()
	if closed {
		return errNewCouncil
	}
	tick := m.add(entry{})
	if err := net.Travel(ctx, m.logHost, s.host.Machine); err != nil {
		return err
	}
	for s.state.PurgeIndex().Council != tick.Council { // the node has not switched to this council yet
		if err := pause.For(ctx, simkit.Latency); err != nil {
			return err
		}
	}
	if err := s.state.Await(ctx, tick); err != nil {
		return err
	}
	s.state.Grant(tick.Council, sent, lease)
	return nil
}

func (s *modelSeat) purge(ctx context.Context, order *purge.Order) (object.PurgeIndex, error) {
	m, net := s.model, s.model.world.network
	if err := net.Travel(ctx, s.host.Machine, m.logHost); err != nil {
		return object.PurgeIndex{}, err
	}
	m.mu.Lock()
	closed := m.closed
	m.mu.Unlock()
	if closed {
		return object.PurgeIndex{}, errNewCouncil
	}
	number := m.add(entry{order: order})
	return number, net.Travel(ctx, m.logHost, s.host.Machine)
}

func (s *modelSeat) PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) (all []*council.Report, err error) {
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for i := range orders {
		number, err := s.purge(waiting, &orders[i])
		if err != nil {
			return nil, err
		}
		all = append(all, &council.Report{Number: number.Applied, Complete: s.complete(waiting, &orders[i], number) == nil})
	}
	return all, nil
}

// complete waits until each node has reported the index or can no longer hold a lease.
func (s *modelSeat) complete(ctx context.Context, _ *purge.Order, number object.PurgeIndex) error {
	m := s.model
	excused := time.NewTimer(lease * 11 / 10)
	defer excused.Stop()
	for {
		m.mu.Lock()
		all, same, moved := true, m.id == number.Council, m.moved
		for _, name := range hostNames {
			all = all && m.applied[name] >= number.Applied
		}
		m.mu.Unlock()
		switch {
		case !same:
			return errNewCouncil
		case all:
			return s.host.Gate.Pass(ctx)
		}
		select {
		case <-moved:
		case <-excused.C:
			return s.host.Gate.Pass(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
