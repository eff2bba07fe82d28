package observe

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
)

func TestReasons(t *testing.T) {
	ofS3 := func(status int, fromS3 object.OriginError) serve.Event {
		fromS3.Status = status
		return serve.Event{Status: status, ReadFailed: true, Refusal: fmt.Errorf("peer: %w", &fromS3)}
	}
	for _, c := range []struct {
		e        serve.Event
		want     string
		neededS3 bool
	}{
		{serve.Event{Cached: true, Outcome: object.Hit}, "", false},
		{serve.Event{Forwarded: true, Method: "PUT"}, "", false},
		{ofS3(502, object.OriginError{Code: "InvalidAccessKeyId"}), "s3_refused", true},
		{serve.Event{Cached: true, Outcome: object.Hit, AskedPermission: true}, "permission", true},
		{serve.Event{Cached: true, Outcome: object.Miss}, "uncached", true},
		{serve.Event{Cached: true, Outcome: object.Miss, Changed: true}, "changed", true},
		{serve.Event{Cached: true, Outcome: object.Bypass}, "not_storable", true},
		{serve.Event{Cached: true, Outcome: object.Stale}, "not_fresh", true},
		{serve.Event{Cached: true, Outcome: object.Revalidated, Requested: true}, "requested", true},
		{serve.Event{Status: 403, Denied: auth.NoRight}, "no_right", false},
		{serve.Event{Status: 429}, "rate_limit", false},
		{serve.Event{Status: 414}, "bad_request", false},
		{serve.Event{Status: 500}, "failed", false},
		{serve.Event{Status: 504, NotCached: true}, "only_if_cached", false},
		{ofS3(403, object.OriginError{}), "s3_refused", true},
		{ofS3(404, object.OriginError{Remembered: time.Second}), "missing", false},
		{ofS3(503, object.OriginError{}), "s3_failed", true},
		{ofS3(503, object.OriginError{Unsent: true}), "s3_spared", false},
	} {
		if got, needed := reasonOf(&c.e), neededS3(&c.e); got != c.want || needed != c.neededS3 {
			t.Errorf("got %q, and needed S3: %t; want %q and %t", got, needed, c.want, c.neededS3)
		}
	}
}

func TestMessagesOfS3HaveNoSecrets(t *testing.T) {
	const kms = "not authorized to perform: kms:Decrypt on arn:aws:kms:eu-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab"
	for _, c := range []struct{ code, message, want string }{
		{"AccessDenied", kms, "AccessDenied: " + kms},
		{"InvalidToken", "hunter2 is malformed", "InvalidToken"},
		{"InvalidAccessKeyId", "no key hunter2", "InvalidAccessKeyId"},
		{"InvalidArgument", "bad Signature=" + strings.Repeat("0f", 32), "InvalidArgument: bad ***"},
		{"AccessDenied", "the token eyJhb.c-d_e.fg is unknown", "AccessDenied: the token *** is unknown"},
		{"", "Forbidden", "403: Forbidden"},
	} {
		if got := errorOfS3(&serve.Event{Refusal: &object.OriginError{Status: 403, Code: c.code, Message: c.message}}); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
