package origin

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// Head is s3client.Client.Head at the first replica. If that is down, another one answers, and the info is
// marked.
func (o *Origin) Head(ctx context.Context, key object.Key, ifNoneMatch string) (*object.Info, error) {
	info, by, err := try(ctx, o, o.forMetadata(), func(ctx context.Context, m *replica) (*object.Info, error) {
		return m.Head(ctx, key, ifNoneMatch)
	})
	if err != nil {
		return nil, o.behind(by, err, false)
	}
	info.Replica = by > 0
	return info, nil
}

// Query is s3client.Client.Query at the same replica as for Head.
func (o *Origin) Query(ctx context.Context, q object.Query) (*object.Document, error) {
	document, by, err := try(ctx, o, o.forMetadata(), func(ctx context.Context, m *replica) (*object.Document, error) {
		return m.Query(ctx, q)
	})
	if err != nil {
		return nil, o.behind(by, err, false)
	}
	document.Replica = by > 0
	return document, nil
}

// Get is s3client.Client.Get. With IfMatch, the best source of bytes answers. Otherwise the answer says which
// version is current, which only the first replica knows. If another one is a better source of
// bytes, both are asked at the same time: see getConfirmed.
func (o *Origin) Get(ctx context.Context, f object.Fetch) (*object.Fetched, error) {
	if o.cdn != nil && o.cdn.takes(f) {
		return o.cdn.Get(ctx, f)
	}
	var p plan
	if f.IfMatch != "" {
		p = o.forBytes()
		p.pinned = true
	} else {
		if from := o.besidesFirst(&f); from != nil {
			if fetched, done, err := o.getConfirmed(ctx, f, from); done {
				return fetched, err
			}
		}
		p = o.forMetadata()
	}
	fetched, by, err := try(ctx, o, p, func(ctx context.Context, m *replica) (*object.Fetched, error) {
		return m.Get(ctx, f)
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

// try calls one for each replica until one answers. So far no bytes have reached the reader. by is
// the index of the replica that gave the answer or the error.
func try[T any](
	ctx context.Context, o *Origin, p plan, one func(context.Context, *replica) (T, error),
) (answer T, by int, err error) {
	t := tries{plan: p, by: p.order[0]}
	for n, i := range p.order {
		m, own := o.replicas[i], ctx
		if n+1 < p.healthy {
			own = s3client.WithFailover(ctx, m.breaker)
		}
		got, failed := besideOptional(own, m, one)
		if failed == nil {
			t.answered(m)
			return got, i, nil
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

// tries is the state of a request while replicas fail.
type tries struct {
	plan
	by      int // the replica whose error is err
	err     error
	lacking []*replica // replicas that lack the version
}

// failed records a replica's error. It reports whether the next one may have an answer.
func (t *tries) failed(ctx context.Context, i int, m *replica, err error) bool {
	lacks := t.pinned && i > 0 && isAnswer(ctx, err)
	if lacks {
		t.lacking = append(t.lacking, m)
	}
	next := len(t.order) > 1 && (lacks || worthFailover(ctx, err))
	// The first replica's own error counts most, and the breaker's least.
	isOfFirstReplica := i == 0 && !errors.Is(err, errOpen)
	countsMore := t.err == nil || errors.Is(t.err, errOpen) || isOfFirstReplica
	if countsMore || !next || lacks {
		t.by, t.err = i, err
	}
	return next
}

// answered records which replicas lack a version that another one has.
func (t *tries) answered(m *replica) {
	if t.pinned {
		m.lag.ended()
	}
	for _, other := range t.lacking {
		other.lacked()
	}
}

// getConfirmed gets a whole object from another replica than the first one, while the first one
// answers a HEAD. The bytes are used if their ETag is the one in that answer, which is as good as
// If-Match, and saves the wait for the ETag. So the read takes as long as the slower of the two
// requests. done is false if the replica did not send these bytes; then the first one must.
func (o *Origin) getConfirmed(
	ctx context.Context, f object.Fetch, from *replica,
) (fetched *object.Fetched, done bool, err error) {
	reading, cancel := context.WithCancel(ctx)
	head := o.headFirst(ctx, f.Key, cancel)
	fetched, err = from.Get(s3client.WithFailover(reading, from.breaker), f)
	first := <-head
	switch {
	case first.err != nil && !worthFailover(ctx, first.err): // there is no such object, or the reader has left
		discard(fetched, cancel)
		return nil, true, first.err
	case err == nil && first.err != nil: // the first one is down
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

// headed is the answer to a HEAD.
type headed struct {
	info *object.Info
	err  error
}

// headFirst sends a HEAD to the first replica. If there is no such object, it calls none.
func (o *Origin) headFirst(ctx context.Context, key object.Key, none func()) <-chan headed {
	answer := make(chan headed, 1)
	go func() {
		info, err := o.replicas[0].Head(s3client.WithFailover(ctx, o.replicas[0].breaker), key, "")
		if err != nil && !worthFailover(ctx, err) {
			none()
		}
		answer <- headed{info, err}
	}()
	return answer
}

// isSame reports whether two infos are of the same bytes.
func isSame(a, b *object.Info) bool { return a.Strong() && a.ETag == b.ETag && a.Size == b.Size }

// discard ends a GET whose bytes are not used. fetched may be nil.
func discard(fetched *object.Fetched, cancel func()) {
	if fetched != nil {
		fetched.Body.Close()
	}
	cancel()
}
