package origin

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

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
}

// byPriority returns the replicas in the order of their priority. Healthy replicas come first. The unhealthy replicas
// are tried only after all healthy ones have failed, and only if their own breakers allow it.
func (o *Origin) byPriority() plan {
	order := make([]int, 0, len(o.replicas))
	var rest []int
	for i, m := range o.replicas {
		if m.breaker.current() == closed {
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
func (o *Origin) forBytes() plan {
	p := o.byPriority()
	p.explores = o.router.order(p.order[:p.healthy], true)
	return p
}

// forMetadata returns the order in which to try the replicas for a request that is not just for bytes, such as a HEAD
// or a list. Such a request goes to the first replica as long as that replica is healthy, because the other replicas
// may lag behind.
func (o *Origin) forMetadata() plan {
	p := o.byPriority()
	if p.order[0] != 0 {
		o.router.order(p.order[:p.healthy], false)
	} else {
		o.router.order(p.order[min(1, p.healthy):p.healthy], false)
	}
	return p
}

// besidesFirst returns the replica that should send a whole object while the first replica confirms the version. It
// returns nil if the first replica should send the object itself.
func (o *Origin) besidesFirst(f *object.Fetch) *replica {
	if !o.router.chooses || !f.IsWhole() || f.IfNoneMatch != "" {
		return nil
	}
	p := o.forBytes()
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

// capRetryAfter shortens the Retry-After in the error of an open breaker to the time that two probes take. Clients need
// not wait for the breaker's whole timeout, because probes can close the breaker sooner.
func (o *Origin) capRetryAfter(err error) error {
	if refused, ok := errors.AsType[*object.OriginError](err); ok && errors.Is(err, errOpen) {
		refused.RetryAfter = min(refused.RetryAfter, int(2*probeEvery/time.Second))
	}
	return err
}

// behind adjusts an error that a replica has returned. The parameter by is that replica's index. Any replica but the
// first may lag behind, so behind sets the Replica flag in such a replica's error or 304. It also turns such a
// replica's 404 into a 503 if the request names a version (pinned is true), because the replica may not have received
// that version yet.
func (o *Origin) behind(by int, err error, pinned bool) error {
	refused, isRefused := errors.AsType[*object.OriginError](err)
	same, isSame := errors.AsType[*object.NotModified](err)
	switch {
	case by == 0:
		return err
	case isSame:
		same.Replica = true
		return err
	case !isRefused:
		return err
	}
	if pinned && refused.Status == http.StatusNotFound {
		return &object.OriginError{
			Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable",
			Message: "The replica that answers does not have the version.",
		}
	}
	refused.Replica = true
	return err
}
