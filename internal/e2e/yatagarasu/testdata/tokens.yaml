# Tokens for one of two buckets, operators with tokens of their own, and a cache in memory.
server: {address: "127.0.0.1:8080", threads: 8}

jwt:
  enabled: true
  secret: "${JWT_SECRET}"
  algorithm: "HS256"
  token_sources:
    - {type: bearer}
    - {type: header, name: X-Access-Token, prefix: "Token "}
    - {type: query, name: access_token}
  claims:
    - {claim: team, operator: in, value: [web, data]}
  admin_claims:
    - {claim: role, operator: equals, value: operator}

buckets:
  - name: brand
    path_prefix: /brand
    s3: {bucket: brand, region: eu-central-1, access_key: "${S3_KEY}", secret_key: "${S3_SECRET}"}
  - name: reports
    path_prefix: /reports
    s3: {bucket: reports, region: eu-central-1, access_key: "${S3_KEY}", secret_key: "${S3_SECRET}"}
    auth: {enabled: true}

cache:
  enabled: true
  cache_layers: [memory]
  memory: {max_item_size_mb: 5, max_cache_size_mb: 100, default_ttl_seconds: 600}
