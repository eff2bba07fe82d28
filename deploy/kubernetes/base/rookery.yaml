# The configuration of every node. "rookery check --config" validates it. Running nodes apply most
# changes without a restart; docs/reference/configuration.md lists the settings that need one.
node:
  name: ${POD_NAME}
server:
  port: 8080
admin:
  address: 0.0.0.0 # for Prometheus and the service rookery-admin
  token_file: /secrets/admin_token
cluster:
  join: ["dns+rookery-nodes:7946"]
  gossip_key_file: /secrets/gossip_key
  expect: 3 # the number of nodes that must be running before the council is founded
  founder: rookery-0 # the StatefulSet's first pod
cache:
  memory: 1GiB # two thirds of the container's limit
  disk: 50GiB # ten elevenths of the volume
buckets:
  - name: products
    s3: {bucket: acme-products, region: eu-central-1, credentials_file: /secrets} # or a role for the service account
    # Each read is revalidated at S3. With the next line it is not, and readers may see a change an hour late.
    # cache: {ttl: 1h}
    auth: # clients sign with this key, as they would for S3
      enabled: true
      sigv4: {keys: [{access_key: rookery-client, secret_key_file: /secrets/client_secret}]}
