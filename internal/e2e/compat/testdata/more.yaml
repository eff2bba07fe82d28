# The keys that have no example in the release's manual.
server:
  rate_limits:
    total: {requests_per_second: 500, burst: 900, bytes_per_second: 1GiB}
    per_address: {requests_per_second: 50, burst: 90}
    per_subject: {requests_per_second: 60, burst: 80}
audit_log:
  enabled: true
  outputs: [file]
  file: {path: DIR/audit.log, max_file_size_mb: 7, max_backup_files: 3, rotation_policy: daily}
buckets:
  - name: b
    s3: {bucket: o}
    auth: {enabled: false}
    rate_limits:
      total: {requests_per_second: 400, burst: 800}
      per_address: {requests_per_second: 40, burst: 70}
      per_subject: {requests_per_second: 30, burst: 60}
---
server:
  rate_limits:
    total: {requests_per_second: 500, window: 1m}
    per_address: {requests_per_second: 50, window: 10s}
    per_subject: {requests_per_second: 60, window: 20s}
buckets:
  - name: b
    s3: {bucket: o}
    auth: {enabled: false}
    rate_limits:
      total: {requests_per_second: 400, window: 2m}
      per_address: {requests_per_second: 40, window: 30s}
      per_subject: {requests_per_second: 30, window: 40s}
---
server:
  rate_limit: {enabled: true, global: {requests_per_second: 500}, per_ip: {requests_per_second: 50}}
buckets: [{name: b, s3: {bucket: o}, auth: {enabled: false}}]
---
buckets: [{name: b, s3: {bucket: o, anonymous: true}}]
