package status

import (
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/obs/readout"
)

func TestStatusHasSentBytesAndDenials(t *testing.T) {
	set := metrics.NewSet()
	for series, n := range map[string]int{
		`rookery_sent_bytes_total{bucket="a",source="hot"}`:      100,
		`rookery_sent_bytes_total{bucket="b",source="disk"}`:     20,
		`rookery_sent_bytes_total{bucket="",source="none"}`:      3, // probes
		`rookery_requests_total{bucket="a",outcome="none"}`:      14,
		`rookery_error_responses_total{bucket="a",status="403"}`: 9,
		`rookery_denied_total{bucket="a",reason="s3"}`:           2,
		`rookery_denied_total{bucket="a",reason="signature"}`:    4,
		`rookery_origin_denied_responses_total{bucket="a"}`:      8,
	} {
		set.NewCounter(series).Add(n)
	}
	view := Traffic{Readout: &readout.Reader{Set: set}, Durations: readout.NewHistogram(nil)}
	traffic, buckets := view.status()
	if traffic.SentBytes != 120 || len(buckets) != 1 {
		t.Fatalf("got %d bytes and %d buckets, want 120 and 1", traffic.SentBytes, len(buckets))
	}
	if got, want := *buckets[0].LastMinute, (admin.ErrorShare{Responses: 14, Errors: 9}); got != want {
		t.Errorf("got %+v in the last minute, want %+v", got, want)
	}
	if got, want := buckets[0].DeniedByS3, (admin.S3Denials{Node: 8, Clients: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
