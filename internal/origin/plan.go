package origin

import (
	"context"
	"errors"
	"slices"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// plan is the order in which a request tries the replicas.
type plan struct {
	order   []int // indices of the replicas
	healthy int   // number of healthy replicas, which come first in order
	// pinned means that the request names an object version by its ETag, so any replica may send the bytes. A replica
	// other than the first may refuse such a request only because it has not received the version yet. After such a
	// refusal, the remaining replicas are therefore tried too.
	pinned bool
	// explores means that the replica at the front was chosen in order to measure its speed.
	explores bool
	// hasNoFailover means that the bucket's other replicas must not answer the request.
	hasNoFailover bool
}

// firstOnly is the order of a plan that has only the first replica. It is shared, and must not be changed.
var firstOnly = []int{0}

// byPriority returns the replicas in the order of their priority. Healthy replicas come first. The unhealthy replicas
// are tried only after all healthy ones have failed, and only if their own breakers allow it. A replica that has just
// hung on this name counts as unhealthy.
func (o *Origin) byPriority(name string) plan {
	if len(o.replicas) == 1 && o.replicas[0].breaker.isHealthyFor(name) {
		return plan{order: firstOnly, healthy: 1}
	}
	order := make([]int, 0, len(o.replicas))
	var rest []int
	for i, m := range o.replicas {
		if m.breaker.isHealthyFor(name) {
			order = append(order, i)
		} else {
			rest = append(rest, i)
		}
	}
	return plan{order: append(order, rest...), healthy: len(order)}
}

// withoutFirst returns the plan without the first replica. There must be another one.
func (p plan) withoutFirst() plan {
	at := slices.Index(p.order, 0)
	p.order = slices.Delete(p.order, at, at+1)
	if at < p.healthy {
		p.healthy--
	}
	return p
}

// forBytes returns the order in which to try the replicas for a read of an object's bytes.
func (o *Origin) forBytes(name string) plan {
	p := o.byPriority(name)
	p.explores = o.router.order(p.order[:p.healthy], true)
	return p
}

// forMetadata returns the order in which to try the replicas for a request that is not just for bytes, such as a HEAD
// or a list. Such a request goes to the first replica as long as that replica is healthy, because the other replicas
// may lag behind. For a list, key has no name, and name is the prefix.
func (o *Origin) forMetadata(key object.Key, name string) plan {
	if o.needsFirst(key) {
		return plan{order: firstOnly, hasNoFailover: true}
	}
	p := o.byPriority(name)
	if p.order[0] != 0 {
		o.router.order(p.order[:p.healthy], false)
	} else {
		o.router.order(p.order[min(1, p.healthy):p.healthy], false)
	}
	return p
}

// needsFirst reports whether the bucket has other replicas, but only the first may say what S3 has under a key.
func (o *Origin) needsFirst(key object.Key) bool {
	allowed := o.failover.Load()
	switch {
	case len(o.replicas) == 1, allowed == nil, object.IsVersionID(key.Version):
		return false
	case key.Name == "":
		return !allowed.Lists
	}
	return !allowed.Names(key.Name)
}

// besidesFirst returns the replica that should send a whole object while the first replica confirms the version. It
// returns nil if the first replica should send the object itself.
func (o *Origin) besidesFirst(f *object.Fetch) *replica {
	if !o.router.chooses || !f.IsWhole() || f.IfNoneMatch != "" {
		return nil
	}
	p := o.forBytes(f.Key.Name)
	from, isDown := p.order[0], o.replicas[0].breaker.current() != closed
	if from == 0 || isDown {
		return nil
	}
	if !p.explores && !o.router.isFaster(from) {
		return nil
	}
	return o.replicas[from]
}

// isAnswer reports whether err is a definite response from S3, such as a refusal or a version mismatch. It is false if
// S3 has failed, the request was not sent, or the caller has canceled it.
func isAnswer(ctx context.Context, err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	unsent := ok && refused.Unsent
	return !unsent && !worthFailover(ctx, err) && ctx.Err() == nil
}

// worthFailover reports whether another replica might succeed after err. It is false if this node's own limit has
// refused the request, because failover would not reduce the load, and the other replica may lag behind.
func worthFailover(ctx context.Context, err error) bool {
	return signalOf(ctx, err) >= bad || errors.Is(err, errOpen) || errors.Is(err, s3client.ErrCredentials)
}
