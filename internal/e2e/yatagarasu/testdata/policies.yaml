# A bucket with its own secret and a policy server. The keys are as in Yatagarasu's documentation.
server: {address: 0.0.0.0, port: 8080}
buckets:
  - name: ledgers
    path_prefix: /ledgers
    s3: {bucket: ledgers, region: eu-west-1, access_key: k, secret_key: s}
    auth:
      enabled: true
      jwt:
        secret: "${JWT_SECRET}"
        algorithm: HS256
        token_sources: [{type: header, name: Authorization, prefix: "Bearer "}]
        claims_verification: []
    authorization: {type: opa, opa_url: "http://opa:8181", opa_policy_path: ledgers/allow, opa_timeout_ms: 2000, opa_cache_ttl_seconds: 1}
metrics: {enabled: true, port: 9090}
