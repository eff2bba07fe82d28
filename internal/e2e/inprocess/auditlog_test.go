package inprocess

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	auditlog "rookery/internal/obs/audit"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// TestANodesAuditLog checks that a node writes its audit log to the configured outputs, and
// that the log is complete when the node has closed.
func TestANodesAuditLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.AuditLog = config.AuditLog{Enabled: true, File: config.AuditFile{Path: path, MaxBytes: mib, Backups: 1}}
		cfg.Buckets[0].AuditReads = true
	})
	o := c.put("o", 1000, s3test.Meta{})
	c.read(0, o)
	c.operators(0, "/admin/cluster", nil)
	c.Close(0)
	text := testkit.ReadFile(t, path)
	var got []string
	for line := range strings.Lines(string(text)) {
		var e auditlog.Entry
		testkit.Must(t, json.Unmarshal([]byte(line), &e))
		got = append(got, fmt.Sprint(e.Event, " ", e.Node, " ", e.Key, e.Path, " ", e.Status))
	}
	if want := "read rook-0 o 200, admin rook-0 /admin/cluster 200"; strings.Join(got, ", ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}

// TestNodeNeedsItsAuditLogToStart checks that a node does not start if it cannot write its
// audit log.
func TestNodeNeedsItsAuditLogToStart(t *testing.T) {
	for name, change := range map[string]func(*config.AuditLog){
		"no directory": func(a *config.AuditLog) {
			a.File = config.AuditFile{Path: filepath.Join(t.TempDir(), "absent", "a"), MaxBytes: mib}
		},
		"no stderr": func(a *config.AuditLog) { a.Stderr = true },
	} {
		c := newStoppedCluster(t, 1, nil)
		cfg := c.config(0)
		cfg.AuditLog.Enabled = true
		change(&cfg.AuditLog)
		inproc.Join(cfg)
		n, err := run.Start(t.Context(), cfg, run.Options{Log: slog.New(slog.DiscardHandler)})
		if err == nil || !strings.Contains(err.Error(), "audit log") {
			t.Errorf("%s: %v", name, err)
		}
		if n != nil {
			_ = n.Close(t.Context())
		}
	}
}

// TestAuditLogOverTheNetwork checks that a node sends its entries to a syslog server, and stores them in a
// bucket at the latest when it closes.
func TestAuditLogOverTheNetwork(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer server.Close()
	stored := make(chan string, 10)
	s3 := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sum := md5.Sum(body)
		if r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) ||
			!strings.Contains(r.Header.Get("Authorization"), "Credential=AKEY/") {
			t.Errorf("%s %s: %v", r.Method, r.URL, r.Header)
		}
		stored <- r.Method + " " + r.URL.Path + " " + string(body)
	}))
	defer s3.Close()
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.AuditLog = config.AuditLog{
			Enabled: true, Syslog: config.AuditSyslog{Network: "udp", Address: server.LocalAddr().String(), Facility: 16},
			S3: config.AuditS3{
				Bucket: "logs", Endpoint: s3.URL, PathStyle: true, AccessKey: "AKEY",
				SecretKey: "secret", Prefix: "audit/", Interval: time.Hour, MaxBytes: mib,
			},
		}
		cfg.Buckets[0].AuditReads = true
	})
	c.read(0, c.put("o", 1000, s3test.Meta{}))
	message := make([]byte, 10_000)
	testkit.Must(t, server.SetReadDeadline(time.Now().Add(10*time.Second)))
	n, _, err := server.ReadFrom(message)
	if err != nil || !strings.HasPrefix(string(message[:n]), "<134>1 ") || !strings.Contains(string(message[:n]), `"key":"o"`) {
		t.Errorf("%v: %s", err, message[:n])
	}
	c.Close(0)
	select {
	case object := <-stored:
		if !strings.HasPrefix(object, "PUT /logs/audit/20") || !strings.Contains(object, `"key":"o"`) {
			t.Error(object)
		}
	default:
		t.Error("nothing was stored")
	}
}
