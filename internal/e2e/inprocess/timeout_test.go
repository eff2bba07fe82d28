package inprocess

import (
	"net/http"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// answersWithin returns a file with a request_timeout.
func answersWithin(d time.Duration) file {
	return func(c *config.Config) error { c.Server.RequestTimeout = d; return nil }
}

// TestAnAnswerThatDoesNotBegin checks that a request without an answer within request_timeout
// gets a 504. The request to S3 goes on: another client with a longer timeout receives its
// answer, which is also cached.
func TestAnAnswerThatDoesNotBegin(t *testing.T) {
	c := newReloading(t, 1, answersWithin(3*time.Second))
	o := c.put("slow", 300_000, s3test.Meta{})
	gate := c.S3.Hold(bucket, o.Key, s3test.BeforeHeaders)
	defer gate.Open()

	impatient, patient := make(chan web.Response, 1), make(chan error, 1)
	target, signed := c.target(0, o.Key).String(), web.Header("X-Amz-Checksum-Mode", "ENABLED")
	go func() { impatient <- web.Try(t.Context(), c.Client.Do, http.MethodGet, target, signed) }()
	testkit.Until(t, "it waits for S3", func() bool { return c.metrics(0)["rookery_waiting_reads"] == 1 })
	if done := c.reload(0, answersWithin(0)); len(done.Changed) != 1 || done.Changed[0] != "server.request_timeout" {
		t.Errorf("changed: %v", done.Changed)
	}
	go func() {
		_, err := c.fetch(0, o, 0, o.Size)
		patient <- err
	}()
	testkit.Until(t, "both wait", func() bool { return c.metrics(0)["rookery_waiting_reads"] == 2 })

	(<-impatient).In(t).StatusIs(http.StatusGatewayTimeout).BodyContains("<Code>ServiceUnavailable</Code>").HeaderIs("Etag", "")
	testkit.Until(t, "one waits", func() bool { return c.metrics(0)["rookery_waiting_reads"] == 1 })
	gate.Open()
	if err := <-patient; err != nil {
		t.Error(err)
	}
	c.read(0, o)
	c.requests(o.Key, 0, 1)
}
