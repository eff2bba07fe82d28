package gateway_test

import (
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// Shared caches need the origin's Date, and SDKs the current time.
func TestDateOfAnswers(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "signed", Guard: clientKeys(t)})
	})
	of := func(answer object.Result, header ...object.Field) object.Result {
		answer.Info.Header = header
		answer.Prepared = new(object.Prepared)
		return answer
	}
	for _, bucket := range []string{"public", "signed"} {
		o := f.Node.Hold(object.Key{Bucket: bucket, Name: "o"}, "v", 10)
		o.Result = of(o.Result)
		o = f.Node.Hold(object.Key{Bucket: bucket, Name: "ahead"}, "v", 10)
		o.Result = of(o.Result, object.Field{Name: "Date", Value: "Sun, 01 Mar 2026 11:05:00 GMT"},
			object.Field{Name: "Expires", Value: "Sun, 01 Mar 2026 11:06:00 GMT"})
	}
	const host = "cache.test"
	now := gatewaytest.Clock.Format(http.TimeFormat)
	for _, c := range []struct {
		target string
		header []string
		date   string
	}{
		{"/public/o", nil, gatewaytest.Validated.Format(http.TimeFormat)},
		{"/public/ahead", nil, "Sun, 01 Mar 2026 11:05:00 GMT"},
		{"/public/o", []string{"Authorization", "AWS4-HMAC-SHA256 Credential=x"}, now}, // only the SDK uses this Date
		{"/public/o?X-Amz-Signature=x", nil, now},
		{"/signed/o", signed(t, "/signed/o", host, clientKey, clientSecret, gatewaytest.Clock), now},
		{"/signed/ahead", signed(t, "/signed/ahead", host, clientKey, clientSecret, gatewaytest.Clock), now},
	} {
		for range 2 { // newly built, and from the prepared header
			got := f.Do("GET", c.target, c.header...)
			date := got.Header.Values("Date")
			if gatewaytest.OnNetHTTP && c.date == now { // net/http's own clock
				if at, err := http.ParseTime(got.Header.Get("Date")); err != nil || time.Since(at).Abs() > time.Minute {
					t.Errorf("%s: Date %q", c.target, date)
				}
				continue
			}
			if got.Status != 200 || len(date) != 1 || date[0] != c.date {
				t.Errorf("%s %v: %d, Date %q, want %q", c.target, c.header, got.Status, date, c.date)
			}
		}
	}
}
