# A TTL of 0 turns the cache off, and an uncached bucket keeps its failover.
server: {address: 127.0.0.1, port: 8080}
cache:
  enabled: true
  memory: {default_ttl_seconds: 0}
buckets:
  - name: inherits
    path_prefix: /inherits
    s3: {bucket: a, region: us-east-1, access_key: k, secret_key: s}
  - name: cached
    path_prefix: /cached
    s3: {bucket: b, region: us-east-1, access_key: k, secret_key: s}
    cache: {ttl_seconds: 600}
  - name: replicated
    path_prefix: /replicated
    s3:
      replicas:
        - {name: near, priority: 1, bucket: c, region: us-east-1, access_key: k, secret_key: s}
        - {name: far, priority: 2, bucket: d, region: us-west-2, access_key: k, secret_key: s}
    cache: {ttl_seconds: 0}
