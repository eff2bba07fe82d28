node:
  name: rook-0
  data_dir: /var/lib/rookery
server:
  address: 0.0.0.0
  port: 8080
  probes: /
  refuse_parents: false
  drain: 5s
  body_drain: 30s
  max_concurrent_requests: 8192
  security_limits:
    max_header_size: 64KiB
    max_uri_length: 8KiB
    max_body_size: 10MiB
  timeouts:
    header: 10s
    idle: 2m
    stall: 1m
  min_rate: 2KiB
  client_cert_header: false
  uploads:
    max_concurrent: 500
admin:
  address: 127.0.0.1
  port: 9080
  token: "***"
cluster:
  bind: 0.0.0.0:7946
  peer_bind: 0.0.0.0:7947
  founder: rook-0
  expect: 1
  voter: true
  lease: 5s
  forget_after: 1h
  peer_timeout: 3s
  weight: 1.0
  copies: 0.2
  spread: cluster
  peer_encryption: tls
  peer_checksums: true
cache:
  memory: 512MiB
  memory_max_object: 256KiB
  disk: 10GiB
  finish_abandoned: 8MiB
  freshness:
    negative_404: 10s
    negative_403: 10s
    ignore_origin: false
    ignore_lifetimes: false
    on_head: partial
    immutable: false
    no_store: false
    max_size: "0"
derive:
  memory: 512MiB
  queue: 128
  timeout: 30s
events:
  keep: 24h
  disk: 256MiB
  max_streams: 5000
network:
  allow_link_local: false
audit_log:
  enabled: false
log:
  level: info
  format: text
  access: true
  access_filter:
    slower_than: 0s
    sampling_ratio: 1.0
  slow: 0s
reload:
  watch: true
prices:
  preset: same_region
  currency: USD
  get_per_1000: 0.0004
  list_per_1000: 0.005
  kms_per_10000: 0.0
  egress_per_gb: 0.0
  fetch_per_gb: 0.0
  serve_per_gb: 0.0
  balancer_per_gb: 0.0
  cross_zone_readers: 0.0
  gateway_per_gb: 0.0
  cross_zone_per_gb: 0.02
  node_per_hour: 0.0
savings:
  prefix_depth: 1
jwt:
  enabled: false
auth:
  challenge: s3
buckets:
  - name: b
    path_prefix: /b
    name_in_path: true
    plus_is_space: false
    anonymous_lists: false
    anonymous_versions: false
    s3:
      bucket: o
      region: us-east-1
      anonymous: false
      path_style: false
      requester_pays: false
      timeout: 20s
      long_timeout: 10m
      web_server: false
      literal_names: false
      connection_pool_size: 50
      connection_pool_counts_bodies: false
      connection_pool_grows: true
      retry:
        max_attempts: 3
        max_refused_attempts: 12
        initial_backoff_ms: 100
        max_backoff_ms: 1000
      circuit_breaker:
        failure_threshold: 5
        success_threshold: 2
        timeout_seconds: 60
        half_open_max_requests: 3
      hedge:
        enabled: false
        quantile: 0.95
        max_extra: 0.05
      parallel: 8
      routing: priority
    auth:
      enabled: false
    cache:
      ttl: 1h
      freshness:
        negative_404: 10s
        negative_403: 10s
        ignore_origin: false
        ignore_lifetimes: false
        on_head: partial
        immutable: false
        no_store: false
        max_size: "0"
      stale_without_lease: false
      tag_header:
        - X-Amz-Meta-Cache-Tag
        - Surrogate-Key
        - Cache-Tag
      client_cache_control: false
      lists: 0s
      on_write: false
      prefetch: false
      fill_chunks: true
    writes: false
    passthrough: none
    s3_cors: false
    events: false
    images:
      enabled: false
    video:
      enabled: false
    compress:
      enabled: false
    graphql:
      enabled: false
