package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// AuditLog configures the log of refused reads and of operators' calls.
type AuditLog struct {
	Enabled bool
	Stderr  bool
	File    AuditFile   // without a path: none
	Syslog  AuditSyslog // without an address: none
	S3      AuditS3     // without a bucket: none
}

// AuditFile is a file that is rotated.
type AuditFile struct {
	Path     string
	MaxBytes int64
	Backups  int
	Daily    bool
}

// AuditSyslog is a syslog server.
type AuditSyslog struct {
	Address  string // host:port, or a path for the network "unixgram"
	Network  string // udp, tcp or unixgram
	Facility int    // as in RFC 5424 §6.2.1
}

// AuditS3 is a bucket that gets objects with entries.
type AuditS3 struct {
	Bucket    string
	Region    string
	Endpoint  string // a URL without a path; "" for AWS
	AccessKey Secret // and SecretKey: both set, or both empty for the SDK's default chain
	SecretKey Secret
	PathStyle bool
	CAFile    string // CAs for Endpoint's certificate; "" for the system's

	Prefix   string        // of the objects' names
	Interval time.Duration // between two objects, unless there are MaxBytes of entries earlier
	MaxBytes int64         // of one object
}

// auditOutputs are the outputs, with the section and the key that each needs.
var auditOutputs = []struct{ name, section, needs string }{
	{"file", "file", "path"}, {"stderr", "", ""}, {"syslog", "syslog", "address"}, {"s3", "s3_export", "bucket"},
}

func (a *AuditLog) keys() keys {
	off := func(s *section) { s.off = s.off || !a.Enabled }
	return keys{
		key("enabled", boolean(&a.Enabled, false).after(off), "true", "Required in an `audit_log` section"),
		key("outputs", a.outputs(), "[file, stderr]",
			"[Where](../features/protect.md#outputs) entries are written"),
		nested("file", part(a.File.keys()).shownIf(func() bool { return a.File.Path != "" })),
		nested("syslog", part(a.Syslog.keys(), a.Syslog.check).shownIf(func() bool { return a.Syslog.Address != "" })),
		nested("s3_export", part(a.S3.keys(), a.S3.check).shownIf(func() bool { return a.S3.Bucket != "" })),
	}
}

func (f *AuditFile) keys() keys {
	return keys{
		key("path", text(&f.Path, filePath, "").as("", "required for `file`"), "/var/log/rookery/audit.log",
			"Its directory must exist. Only the file's owner can read it. "+
				"Refused requests go to a second file, whose name adds `.denied`"),
		key("max_file_size_mb", units(&f.MaxBytes, mib, 50, 1, mostUnits), "100",
			"MiB at which the file is rotated"),
		key("max_backup_files", integer(&f.Backups, 5, 10_000), "10", "Rotated files to keep"),
		key("rotation_policy", choice(&f.Daily, false, word[bool]{"size", false}, word[bool]{"daily", true}), "daily",
			"`daily` also rotates each day (UTC)"),
	}
}

func (l *AuditSyslog) keys() keys {
	var facilities []word[int]
	for i := range 8 {
		facilities = append(facilities, word[int]{fmt.Sprint("local", i), 16 + i})
	}
	address := checked("address or path", func(text string) string {
		if strings.HasPrefix(text, "/") {
			return ""
		}
		return checkHostPort(text)
	})
	return keys{
		key("address", text(&l.Address, address, "").as("", "required for `syslog`"), `"syslog.internal:514"`,
			"A server, or a unix datagram socket such as `/dev/log`"),
		key("protocol", choice(&l.Network, "udp", oneOf("udp", "tcp")...).shownIf(func() bool {
			return l.Network != "unixgram"
		}), "tcp", "Not for unix sockets. `tcp` uses length prefixes (RFC 6587)"),
		key("facility", choice(&l.Facility, 16, facilities...), "local3", "The messages' facility"),
	}
}

func (l *AuditSyslog) check(s *section) {
	if !strings.HasPrefix(l.Address, "/") {
		return
	}
	if s.has("protocol") {
		s.fail("protocol", "a unix socket has none: leave it out")
	}
	l.Network = "unixgram"
}

func (e *AuditS3) keys() keys {
	return keys{
		key("bucket", text(&e.Bucket, plainText, "").as("", "required for `s3`"), "acme-audit",
			"The target bucket"),
		key("region", text(&e.Region, plainText, "us-east-1"), "eu-central-1", "The bucket's region"),
		key("endpoint", text(&e.Endpoint, endpoint, "").as("", "AWS").after(func(*section) { e.PathStyle = true }),
			"https://minio.internal:9000", "An S3 that is not AWS"),
		key("access_key", secret(&e.AccessKey, anyText).as("", "the SDK's default chain"), "${ACCESS_KEY}",
			"Needs `s3:PutObject`. Give both keys or none"),
		key("secret_key", secret(&e.SecretKey, anyText).as("", "the SDK's default chain"), "${SECRET_KEY}",
			"The matching secret key"),
		key("path_style", boolean(&e.PathStyle, false).as("", "`false`; with `endpoint` `true`"), "true",
			"As in `buckets[].s3`"),
		key("ca_file", text(&e.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/minio-ca.pem",
			"CAs (PEM) that verify `endpoint`"),
		key("path_prefix", text(&e.Prefix, plainText, ""), "audit/",
			"Prefix of the objects' keys"),
		key("export_interval_seconds", units(&e.Interval, time.Second, 60, 1, 24*3600), "300",
			"Time between uploads"),
		key("max_object_size_mb", units(&e.MaxBytes, mib, 1, 1, 64), "8",
			"MiB that trigger an earlier upload. While S3 fails, eight times as much waits in memory"),
	}
}

// check also removes a slash at the beginning of the prefix, which would be a part of the names.
func (e *AuditS3) check(s *section) {
	for key, other := range map[string]string{"access_key": "secret_key", "secret_key": "access_key"} {
		if s.has(key) && !s.has(other) {
			s.fail(key, "%s is missing beside it: give both or none", other)
		}
	}
	e.Prefix = strings.TrimPrefix(e.Prefix, "/")
}

// check requires audit_log.enabled in the section: it would be off by default, which the author
// of such a section may not expect.
func (a *AuditLog) check(s *section) {
	if s.given && !s.off && !s.has("enabled") {
		s.doc.fail(s.at, "%s: say enabled: true or enabled: false", s.name())
	}
	if a.File.Path == "" {
		a.File = AuditFile{}
	}
	if a.Syslog.Address == "" {
		a.Syslog = AuditSyslog{}
	}
	if a.S3.Bucket == "" {
		a.S3 = AuditS3{}
	}
	if !a.Enabled {
		*a = AuditLog{}
	}
}

func (a *AuditLog) outputs() value {
	return value{
		field: &a.Stderr, kind: "list of file, stderr, syslog and s3", initial: "`file`", schema: oneOrList(),
		read: a.readOutputs,
		shown: func() any {
			var outputs []string
			for _, o := range auditOutputs {
				if a.has(o.name) {
					outputs = append(outputs, o.name)
				}
			}
			return orNil(outputs)
		},
	}
}

func (a *AuditLog) has(output string) bool {
	switch output {
	case "file":
		return a.File.Path != ""
	case "syslog":
		return a.Syslog.Address != ""
	case "s3":
		return a.S3.Bucket != ""
	}
	return a.Stderr
}

func (a *AuditLog) readOutputs(s *section, key string) {
	outputs := []string{"file"}
	if s.has(key) {
		outputs, _ = scalars(s, key, s.oneOrMore(key), "text", fromText(auditOutput.check))
	}
	a.Stderr = slices.Contains(outputs, "stderr")
	if !a.Enabled {
		return
	}
	if s.has(key) && s.isEmpty(key) {
		s.fail(key, "want one or more of file, stderr, syslog, s3")
		return
	}
	for _, o := range auditOutputs {
		switch used := slices.Contains(outputs, o.name); {
		case o.section == "":
		case used && !s.section(o.section).has(o.needs):
			s.doc.fail(s.at, "%s: is missing", s.key(o.section+"."+o.needs))
		case !used && s.has(o.section):
			s.doc.fail(s.keyAt(o.section), "%s: %s is not among %s", s.key(o.section), o.name, s.key(key))
		}
	}
}

var auditOutput = checked("text", func(output string) (problem string) {
	for _, o := range auditOutputs {
		if o.name == output {
			return ""
		}
	}
	return fmt.Sprintf("want file, stderr, syslog or s3, got %q", output)
})
