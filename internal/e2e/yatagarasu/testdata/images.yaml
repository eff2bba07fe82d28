# Images in all buckets, and watermarks in one. The first pattern is as Yatagarasu documented it.
server: {address: "127.0.0.1:8080"}

image_optimization: {enabled: true, max_width: 500, default_quality: 90}
compression: {enabled: true, default_algorithm: gzip}

buckets:
  - name: photos
    path_prefix: /photos
    s3: {bucket: photos, region: eu-central-1, access_key: "${S3_KEY}", secret_key: "${S3_SECRET}"}
  - name: previews
    path_prefix: /previews
    s3: {bucket: previews, region: eu-central-1, access_key: "${S3_KEY}", secret_key: "${S3_SECRET}"}
    watermark:
      enabled: true
      cache_ttl_seconds: 600
      rules:
        - pattern: "*.png"
          watermarks:
            - {type: text, text: "Sample {{bucket}}", color: "#F00", opacity: 1, position: center}
  - name: signed
    path_prefix: /signed
    s3: {bucket: signed, region: eu-central-1, access_key: "${S3_KEY}", secret_key: "${S3_SECRET}"}
    image_optimization: {require_signature: true, signature_key: "${SIGNATURE_KEY}"}

cache:
  enabled: true
  cache_layers: [memory]
