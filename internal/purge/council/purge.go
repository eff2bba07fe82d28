package council

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// Purge commits an order (a purge), and waits until no node serves the purged objects any more. The argument wait
// limits this time. If a quorum is running but has no leader, Purge also waits for the election. The report shows the
// purge's progress.
//
// If there is no quorum, the report's Number is 0. The order is then stored on this node's disk, and committed once
// there is a quorum, even after a restart. The order is also stored if ctx ends before it is committed. Repeating an
// order with the same id and content has no further effect.
func (c *Council) Purge(ctx context.Context, o purge.Order, wait time.Duration) (*Report, error) {
	reports, err := c.PurgeMany(ctx, []purge.Order{o}, wait)
	if err != nil {
		return nil, err
	}
	return reports[0], nil
}

// PurgeMany purges several orders as Purge does, and batches them into shared log entries. If an order's id was already
// used for a different order, the error is ErrConflict and the report for that order is nil. The other reports are
// still valid.
func (c *Council) PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*Report, error) {
	if err := checkOrders(orders); err != nil {
		return nil, err
	}
	s, err := c.present()
	if err != nil {
		return nil, err
	}
	asked := c.o.Now()
	reports, err := c.submit(ctx, s, orders, asked, wait)
	c.awaitReports(ctx, reports, asked, wait)
	return reports, err
}

// submit commits the orders, or queues them if there is no quorum. If the error is ErrConflict, submit still returns
// the reports. With any other error it returns no reports.
func (c *Council) submit(
	ctx context.Context, s *replica, orders []purge.Order, asked time.Time, wait time.Duration,
) ([]*Report, error) {
	reports := make([]*Report, 0, len(orders))
	var conflict error
	committing, stop := context.WithCancel(ctx)
	defer stop()
	for _, batch := range batches(orders) {
		some, err := c.purge(committing, s, batch, asked, wait)
		if err != nil && !errors.Is(err, ErrConflict) {
			return nil, err
		}
		conflict = errors.Join(conflict, err)
		reports = append(reports, some...)
		if len(some) > 0 && some[0] != nil && some[0].Number == 0 {
			stop() // there is no quorum: queue the remaining batches at once
		}
	}
	c.counts.purges.Add(len(orders))
	return reports, conflict
}

// awaitReports waits until the committed purges are complete, and updates their reports in place. It gives up at the
// time asked.Add(wait).
func (c *Council) awaitReports(ctx context.Context, reports []*Report, asked time.Time, wait time.Duration) {
	for i, r := range reports {
		if r != nil && r.Number > 0 {
			reports[i] = c.tracker.wait(ctx, r, wait-c.o.Now().Sub(asked))
		}
	}
	c.withOtherCouncils(reports...)
}

// purge commits one batch, or queues it if there is no quorum.
func (c *Council) purge(
	ctx context.Context, s *replica, batch []purge.Order, asked time.Time, wait time.Duration,
) ([]*Report, error) {
	a, err := s.commit(ctx, batch, wait-c.o.Now().Sub(asked))
	if err == nil {
		reports := make([]*Report, len(batch))
		for i, o := range a.Outcomes {
			if o.Conflict {
				err = fmt.Errorf("%w: %q", ErrConflict, batch[i].ID)
				continue
			}
			reports[i] = c.tracker.track(s, &batch[i], &committed{o.Number, a.Standing, asked})
		}
		return reports, err
	}
	for i := range batch {
		if known, ok := s.machine.find(batch[i].ID); ok && known.sum != sumOf(&batch[i]) {
			return nil, fmt.Errorf("%w: %q", ErrConflict, batch[i].ID)
		}
	}
	c.o.Log.Warn("no quorum: purges are stored until there is one",
		"purges", len(batch), "first", batch[0].ID, "error", err)
	if err := c.queue.add(batch); err != nil {
		return nil, err
	}
	reports := make([]*Report, len(batch))
	for i := range batch {
		reports[i] = &Report{ID: batch[i].ID, Order: batch[i]}
	}
	return reports, nil
}

// commitQueued commits the queued purges when there is a leader again.
func (s *replica) commitQueued() {
	for wait := time.Duration(0); pause.For(s.ctx, wait) == nil; wait = s.o.Heartbeat {
		for batch := s.queue.next(); batch != nil && s.ctx.Err() == nil; batch = s.queue.next() {
			a, err := s.commit(s.ctx, batch, 0)
			if err != nil {
				break
			}
			if err := s.queue.remove(batch, s.trackCommitted(batch, a)); err != nil {
				s.host.diskFails(err)
				break
			}
		}
	}
}

// trackCommitted starts to track the queued purges that have just been committed. A queued purge has had no effect if
// another purge used the same id in the meantime. The client was promised that the queued purge would be carried out,
// so trackCommitted returns that purge with a new id, and the caller queues it again.
func (s *replica) trackCommitted(batch []purge.Order, a *response) (again []purge.Order) {
	for i, o := range a.Outcomes {
		if !o.Conflict {
			s.tracker.track(s, &batch[i], &committed{o.Number, a.Standing, s.o.Now()})
			continue
		}
		renamed := batch[i]
		renamed.ID = rand.Text()
		again = append(again, renamed)
		s.o.Log.Warn("another purge has used the id of a queued purge: renamed the queued one",
			"id", batch[i].ID, "new", renamed.ID)
	}
	return again
}

// Progress returns the progress of a purge that was sent to any node.
func (c *Council) Progress(ctx context.Context, id string) (*Report, error) {
	r, err := c.progressInCouncil(ctx, id)
	c.withOtherCouncils(r)
	return r, err
}

func (c *Council) progressInCouncil(ctx context.Context, id string) (*Report, error) {
	if r := c.tracker.report(id); r != nil {
		return r, nil
	}
	if o, ok := c.queue.find(id); ok {
		return &Report{ID: id, Order: o}, nil
	}
	s, err := c.present()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.o.Heartbeat)
	defer cancel()
	st, err := s.fetchStanding(ctx)
	if err != nil {
		st = s.ownStanding()
	} else if err := c.o.State.Await(ctx, object.PurgeIndex{Council: s.own.council, Applied: st.Applied}); err != nil {
		return nil, err
	}
	o, ok := s.machine.find(id)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrUnknown, id)
	}
	if o.number > st.Applied { // the leader's standing predates the purge, so use this node's own state
		st = s.ownStanding()
	}
	order := purge.Order{ID: id, Soft: o.soft, Scopes: o.scopes}
	r := c.tracker.track(s, &order, &committed{o.number, st, c.o.Now()})
	return c.tracker.wait(ctx, r, c.o.Heartbeat/4), nil
}
