package s3client

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rookery/internal/object"
)

const (
	// expectFrom is the minimum body length for which the node sends "Expect: 100-continue", which lets S3 refuse a
	// write before the body is sent. A shorter body is sent at once, and is kept for a retry if memory allows.
	expectFrom = 1 << 20
	// maxAttempts limits how often one write is sent. Several attempts may be needed, because several idle connections
	// in a row may turn out to be closed.
	maxAttempts = 8
)

// delivery sends one write. It repeats the request only in three cases, in which S3 cannot have carried out the write:
//
//   - S3 redirects the request (at most once).
//   - S3 responds to the node's own Expect with a 417 (RFC 9110 §10.1.1).
//   - A reused connection ends before S3 has received the whole body, and the write needs that body.
//
// A repeat is only possible if the body is still unread, or is kept in memory.
type delivery struct {
	*direct
	w    *object.Write
	body *upload
	x    *exchange

	to          *target
	wasRedirect bool
	expects     bool // the node adds "Expect: 100-continue" to the request
}

func newDelivery(d *direct, w *object.Write, body *upload, x *exchange) *delivery {
	large := w.Length < 0 || w.Length >= expectFrom
	return &delivery{
		direct: d, w: w, body: body, x: x, to: d.at.Load(),
		expects: large && !d.refusesExpect.Load() && headerOf(w)["Expect"] == nil,
	}
}

// run sends the write and reads the response.
func (v *delivery) run(ctx context.Context) (*object.Written, error) {
	for n := 1; ; n++ {
		a := newAttempt(v.body, v.x)
		res, err := v.roundTrip(a.observe(ctx), a)
		mayRepeat := n < maxAttempts && ctx.Err() == nil
		switch {
		case err != nil:
			if a.end() && mayRepeat && a.reused && a.isIncomplete() && !ignoresBody(v.w) {
				continue
			}
			return nil, v.unanswered(ctx, err)
		case !v.adapt(ctx, res):
			return v.finish(res, a)
		}
		repeatable := a.end()
		drop(res)
		if !repeatable || !mayRepeat {
			return nil, v.notRepeated(res.StatusCode)
		}
	}
}

func (v *delivery) roundTrip(ctx context.Context, a *attempt) (*response, error) {
	v.x.silence.arm()
	q, err := v.request(ctx, a)
	if err != nil {
		return nil, err
	}
	if v.expects {
		q.Header["Expect"] = []string{"100-continue"}
	}
	sent := v.now()
	res, err := converted(withoutUpgrade(v.http.RoundTrip(q)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", v.w.Method, err)
	}
	v.correct(res.Header, sent)
	return res, nil
}

func (v *delivery) request(ctx context.Context, a *attempt) (*http.Request, error) {
	if v.w.Signed != nil {
		return signedRequest(ctx, v.w, v.to, a)
	}
	return v.ownRequest(ctx, v.w, v.to, a)
}

// adapt reports whether a response calls for another attempt, and prepares that attempt. A refusal of Expect also
// applies to all later writes to the bucket.
func (v *delivery) adapt(ctx context.Context, res *response) bool {
	if res.StatusCode != http.StatusExpectationFailed || !v.expects {
		return v.follow(ctx, res)
	}
	v.expects = false
	v.refusesExpect.Store(true)
	return true
}

// follow reports whether the response is a redirect that should be followed. If so, it points the next attempt at the
// new target. A 302 is never followed, because S3 may send it after completing the write. If the client has signed the
// request, only a redirect to another region's address is followed, because the client's signature covers the Host
// header and the path.
func (v *delivery) follow(ctx context.Context, res *response) bool {
	if v.wasRedirect || res.StatusCode == http.StatusFound {
		return false
	}
	var to *target
	if v.w.Signed != nil {
		to = v.moved(ctx, res, v.to)
	} else {
		to = v.redirected(ctx, res, v.w.Key.Name, v.to)
	}
	if to != nil {
		v.to, v.wasRedirect = to, true
	}
	return to != nil
}

func (v *delivery) finish(res *response, a *attempt) (*object.Written, error) {
	defer a.end()
	written, err := v.x.readWritten(res, v.w)
	if err != nil || written.Body == nil {
		defer res.Body.Close()
	}
	v.x.answered(err)
	v.x.client.standing.logDenial(v.w, written, err)
	return written, err
}

// unanswered ends a write that got no response from S3, and returns the error for the caller.
func (v *delivery) unanswered(ctx context.Context, err error) error {
	if withheld := context.Cause(ctx); errors.Is(withheld, object.ErrNotBegun) {
		v.x.answered(&object.OriginError{Unsent: true})
		return withheld
	}
	err = v.x.unanswered(err)
	if failure := v.body.failed(); failure != nil {
		return failure
	}
	return err
}

// notRepeated ends a write that S3 has not carried out and that the node cannot repeat. The client gets a 503, which
// makes SDKs retry the write.
func (v *delivery) notRepeated(status int) error {
	err := v.body.failed()
	if err == nil {
		again := &object.OriginError{Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", Unsent: true}
		err = fmt.Errorf("%w: S3 answered %d, and the body cannot be sent again", again, status)
	}
	v.x.answered(err)
	return err
}
