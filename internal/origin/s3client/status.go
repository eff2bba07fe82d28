package s3client

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"rookery/internal/lib/wakeup"
	"rookery/internal/object"
)

// standing records whether S3 accepts the node's credentials, and the fault that the last check has found.
type standing struct {
	log     *slog.Logger // adds the names of the bucket and the replica to each line
	now     func() time.Time
	advisor advisor
	signed  bool
	keys    *keys // nil if the configuration has the credentials, or if access is anonymous

	refused atomic.Pointer[Fault] // nil while S3 accepts the node's signature
	told    atomic.Int64          // when a refusal was last logged, in Unix nanoseconds
	open    atomic.Bool           // a refusal has been logged, and no recovery has been logged since
	denied  deniedRights
	outage  atomic.Bool // see Client.ReportsOutage
	contact contact

	// found is the fault that the last check found. It is nil if the check found no fault, or if a request has
	// succeeded since the check.
	found  atomic.Pointer[Fault]
	warned atomic.Bool   // a check's warning has been logged, and no further warning will be
	doubts chan struct{} // tells Watch that a check is needed; its capacity is 1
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

// tellEvery is the shortest interval between two log lines about the same continuing refusal by S3.
const tellEvery = time.Minute

// refuse records that S3 has refused the node's credentials, and returns a 502. The status is 502 because the failure
// is the node's and not the client's. code is S3's error code, or "" if there was no response.
func (s *standing) refuse(f *Fault, code string) error {
	s.recordRefusal(f)
	// Request a check, which will detect when S3 accepts the credentials again. A health probe may not detect that: the
	// probe is a HEAD, and a 404 to a HEAD has no error code to prove that the signature was accepted.
	wakeup.Send(s.doubts)
	return fmt.Errorf("%w: %w: %s", &object.OriginError{
		Status: http.StatusBadGateway, Code: code, Message: "The origin refuses the credentials of this node.",
	}, ErrCredentials, f.Detail)
}

func (s *standing) recordRefusal(f *Fault) {
	s.refused.Store(f)
	now, last := s.now().UnixNano(), s.told.Load()
	if (last == 0 || now-last >= int64(tellEvery)) && s.told.CompareAndSwap(last, now) {
		s.open.Store(true)
		message := "S3 refuses this node's credentials or clock: nothing can be read from it"
		switch f.Cause {
		case WrongRegion:
			message = "S3 expects another region: nothing can be read from it"
		case SpentCap:
			message = "the account has reached its download cap at S3: no object can be read from it"
		}
		s.log.Error(message, "code", f.Symptom, "message", f.Detail, "cure", f.Cure)
	}
	if s.keys != nil && f.Cause != SpentCap {
		s.keys.renew()
	}
}

func (s *standing) hasSpentCap() bool {
	f := s.refused.Load()
	return f != nil && f.Cause == SpentCap
}

// accept records that S3 accepts the node's credentials. Call it only after a response that proves they are valid.
func (s *standing) accept() {
	if s.refused.Load() != nil && s.refused.Swap(nil) != nil && s.open.Swap(false) {
		s.log.Info("S3 accepts this node's credentials again")
	}
}

// works records that all settings of the replica are right. Call it only after a response that proves they are.
func (s *standing) works() {
	s.accept()
	if s.found.Load() != nil && s.found.Swap(nil) != nil {
		s.log.Info("the bucket can be read now")
	}
}

// doubt requests a check of the settings after a response that points to a cause, such as a missing bucket. The
// response alone does not prove a wrong setting, because it may be about the source bucket of a copy.
func (s *standing) doubt(cause Cause) {
	if cause != WrongBucket || s.advisor.o.Bucket != object.Every { // with object.Every, a missing bucket is normal
		wakeup.Send(s.doubts)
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
	case f.refusesNode:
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

// ReportsOutage reports whether S3's latest response said that S3 itself is failing or overloaded. During such an
// outage, other nodes would get the same response. In contrast, a failure of the network or of a proxy may affect only
// this node.
func (c *Client) ReportsOutage() bool { return c.standing.outage.Load() }

// noteOutage updates the result of ReportsOutage after a request. It ignores an error response that has no error code.
// The missing code says nothing about who sent the error, because even S3's own errors for a HEAD have no code.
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
