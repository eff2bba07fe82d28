package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/netguard"
	"rookery/internal/obs/audit"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
)

// openAudit opens the audit log; nil if it is disabled.
func openAudit(ctx context.Context, e env) (*audit.Log, error) {
	audit.Register(e.metrics)
	if !e.cfg.AuditLog.Enabled {
		return nil, nil
	}
	outputs, err := auditOutputs(ctx, e)
	if err != nil {
		return nil, err
	}
	log := audit.New(audit.Options{Node: e.cfg.Node.Name, Outputs: outputs, Log: e.log, Metrics: e.metrics})
	e.life.add(closer{
		what: "audit log", close: func(context.Context) error { return log.Close() }, isSideChannel: true,
	})
	return log, nil
}

func auditOutputs(ctx context.Context, e env) (all []audit.Output, err error) {
	a := &e.cfg.AuditLog
	if a.Stderr {
		if e.options.Stderr == nil {
			return nil, errors.New("audit log: this process has no stderr to write to")
		}
		all = append(all, audit.Output{Name: "stderr", To: unclosed{e.options.Stderr}, Blocking: a.File.Path == ""})
	}
	if a.Syslog.Address != "" {
		all = append(all, audit.Output{Name: "syslog", To: auditSyslog(e, &a.Syslog)})
	}
	if a.S3.Bucket != "" {
		objects, err := auditObjects(ctx, e, &a.S3)
		if err != nil {
			return nil, err
		}
		all = append(all, objects)
	}
	if a.File.Path != "" { // last, because it is open from here on
		files, err := audit.FileOutputs(audit.FileOptions{
			Path: a.File.Path, MaxBytes: a.File.MaxBytes, Backups: a.File.Backups, Daily: a.File.Daily,
		})
		if err != nil {
			return nil, err
		}
		all = append(all, files...)
	}
	return all, nil
}

func auditSyslog(e env, s *config.AuditSyslog) *audit.Syslog {
	dialer := netguard.Dialer(e.cfg.Network.AllowLinkLocal, 0)
	if s.Network == "unixgram" {
		dialer.Control = nil
	}
	return audit.NewSyslog(audit.SyslogOptions{
		Network: s.Network, Address: s.Address, Facility: s.Facility, Dial: dialer.DialContext,
	})
}

// auditTimeout limits an attempt to store an object, because a closing node waits for it.
const auditTimeout = 10 * time.Second

func auditObjects(ctx context.Context, e env, s *config.AuditS3) (audit.Output, error) {
	store, err := s3client.NewStore(ctx, origin.Options{
		Name: "audit_log", Bucket: s.Bucket, Region: s.Region, Endpoint: s.Endpoint,
		AccessKey: string(s.AccessKey), SecretKey: string(s.SecretKey),
		PathStyle: s.PathStyle, CAFile: s.CAFile,
		AllowLinkLocal: e.cfg.Network.AllowLinkLocal, Timeout: auditTimeout, Log: e.log,
	})
	if err != nil {
		return audit.Output{}, fmt.Errorf("audit log: %w", err)
	}
	e.life.onStop("bucket of the audit log", store.Close)
	to := &audit.Objects{Prefix: s.Prefix, Put: func(ctx context.Context, name string, body []byte) error {
		return store.Put(ctx, name, "application/x-ndjson", body)
	}}
	return audit.Output{Name: "s3", To: to, Collect: s.Interval, Size: int(s.MaxBytes)}, nil
}

// unclosed is an output that stays open after the log has closed.
type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }
