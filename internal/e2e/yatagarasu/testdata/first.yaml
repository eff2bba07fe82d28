# A website's files and its downloads, without a cache: what most people start with.
server:
  address: "0.0.0.0"
  port: 8080

buckets:
  - name: "site"
    path_prefix: "/site"
    s3:
      bucket: "site-files"
      region: "us-east-1"
      endpoint: "http://minio:9000"
      access_key: "${MINIO_USER}"
      secret_key: "${MINIO_PASSWORD}"
    auth:
      enabled: false

  - name: "downloads"
    path_prefix: "/site/downloads"
    s3:
      bucket: "downloads"
      region: "us-east-1"
      endpoint: "http://minio:9000"
      access_key: "${MINIO_USER}"
      secret_key: "${MINIO_PASSWORD}"

logging:
  level: "info"
  format: "json"

metrics:
  enabled: true
  port: 9090
