package observe_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/gatewaytest"
)

// Requests that take longer than SlowAfter are logged, and no others.
func TestSlowRequestsAreLogged(t *testing.T) {
	for tick, want := range map[time.Duration]int{200 * time.Millisecond: 0, 2 * time.Second: 1} {
		var log gatewaytest.Log
		now := gatewaytest.Clock
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
			o.Log = slog.New(slog.NewJSONHandler(&log, nil))
			o.Policy.SlowAfter = time.Second
			o.Now = func() time.Time { now = now.Add(tick); return now } // time advances with each call
		})
		f.Node.Hold(gatewaytest.Key("o"), "v", 10)
		f.Do("GET", "/public/o?versionId=v")
		f.Do("GET", "/public/o?response-token=s3cret")
		f.Do("GET", "/public/o")
		f.Server.Close() // waits for the request
		text := log.String()
		if got := strings.Count(text, `"msg":"slow request"`); got != 3*want || strings.Contains(text, "s3cret") {
			t.Errorf("%d lines where it takes %v, want %d:\n%s", got, 2*tick, 3*want, text)
		}
	}
}
