package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// The request's goroutine may be the one that waits for S3, so it outlives its client.
func TestAClientThatLeavesAMissHoldsNothing(t *testing.T) {
	t.Parallel()
	w := inproc.NewWorld(t, (&http.Transport{DisableKeepAlives: true}).RoundTrip)
	w.Start(func() string {
		return w.Config("", "", "buckets:"+inproc.Bucket("b", "max_concurrent_requests: 1"))
	}, run.Options{})
	for _, key := range []string{"held", "other"} {
		w.S3.Put(pattern.Object{Bucket: "b", Key: key, Version: "1", Size: 100}, s3test.Meta{})
	}
	gate := w.S3.Hold("b", "held", s3test.BeforeHeaders)
	defer gate.Open()

	client, err := net.Dial("tcp", w.Address)
	testkit.Must(t, err)
	_, err = fmt.Fprint(client, "GET /b/held HTTP/1.1\r\nHost: node\r\n\r\n")
	testkit.Must(t, err)
	<-gate.Reached()
	testkit.Must(t, client.Close())
	testkit.Until(t, "no request, read or connection counts", func() bool {
		var text bytes.Buffer
		w.Metrics.WritePrometheus(&text)
		return testkit.ContainsAll(text.String(), []string{
			"\nrookery_requests_in_flight 0\n", "\nrookery_waiting_reads 0\n", "\n" + `rookery_connections{state="busy"} 0`,
		})
	})
	if got := w.Get("/b/other").Status; got != http.StatusOK {
		t.Errorf("the bucket's next request got %d, want 200", got)
	}

	closed := make(chan error, 1)
	go func() { closed <- w.Node.Close(context.Background()) }()
	testkit.Until(t, "the node has closed while S3 hangs", func() bool { return len(closed) > 0 })
	testkit.Must(t, <-closed)
}
