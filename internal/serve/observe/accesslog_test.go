package observe_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/gatewaytest"
)

func TestAccessLogAndMetrics(t *testing.T) {
	var log gatewaytest.Log
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.AccessLog = slog.New(slog.NewJSONHandler(&log, nil)) })
	h := f.Node.Hold(gatewaytest.Key("o"), "v", 5000)
	h.Result.Source, h.Result.OwnerSource, h.Result.Owner = object.SourcePeer, object.SourceDisk, "rook-1"
	f.Do("GET", "/public/o?versionId=none&token=secret", "X-Request-ID", "one")
	f.Do("GET", "/public/o?token=secret", "X-Request-ID", "two", "Range", "bytes=0-99", "User-Agent", strings.Repeat("u", 500))
	f.Do("GET", "/nowhere/o", "X-Request-ID", "three")
	f.Server.Close() // every line has been written

	if strings.Contains(log.String(), "secret") {
		t.Error("the query is in the log")
	}
	var lines []map[string]any
	for scan := bufio.NewScanner(strings.NewReader(log.String())); scan.Scan(); {
		var line map[string]any
		if err := json.Unmarshal(scan.Bytes(), &line); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"time", "level", "remote"} {
			if line[name] == "" {
				t.Errorf("no %s", name)
			}
			delete(line, name)
		}
		lines = append(lines, line)
	}
	agent := "Go-http-client/1.1"
	want := []map[string]any{
		{
			"reason": "missing",
			"msg":    "request", "request_id": "one", "method": "GET", "bucket": "public", "key": "o", "version": "none", "status": 404.0,
			"bytes": 184.0, "range": "", "path": "/public/o", "duration_ms": 0.0, "ttfb_ms": 0.0, "user_agent": agent, "error": "NoSuchKey",
		},
		{
			"msg": "request", "request_id": "two", "method": "GET", "bucket": "public", "key": "o", "version": "", "status": 206.0,
			"bytes": 100.0, "size": 5000.0, "range": "bytes=0-99", "source": "peer", "owner_source": "disk", "owner": "rook-1",
			"outcome": "HIT", "duration_ms": 0.0, "ttfb_ms": 0.0, "user_agent": strings.Repeat("u", 200),
		},
		{
			"reason": "missing",
			"msg":    "request", "request_id": "three", "method": "GET", "bucket": "",
			"key": "", "version": "", "status": 404.0, "bytes": 193.0,
			"range": "", "path": "/nowhere/o", "duration_ms": 0.0, "ttfb_ms": 0.0, "user_agent": agent, "error": "NoSuchBucket",
		},
	}
	for i := range want {
		got, _ := json.Marshal(lines[i])
		should, _ := json.Marshal(want[i])
		if !bytes.Equal(got, should) {
			t.Errorf("line %d:\n%s\nwant\n%s", i, got, should)
		}
	}

	var page bytes.Buffer
	f.Metrics.WritePrometheus(&page)
	for _, series := range []string{
		`rookery_requests_total{bucket="public",source="peer",outcome="hit",code="2xx"} 1`,
		`rookery_requests_total{bucket="public",source="none",outcome="none",code="4xx"} 1`,
		`rookery_requests_total{bucket="",source="none",outcome="none",code="4xx"} 1`,
		`rookery_sent_bytes_total{bucket="public",source="peer"} 100`,
		`rookery_request_duration_seconds_count{bucket="public",source="peer"} 1`,
		`rookery_requests_in_flight 0`,
		`rookery_bodies_aborted_total{reason="client"} 0`,
	} {
		if !strings.Contains(page.String(), series+"\n") {
			t.Errorf("no %s in\n%s", series, page.String())
		}
	}
}
