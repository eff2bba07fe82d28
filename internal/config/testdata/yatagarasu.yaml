# A file as Yatagarasu v1.0 takes it, with every section of its manual.
server:
  address: "127.0.0.1"
  port: 8080
  trusted_proxies: [] # Rookery requires it beside an ip_filter
  threads: 4
  request_timeout: 30
  max_concurrent_requests: 1000
  rate_limit:
    enabled: true
    global: {requests_per_second: 1000}
    per_ip: {requests_per_second: 50}
  security_limits:
    max_body_size: 10485760
    max_header_size: 65536
    max_uri_length: 8192
  coalescing:
    enabled: true
    strategy: wait_for_complete

buckets:
  - name: "private"
    path_prefix: "/private"
    s3:
      bucket: "acme-private"
      region: "us-east-1"
      access_key: "${S3_ACCESS_KEY}"
      secret_key: "${S3_SECRET_KEY}"
      endpoint: "http://127.0.0.1:9000"
      timeout: 20
      connection_pool_size: 50
      circuit_breaker:
        failure_threshold: 5
        success_threshold: 2
        timeout_seconds: 60
        half_open_max_requests: 3
      rate_limit:
        requests_per_second: 500
      retry:
        max_attempts: 3
        initial_backoff_ms: 100
        max_backoff_ms: 1000
      replicas:
        - name: "primary"
          bucket: "acme-private"
          region: "us-east-1"
          access_key: "${S3_ACCESS_KEY}"
          secret_key: "${S3_SECRET_KEY}"
          endpoint: "http://127.0.0.1:9000"
          priority: 1
          timeout: 20
        - name: "backup"
          bucket: "acme-private-backup"
          region: "us-west-2"
          access_key: "${S3_ACCESS_KEY}"
          secret_key: "${S3_SECRET_KEY}"
          endpoint: "http://127.0.0.1:9000"
          priority: 2
          timeout: 20
    auth:
      enabled: true
    cache:
      enabled: true
      ttl_seconds: 600
      max_item_size_mb: 10
    ip_filter:
      allowlist: ["127.0.0.0/8", "::1"]
      blocklist: ["127.0.0.66"]
  - name: "public"
    path_prefix: "/public"
    s3:
      bucket: "acme-public"
      region: "us-east-1"
      access_key: "${S3_ACCESS_KEY}"
      secret_key: "${S3_SECRET_KEY}"
      endpoint: "http://127.0.0.1:9000"
    auth:
      enabled: false

jwt:
  enabled: true
  secret: "${JWT_SECRET}"
  algorithm: "HS256"
  token_sources:
    - type: "bearer"
    - type: "header"
      name: "X-Auth-Token"
      prefix: "Token "
    - type: "query"
      name: "token"
  claims:
    - claim: "role"
      operator: "in"
      value: ["reader", "admin"]
  admin_claims:
    - claim: "role"
      operator: "equals"
      value: "admin"

cache:
  enabled: true
  cache_layers: ["memory", "disk", "redis"]
  memory:
    max_item_size_mb: 10
    max_cache_size_mb: 128
    default_ttl_seconds: 3600
  disk:
    enabled: true
    cache_dir: "/var/cache/yatagarasu"
    max_disk_cache_size_mb: 1024
    sendfile:
      enabled: true
      threshold_bytes: 65536
  redis:
    enabled: false
  warming:
    concurrency: 10
    rate_limit: 100

image_optimization:
  enabled: false

audit_log:
  enabled: true
  outputs: ["file"]
  file:
    path: "/var/log/yatagarasu/audit.log"
    max_file_size_mb: 50
    max_backup_files: 5
    rotation_policy: daily

observability:
  tracing:
    enabled: false
  request_logging:
    enabled: true
  slow_query:
    enabled: true
    threshold_ms: 1000

logging:
  level: info
