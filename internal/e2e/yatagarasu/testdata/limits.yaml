# Limits, replicas, all layers of the cache, and logs.
server:
  address: 0.0.0.0
  port: 8080
  request_timeout: 20
  max_concurrent_requests: 500
  rate_limit: {enabled: true, global: {requests_per_second: 2000}, per_ip: {requests_per_second: 500}}
  security_limits: {max_body_size: 1048576, max_header_size: 32768, max_uri_length: 4096}
  coalescing: {enabled: true, strategy: wait_for_complete}

buckets:
  - name: "media files"
    path_prefix: /
    s3:
      connection_pool_size: 20
      rate_limit: {requests_per_second: 3}
      retry: {max_attempts: 2, initial_backoff_ms: 50, max_backoff_ms: 500}
      circuit_breaker: {failure_threshold: 4, success_threshold: 1, timeout_seconds: 20, half_open_max_requests: 2}
      replicas:
        - {name: there, bucket: media-copy, region: us-west-2, access_key: k, secret_key: s, priority: 2, timeout: 10}
        - {name: here, bucket: media, region: eu-west-1, access_key: k, secret_key: s, priority: 1, timeout: 5}
    cache: {enabled: true, ttl_seconds: 120}

cache:
  enabled: true
  cache_layers: [memory, disk, redis]
  memory: {max_cache_size_mb: 64}
  disk: {enabled: true, cache_dir: /var/cache/yatagarasu, max_disk_cache_size_mb: 600, sendfile: {enabled: true, threshold_bytes: 65536}}
  redis: {enabled: true, redis_url: "redis://redis:6379", redis_key_prefix: "media:"}

audit_log:
  enabled: true
  outputs: [file]
  file: {path: /var/log/yatagarasu/audit.log, max_file_size_mb: 10, max_backup_files: 2, rotation_policy: daily}

observability:
  request_logging: {log_requests: true, exclude_paths: ["/health"]}
  slow_query: {enabled: true, threshold_ms: 500}
