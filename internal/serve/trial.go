package serve

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Outcome is how a read would end.
type Outcome uint8

// The outcomes. A hook that fails counts as a refusal.
const (
	Refused Outcome = iota // by a hook, by the guard, or because the object is withheld
	Redirected
	Missing
	Found
	Failed // the look-up has failed
)

// Prospect is what the client would get for a read that it has not sent.
type Prospect struct {
	Outcome Outcome
	Key     object.Key   // after the hooks, as far as they have let the read pass
	Info    *object.Info // if the object was found
	Err     error        // if the look-up has failed

	signsQuery  bool // the client's signature is valid for this read
	hasFallback bool // the object is missing, and the one that a hook names instead was found
}

// Trials is the part of an exchange that finds out how other reads of its client would end.
type Trials struct {
	*facts
	response  *Response
	objects   *Objects
	unchecked *UncheckedReader
}

// Trials returns the trials of the exchange.
func (x *Exchange) Trials() Trials { return Trials{&x.facts, &x.Response, &x.objects, &x.unchecked} }

// TryOther returns what the client would get if its request had another name. The hooks, the guard and the rules for
// originals apply, and the object is looked up only if they allow it. A fallback does not count, and a refusal is not
// recorded. The response is marked with the credentials on which the result depends.
//
// A presigned URL passes the guard, because its signature is verified for the path that the client has sent.
func (s Trials) TryOther(ctx context.Context, name string) Prospect {
	return s.tryOther(ctx, s.newTrial(s.request.Target, name))
}

// TryFolder is TryOther for the page that a browser would get if it added a slash to its request. index is the name of
// the website's index document.
func (s Trials) TryFolder(ctx context.Context, index string) Prospect {
	folder := s.requested.Name + "/"
	t := s.newTrial(s.request.Target, folder)
	t.IsPage, t.Op = true, s3api.ReadOf(folder+index)
	return s.tryOther(ctx, t)
}

func (s Trials) tryOther(ctx context.Context, t *Exchange) Prospect {
	p := try(ctx, t, originalsByRight)
	s.markLike(&t.Response)
	s.response.Private = s.response.Private || t.Private
	return p
}

// MayExist reports false if S3 has no object with a key. It authorises nothing.
func (s Trials) MayExist(ctx context.Context, key object.Key) bool {
	_, err := s.lookUp(ctx, key)
	return !isAbsence(err)
}

// newTrial returns an exchange for a read of name by the same client. It is never answered.
func (s Trials) newTrial(target, name string) *Exchange {
	t := &Exchange{
		Request: *s.request, Target: *s.target, Bucket: s.bucket(), CORS: noCORSHooks{}, IsInner: true,
		Event: Event{Started: s.event.Started, RequestID: s.event.RequestID, Remote: s.event.Remote},
	}
	t.connectWithin(s.facts)
	t.Request.Target, t.access.isTrial = target, true
	_, t.Target.Query, _ = strings.Cut(target, "?")
	t.facts.parseOperation(name)
	s.unchecked.sharesContext = true
	return t
}

// try passes a trial through the hooks and the guard to a look-up.
func try(ctx context.Context, t *Exchange, originals originalsRule) Prospect {
	p := Prospect{Key: t.Key()}
	var read Handler = HandlerFunc(func(ctx context.Context, t *Exchange) error {
		next, err := lookAhead(ctx, t, originals)
		if p.Outcome == Missing { // this is the second call
			p.hasFallback = next.Outcome == Found
		} else {
			p = next
		}
		return err
	})
	if hooks := t.Bucket.Hooks; hooks != nil {
		read = hooks.Middleware(read)
	}
	if err := read.Serve(ctx, t); err == nil && t.Status != 0 {
		p.Outcome = Redirected
	}
	return p
}

// lookAhead is the end of a trial, after the hooks. The error is that of the guard or of the look-up.
func lookAhead(ctx context.Context, t *Exchange, originals originalsRule) (Prospect, error) {
	p, c := Prospect{Key: t.Key()}, t.access.checkOf(t.Bucket, t.Op.Name)
	c.skipsHooks, c.originals = true, originals
	who, err := t.access.mayRead(ctx, c)
	if err != nil {
		return p, err
	}
	t.access.grant.Who, p.signsQuery = who, who.SignsQuery()
	t.access.keepPrivateFor(t.Bucket, c.request, who)
	switch p.Info, err = t.Trials().lookUp(ctx, p.Key); {
	case err == nil:
		p.Outcome = Found
	case isAbsence(err):
		p.Outcome = Missing
	default:
		p.Outcome, p.Err = Failed, err
	}
	return p, err
}

// lookUp returns the info of an object, with the client's cache directives.
func (s Trials) lookUp(ctx context.Context, key object.Key) (*object.Info, error) {
	read := &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true, CacheControl: s.objects.CacheControl()}
	return s.unchecked.LookUp(ctx, read)
}

// isAbsence reports whether S3 has no such object. It answers 403 instead of 404 if the node may not list the bucket,
// and some stores answer 400 for the version of another object.
func isAbsence(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusForbidden ||
		refused.Status == http.StatusBadRequest)
}

// markLike gives the response the marks that hooks and originals have put on that of a trial.
func (s Trials) markLike(trial *Response) {
	for name := range strings.SplitSeq(trial.vary, ", ") {
		if name != "" {
			s.response.Vary(name)
		}
	}
	if trial.neverPublic {
		s.response.ForcePrivate()
	}
}
