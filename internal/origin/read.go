package origin

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// Head calls s3client.Client.Head on the first replica. If that replica is down, Head uses another replica, and sets
// Info.Replica in the result.
func (o *Origin) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	info, by, err := try(ctx, o, o.forMetadata(), a, func(m *replica, call s3client.Call) (*object.Info, error) {
		return m.Head(ctx, key, call)
	})
	if err != nil {
		return nil, o.behind(by, err, false)
	}
	info.Replica = by > 0
	return info, nil
}

// Query calls s3client.Client.Query. It chooses the replica as Head does.
func (o *Origin) Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error) {
	p := o.forMetadata()
	document, by, err := try(ctx, o, p, a, func(m *replica, call s3client.Call) (*object.Document, error) {
		return m.Query(ctx, q, call)
	})
	if err != nil {
		return nil, o.behind(by, err, false)
	}
	document.Replica = by > 0
	return document, nil
}

// Get calls s3client.Client.Get on one of the replicas. If f.IfMatch names a version, Get uses the replica that the
// routing prefers. Without f.IfMatch, the response also says which version is current, and only the first replica is
// authoritative for that. If the routing prefers another replica for such a request, Get asks both replicas at once
// (see getConfirmed).
func (o *Origin) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	if o.cdn != nil && o.cdn.takes(f) {
		return o.cdn.Get(ctx, f, s3client.Call{Attempt: a})
	}
	var p plan
	if f.IfMatch != "" {
		p = o.forBytes()
		p.pinned = true
	} else {
		if from := o.besidesFirst(&f); from != nil && !a.Wait.IsOver() {
			if fetched, done, err := o.getConfirmed(ctx, f, a, from); done {
				return fetched, err
			}
		}
		p = o.forMetadata()
	}
	fetched, by, err := try(ctx, o, p, a, func(m *replica, call s3client.Call) (*object.Fetched, error) {
		return m.Get(ctx, f, call)
	})
	if err != nil {
		return nil, o.behind(by, err, p.pinned)
	}
	if fetched.Info != nil {
		fetched.Info.Replica = by > 0
	}
	o.router.count(fetched.Length)
	return fetched, nil
}

// try sends a request to each replica of the plan in turn, until a replica gives a definite response. Failover is safe
// here, because the reader has not received any bytes yet. If the first replica throttles a request for the current
// version, and the sender has an object.Wait, the other replicas are asked only when that is over. The second result is
// the index of the replica whose response or error is returned.
func try[T any](
	ctx context.Context, o *Origin, p plan, a object.Attempt, one func(*replica, s3client.Call) (T, error),
) (answer T, by int, err error) {
	if a.Wait.IsOver() && !p.pinned {
		p = p.withoutFirst()
	}
	t := tries{plan: p, by: p.order[0]}
	for n, i := range p.order {
		m, call := o.replicas[i], s3client.Call{Attempt: a}
		if n+1 < p.healthy {
			call.Failover = m.breaker
		}
		got, failed := one(m, call)
		if failed == nil {
			t.answered(m)
			return got, i, nil
		}
		if throttled := throttleOf(a, m, failed); throttled != nil {
			throttled.holdsFailover = i == 0 && !p.pinned && n+1 < p.healthy && worthFailover(ctx, failed)
			if throttled.holdsFailover {
				return answer, i, throttled
			}
			failed = throttled
		}
		if !t.failed(ctx, i, m, failed) {
			break
		}
		if n+1 < len(p.order) {
			m.count.failovers.Inc()
		}
	}
	return answer, t.by, o.capRetryAfter(t.err)
}

// tries is the state of a request during failover.
type tries struct {
	plan
	by      int // index of the replica that returned err
	err     error
	lacking []*replica // the replicas that did not have the requested version
}

// failed records a replica's error, and reports whether the next replica should be tried.
func (t *tries) failed(ctx context.Context, i int, m *replica, err error) bool {
	lacks := t.pinned && i > 0 && isAnswer(ctx, err)
	if lacks {
		t.lacking = append(t.lacking, m)
	}
	next := len(t.order) > 1 && (lacks || worthFailover(ctx, err))
	// Choose the error that the caller will get. Prefer the first replica's error. The error of an open breaker says
	// the least, so any later error replaces it.
	isOfFirstReplica := i == 0 && !errors.Is(err, errOpen)
	countsMore := t.err == nil || errors.Is(t.err, errOpen) || isOfFirstReplica
	if countsMore || !next || lacks {
		t.by, t.err = i, err
	}
	return next
}

// answered records that the replica m has responded. Replicas that were tried before m and lacked the requested version
// are recorded as lagging behind.
func (t *tries) answered(m *replica) {
	if t.pinned {
		m.lag.ended()
	}
	for _, other := range t.lacking {
		other.lacked()
	}
}

// getConfirmed reads a whole object from a replica other than the first, and sends a HEAD to the first replica at the
// same time. It uses the bytes if both responses have the same ETag. This is as safe as a HEAD followed by a GET with
// If-Match, but takes only as long as the slower of the two requests. done is false if the other replica has not sent
// the current version; the caller must then read from the first replica.
func (o *Origin) getConfirmed(
	ctx context.Context, f object.Fetch, a object.Attempt, from *replica,
) (fetched *object.Fetched, done bool, err error) {
	reading, cancel := context.WithCancel(ctx)
	head := o.headFirst(ctx, f.Key, a, cancel)
	fetched, err = from.Get(reading, f, s3client.Call{Attempt: a, Failover: from.breaker})
	first := <-head
	switch throttled := throttleOf(a, o.replicas[0], first.err); {
	case throttled != nil:
		discard(fetched, cancel)
		throttled.holdsFailover = worthFailover(ctx, first.err)
		return nil, true, throttled
	case first.err != nil && !worthFailover(ctx, first.err):
		// The object does not exist, or the reader has left, so return the HEAD's error.
		discard(fetched, cancel)
		return nil, true, first.err
	case err == nil && first.err != nil:
		// The first replica is down, so use the other replica's bytes, marked as possibly out of date.
		o.replicas[0].count.failovers.Inc()
		fetched.Info.Replica = true
	case err == nil && isSame(first.info, fetched.Info):
		from.lag.ended()
		fetched.Info = first.info
	default:
		if err == nil || isAnswer(ctx, err) {
			from.lacked()
		}
		discard(fetched, cancel)
		return nil, false, nil
	}
	fetched.Body = &releasing{fetched.Body, cancel}
	o.router.count(fetched.Length)
	return fetched, true, nil
}

// headed is the result of a HEAD request.
type headed struct {
	info *object.Info
	err  error
}

// headFirst sends a HEAD to the first replica in the background. If the HEAD fails and failover would not help, as for
// a missing object, headFirst calls the function none.
func (o *Origin) headFirst(ctx context.Context, key object.Key, a object.Attempt, none func()) <-chan headed {
	answer := make(chan headed, 1)
	go func() {
		info, err := o.replicas[0].Head(ctx, key, s3client.Call{Attempt: a, Failover: o.replicas[0].breaker})
		if err != nil && !worthFailover(ctx, err) {
			none()
		}
		answer <- headed{info, err}
	}()
	return answer
}

// isSame reports whether two infos describe the same bytes.
func isSame(a, b *object.Info) bool { return a.Strong() && a.ETag == b.ETag && a.Size == b.Size }

// discard ends a GET whose bytes are not used. fetched may be nil.
func discard(fetched *object.Fetched, cancel func()) {
	if fetched != nil {
		fetched.Body.Close()
	}
	cancel()
}
