# A single node in front of one bucket. It keeps its cache in ./rookery-data.
#
#   export AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=...   (or an instance role, or another source in the SDK's default chain)
#   export BUCKET=acme-products AWS_REGION=eu-central-1
#   rookery serve --config deploy/single.yaml
#   curl http://127.0.0.1:8080/products/some/key
node:
  name: rook-0
  data_dir: ./rookery-data
server:
  address: 127.0.0.1
  port: 8080
admin: # without a token, only /health, /ready and /metrics are available
  port: 9080
cache:
  memory: 512MiB
  disk: 10GiB
buckets:
  - name: products
    s3:
      bucket: ${BUCKET:-acme-products}
      region: ${AWS_REGION:-us-east-1}
    # Each read is revalidated at S3. With {ttl: 1h} instead it is not, and readers may see a change an hour late.
    cache: {profile: strict}
    auth: {enabled: false} # everybody on this machine may read. Before you change server.address, see docs/guide/access.md
