# Replicas, of which the one with the lowest priority is the first, and limits.
server:
  address: 127.0.0.1
  port: 8080
  trusted_proxies: []
  request_timeout: 30
  max_concurrent_requests: 4000
  rate_limit: {enabled: true, global: {requests_per_second: 500}, per_ip: {requests_per_second: 20}}
  security_limits: {max_uri_length: 4096}
  coalescing: {enabled: true, strategy: streaming}
buckets:
  - name: shop
    path_prefix: /shop
    s3:
      bucket: shop-east
      region: us-east-1
      rate_limit: {requests_per_second: 50}
      retry: {max_attempts: 2}
      circuit_breaker: {failure_threshold: 7, timeout_seconds: 30}
      replicas:
        - {name: far, bucket: shop-west, region: us-west-2, access_key: k, secret_key: s, priority: 2}
        - {name: near, bucket: shop-east, region: us-east-1, access_key: k, secret_key: s, priority: 1, timeout: 5}
    ip_filter: {allowlist: ["10.0.0.0/8"], blocklist: []}
