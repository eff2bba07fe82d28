package s3client

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// standing records whether S3 accepts the node's credentials, and the fault that the last check has found.
type standing struct {
	log     *slog.Logger // with the bucket's name
	now     func() time.Time
	advisor advisor
	signed  bool
	keys    *keys // nil if the credentials are configured

	refused atomic.Pointer[Fault] // nil while S3 accepts the node's signature
	told    atomic.Int64          // when a refusal was last logged
	open    atomic.Bool           // a refusal has been logged, but the recovery has not
	denied  deniedRights
	outage  atomic.Bool // see Client.ReportsOutage

	found  atomic.Pointer[Fault] // from the last check; nil if it found none, or a request has succeeded since
	warned atomic.Bool           // the warning of a check was logged
	doubts chan struct{}         // signals that a check is needed; capacity 1
}

// newStanding returns the initial standing of a client. region is the region for which the client signs its requests.
func newStanding(o Options, region string, found *keys) *standing {
	o.Region = region
	return &standing{
		log: o.Log.With("bucket", o.Name, "replica", o.Replica), now: o.Now, advisor: advisor{&o},
		signed: !o.Anonymous, keys: found,
		doubts: make(chan struct{}, 1),
	}
}

// tellEvery is how often a continuing refusal is logged.
const tellEvery = time.Minute

// refuse turns S3's refusal of the credentials into a 502, since the node and not the client has failed. h is the
// header of the response, if there is one.
func (s *standing) refuse(e *object.OriginError, h http.Header) error {
	s.recordRefusal(s.advisor.ofRefusal(e, h))
	s.requestCheck() // a probe may miss the recovery, because a 404 to a HEAD has no error code
	return fmt.Errorf("%w: %w: %s", &object.OriginError{
		Status: http.StatusBadGateway, Code: e.Code, Message: "The origin refuses the credentials of this node.",
	}, ErrCredentials, e.Message)
}

func (s *standing) recordRefusal(f *Fault) {
	s.refused.Store(f)
	now, last := s.now().UnixNano(), s.told.Load()
	if (last == 0 || now-last >= int64(tellEvery)) && s.told.CompareAndSwap(last, now) {
		s.open.Store(true)
		message := "S3 refuses this node's credentials or clock: nothing can be read from it"
		if f.Cause == WrongRegion {
			message = "S3 expects another region: nothing can be read from it"
		}
		s.log.Error(message, "code", f.Symptom, "message", f.Detail, "cure", f.Cure)
	}
	if s.keys != nil {
		s.keys.renew()
	}
}

// accept records that S3 accepts the credentials. Call it for responses that prove this.
func (s *standing) accept() {
	if s.refused.Load() != nil && s.refused.Swap(nil) != nil && s.open.Swap(false) {
		s.log.Info("S3 accepts this node's credentials again")
	}
}

// works records that all settings are right. Call it for responses that prove this.
func (s *standing) works() {
	s.accept()
	if s.found.Load() != nil && s.found.Swap(nil) != nil {
		s.log.Info("the bucket can be read now")
	}
}

// doubtBucket requests a check after S3 has responded that the bucket is missing or elsewhere. Such a response alone
// does not prove a fault, because it may concern the source of a copy.
func (s *standing) doubtBucket() {
	if s.advisor.o.Bucket != object.Every { // with object.Every, a missing bucket is normal
		s.requestCheck()
	}
}

func (s *standing) requestCheck() {
	select {
	case s.doubts <- struct{}{}:
	default:
	}
}

// checked records the result of a check, and logs any change.
func (s *standing) checked(c Checked) {
	if w := c.Warning; w != nil && !s.warned.Swap(true) {
		s.log.Warn("the check of the bucket has found a wrong setting", "code", w.Symptom, "cure", w.Cure)
	}
	switch f := c.Fault; {
	case f == nil:
		s.works()
	case ownFaults[f.Symptom], f.Symptom == noCredentials:
		s.found.Store(nil)
		s.recordRefusal(f)
	default:
		s.accept()
		if before := s.found.Swap(f); before == nil || before.Symptom != f.Symptom {
			s.log.Error("the check of the bucket failed: nothing can be read from it", "code", f.Symptom,
				"message", f.Detail, "cure", f.Cure)
		}
	}
}

// current returns the replica's fault; nil for none.
func (s *standing) current() *Fault { return cmp.Or(s.refused.Load(), s.found.Load()) }

// Refused returns the code with which S3 refuses the node's credentials; "" if it accepts them.
func (c *Client) Refused() string {
	if f := c.standing.refused.Load(); f != nil {
		return f.Symptom
	}
	return ""
}

// ReportsOutage reports whether S3's latest response said that S3 itself is failing or overloaded. Other nodes would
// then get the same response, whereas a failure of the network or of a proxy may affect only this node.
func (c *Client) ReportsOutage() bool { return c.standing.outage.Load() }

// noteOutage updates the result of ReportsOutage. It ignores an error without a code, because errors for a HEAD never
// have one.
func (s *standing) noteOutage(err error) {
	failure, isFailure := errors.AsType[*object.OriginError](err)
	if err != nil && !isFailure {
		return
	}
	switch {
	case err == nil, failure.Status == http.StatusBadGateway, failure.Status == http.StatusGatewayTimeout:
		s.outage.CompareAndSwap(true, false)
	case failure.Code != "":
		s.outage.Store(failure.Temporary())
	}
}
