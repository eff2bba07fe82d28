package variants_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node/flight"
)

func TestAJobThatStoresOutlivesItsReaders(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		proceed := o.hold()
		ctx, leave := context.WithCancel(t.Context())
		read := o.start(ctx, variant(100))
		leave()
		expectError(t, (<-read).err, context.Canceled)
		proceed()
		o.get(variant(100), object.Hit)
		expect(t, "reads of the source", len(o.sourceReads()), 1)
	})
}

func TestAJobThatStoresNothingEndsWithItsLastReader(t *testing.T) {
	forRules(t, map[string][]*object.ReadRequest{
		"a job for one client": {transient(variant(100))},
		"a shared job":         {withControl(variant(100), noStore), withControl(variant(100), noStore)},
	}, func(t *testing.T, o *owner, readers []*object.ReadRequest) {
		o.hold()
		var leaves []func()
		for _, req := range readers {
			ctx, leave := context.WithCancel(t.Context())
			o.start(ctx, req)
			leaves = append(leaves, leave)
		}
		job := o.startedJobs()[0]
		for _, leave := range leaves {
			expectError(t, job.Err(), nil)
			leave()
			synctest.Wait()
		}
		expectError(t, job.Err(), context.Canceled)
	})
}

func TestAJobEndsWithItsNode(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.hold()
		read := o.start(t.Context(), variant(100))
		o.Tasks.Stop()
		expectError(t, (<-read).err, flight.ErrClosed)
		expectError(t, o.read(variant(200)).err, flight.ErrClosed)
	})
}

func TestReadersGetTheKnownErrorsOfAJobAndNoneIsRemembered(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		refusal := &object.DeriveError{Status: http.StatusRequestEntityTooLarge}
		for _, err := range []error{refusal, errFailing, object.ErrCannotDerive, object.ErrBusy, object.ErrGone, object.ErrBroken} {
			o.before(func(context.Context, object.Original) error { return fmt.Errorf("derive: %w", err) })
			expectError(t, o.read(variant(100)).err, err)
		}
		o.derive = o.deriveFromAll
		o.get(variant(100), object.Miss)
	})
}

// Another node would fail in the same way.
func TestOtherErrorsOfAJobBecomeA500ThatNoNodeRetries(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.before(func(context.Context, object.Original) error { return object.ErrUnreachable })
		expectRefusal(t, o.read(variant(100)).err, http.StatusInternalServerError)
	})
}

func TestAJobThatNeverHadAReaderGivesWay(t *testing.T) {
	type rule struct {
		firstHasReader, secondHasReader, secondWaits bool
		want                                         error // of the first job
	}
	forRules(t, map[string]rule{
		"to a reader's job that must wait":  {secondHasReader: true, secondWaits: true, want: context.Canceled},
		"but not to one that runs":          {secondHasReader: true},
		"but not to one without a reader":   {secondWaits: true},
		"but not after a reader has joined": {firstHasReader: true, secondHasReader: true, secondWaits: true},
	}, func(t *testing.T, o *owner, r rule) {
		proceed := o.hold()
		testkit.Must(t, o.makeAhead(variant(100)))
		if r.firstHasReader {
			o.start(t.Context(), variant(100))
		}
		if r.secondHasReader {
			o.start(t.Context(), variant(200))
		} else {
			testkit.Must(t, o.makeAhead(variant(200)))
		}
		jobs := o.startedJobs()
		jobs[1].onQueued(r.secondWaits)
		expectError(t, jobs[0].Err(), r.want)
		proceed()
		o.expectStored(variant(100), r.want == nil)
		testkit.Must(t, o.read(variant(100)).err)
	})
}

func TestAReaderThatJoinsAWaitingJobCancelsThoseWithoutAReader(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		proceed := o.hold()
		testkit.Must(t, o.makeAhead(variant(100)), o.makeAhead(variant(200)))
		jobs := o.startedJobs()
		jobs[1].onQueued(true)
		read := o.start(t.Context(), variant(200))
		expectError(t, jobs[0].Err(), context.Canceled)
		proceed()
		testkit.Must(t, (<-read).err)
	})
}
