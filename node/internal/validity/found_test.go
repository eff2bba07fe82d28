package validity_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

func s3Error(status int) *object.OriginError {
	return &object.OriginError{Status: status, Code: "Code", Message: "the message of S3"}
}

func TestAResultHasTheFieldsOfItsLookup(t *testing.T) {
	f := newFixture(t, after(time.Minute))
	got := f.Result(&validity.Found{
		Info: f.info, Life: f.life(), Outcome: object.Revalidated, Source: object.SourceDisk, Status: 304,
		Changed: true, Requested: true, Collapsed: true,
	}, &object.Result{Stored: true})
	want := &object.Result{
		Info: *f.info, TTL: lifetime - time.Minute, Outcome: object.Revalidated, Source: object.SourceDisk, ForwardStatus: 304,
		Changed: true, Requested: true, Collapsed: true,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAStaleResultHasANegativeTTL(t *testing.T) {
	rules[time.Duration]{
		"the TTL says how long ago it expired":       {given{after(lifetime + time.Minute)}, -time.Minute},
		"the TTL is negative as soon as it expires":  {given{after(lifetime)}, timing.Expired},
		"the TTL is negative after a soft purge too": {given{softPurged(byName)}, timing.Expired},
	}.check(t, func(f *fixture) time.Duration {
		return f.Result(new(f.stored().UsedAs(object.UseWhileRevalidating)), new(object.Result)).TTL
	})
}

func TestHowOldAStoredInfoIs(t *testing.T) {
	old := after(5 * time.Hour)
	rules[time.Duration]{
		"the age counts from the last confirmation":          {given{after(time.Minute)}, time.Minute},
		"a soft purge ends the lifetime":                     {given{softPurged(byName)}, lifetime},
		"a soft purge does not lower the age":                {given{old, softPurged(byName)}, 5 * time.Hour},
		"a failure of the index ends stale-while-revalidate": {given{indexFailed}, lifetime + staleWhileRevalidate},
		"a failure of the index does not lower the age":      {given{old, indexFailed}, 5 * time.Hour},
	}.check(t, func(f *fixture) time.Duration { return f.stored().Age })
}

func TestWhichStoredInfosAreSuspect(t *testing.T) {
	rules[bool]{
		"a fresh info is not":                 {nil, false},
		"an expired info is not":              {given{after(2 * lifetime)}, false},
		"an info under a soft purge is not":   {given{softPurged(byName)}, false},
		"every info is, without a lease":      {given{noLease}, true},
		"an info from another council is":     {given{fromOtherCouncil}, true},
		"an info under a merged mark is":      {given{marksMerged}, true},
		"an info that a list contradicted is": {given{markedSuspect}, true},
	}.check(t, func(f *fixture) bool { return f.stored().IsSuspect })
}

func TestHowAStoredInfoMayBeUsed(t *testing.T) {
	stale, part := after(lifetime), byteRange(0, 9)
	rules[object.Use]{
		"a fresh info is used":                                  {nil, object.UseFresh},
		"a fresh info is used for a range":                      {given{part}, object.UseFresh},
		"a suspect info is not used":                            {given{noLease}, object.UseNot},
		"a version that is reported gone is not used":           {given{reportedGone}, object.UseNot},
		"no-cache forbids any use":                              {given{noCache}, object.UseNot},
		"a partial info is completed for a reader of checksums": {given{partialInfo}, object.UseNot},
		"a partial info is used for other readers":              {given{partialInfo, acceptsPartial}, object.UseFresh},
		"a partial info is used if S3 must not be asked":        {given{partialInfo, onlyIfCached}, object.UseFresh},
		"a stale info is used while it is revalidated":          {given{stale}, object.UseWhileRevalidating},
		"a soft purge allows use during the revalidation":       {given{softPurged(byName)}, object.UseWhileRevalidating},
		"no info is used after stale-while-revalidate":          {given{stale, after(staleWhileRevalidate)}, object.UseNot},
		"no info is used after a failure of the index":          {given{indexFailed}, object.UseNot},
		"a range waits for the revalidation":                    {given{stale, part}, object.UseNot},
		"a range that names its version does not wait":          {given{stale, part, pinned}, object.UseWhileRevalidating},
		"max-stale allows a stale range":                        {given{stale, part, maxStale(time.Minute)}, object.UseStale},
	}.check(t, func(f *fixture) object.Use { return f.stored().Use(f.req) })
}

func TestOnlyAFreshUseIsAHit(t *testing.T) {
	s := newFixture(t).stored()
	expect(t, "a fresh use", s.UsedAs(object.UseFresh).Outcome, object.Hit)
	expect(t, "a stale use", s.UsedAs(object.UseStale).Outcome, object.Stale)
	expect(t, "a use during a revalidation", s.UsedAs(object.UseWhileRevalidating).Outcome, object.Stale)
}

func TestWhenAStaleInfoIsServedInsteadOfAnError(t *testing.T) {
	rules[bool]{
		"it is served within stale-if-error":          {given{after(lifetime + staleIfError - 1)}, true},
		"it is not served after stale-if-error":       {given{after(lifetime + staleIfError)}, false},
		"it is served after a soft purge":             {given{softPurged(byName)}, true},
		"a soft purge does not extend stale-if-error": {given{after(lifetime + staleIfError), softPurged(byName)}, false},
		"it is served after a failure of the index":   {given{indexFailed}, true},
		"it is not served if it must be revalidated":  {given{cacheControl("max-age=60, must-revalidate"), after(time.Minute)}, false},
		"it is not served to a client with no-cache":  {given{noCache}, false},
		"it is not served if it is reported gone":     {given{reportedGone}, false},
	}.check(t, func(f *fixture) bool {
		failure := s3Error(500)
		found, err := f.stored().WithoutS3(f.t.Context(), f.req, failure)
		if err != nil {
			expect[error](f.t, "error", err, failure)
			return false
		}
		expect(f.t, "info", found.Info, f.info)
		expect(f.t, "outcome", found.Outcome, object.Stale)
		return true
	})
}

func TestWhichErrorsAStaleInfoReplaces(t *testing.T) {
	f := newFixture(t, after(lifetime))
	for name, rule := range map[string]struct {
		err      error
		isServed bool
		status   int
	}{
		"it replaces a 5xx and reports its status":   {fmt.Errorf("get: %w", s3Error(504)), true, 504},
		"it replaces a 429":                          {s3Error(429), true, 429},
		"it replaces a network error":                {io.ErrUnexpectedEOF, true, 0},
		"it replaces an inconsistent response":       {object.ErrBroken, true, 0},
		"it reports no status for an unsent request": {&object.OriginError{Status: 503, Unsent: true}, true, 0},
		"it does not replace a 404":                  {s3Error(404), false, 0},
		"it does not replace a 403":                  {s3Error(403), false, 0},
		"it does not replace a 501":                  {s3Error(501), false, 0},
		"it does not hide that the version is gone":  {object.ErrGone, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			found, err := f.stored().WithoutS3(t.Context(), f.req, rule.err)
			expect(t, "served", err == nil, rule.isServed)
			expect(t, "status", found.Status, rule.status)
		})
	}
}

func TestAReaderThatHasLeftGetsNoStaleInfo(t *testing.T) {
	f := newFixture(t, after(lifetime))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := f.stored().WithoutS3(ctx, f.req, ctx.Err())
	expect(t, "error", err, context.Canceled)
}

func TestAFailureOfS3IsA503ForASuspectInfo(t *testing.T) {
	f, failure := newFixture(t, noLease), s3Error(500)
	_, err := f.stored().WithoutS3(t.Context(), f.req, failure)
	got, ok := errors.AsType[*object.OriginError](err)
	if !ok || got.Status != 503 || got.Code != "ServiceUnavailable" || !strings.HasSuffix(got.Message, failure.Message) {
		t.Errorf("got %v, want a 503 ServiceUnavailable that quotes S3", err)
	}
	expect(t, "the error that other readers share", *failure, *s3Error(500))
}

func TestOtherErrorsAreUnchangedForASuspectInfo(t *testing.T) {
	f := newFixture(t, noLease)
	for _, want := range []error{s3Error(503), s3Error(404), object.ErrBroken} {
		_, err := f.stored().WithoutS3(t.Context(), f.req, want)
		expect(t, "error", err, want)
	}
}

func TestSuccessIsNoServerError(t *testing.T) {
	expect(t, "server error", validity.IsServerError(nil), false)
}

func TestOnlyA404OrA403MeansThatAnObjectIsAbsent(t *testing.T) {
	for err, want := range map[error]bool{
		s3Error(404): true, s3Error(403): true, fmt.Errorf("head: %w", s3Error(404)): true,
		s3Error(400): false, s3Error(500): false, object.ErrGone: false, nil: false,
	} {
		expect(t, fmt.Sprint(err), validity.IsAbsent(err), want)
	}
}
