package origin

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// Head calls s3client.Client.Head on the first replica. If that replica is down, Head uses another replica, and sets
// Info.Replica in the result.
func (o *Origin) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	tries := newFailover(ctx, o, o.forMetadata(key, key.Name), a)
	for tries.next() {
		if info, err := tries.replica.Head(ctx, key, tries.call); tries.record(err) {
			info.Replica = tries.mayLag()
			return info, nil
		}
	}
	return nil, tries.failure()
}

// Query calls s3client.Client.Query. It chooses the replica as Head does.
func (o *Origin) Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error) {
	tries := newFailover(ctx, o, o.forMetadata(q.Key, nameOf(&q)), a)
	for tries.next() {
		if document, err := tries.replica.Query(ctx, q, tries.call); tries.record(err) {
			document.Replica = tries.mayLag()
			return document, nil
		}
	}
	return nil, tries.failure()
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
		p = o.forBytes(f.Key.Name)
		p.pinned = true
	} else {
		if from := o.besidesFirst(&f); from != nil && !a.Wait.IsOver() {
			if fetched, done, err := o.getConfirmed(ctx, f, a, from); done {
				return fetched, err
			}
		}
		p = o.forMetadata(f.Key, f.Key.Name)
	}
	tries := newFailover(ctx, o, p, a)
	for tries.next() {
		if fetched, err := tries.replica.Get(ctx, f, tries.call); tries.record(err) {
			if fetched.Info != nil {
				fetched.Info.Replica = tries.mayLag()
			}
			o.router.count(fetched.Length)
			return fetched, nil
		}
	}
	return nil, tries.failure()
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
	case worthFailover(ctx, first.err) && o.needsFirst(f.Key):
		discard(fetched, cancel)
		return nil, false, nil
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
