# Any setting of docs/reference/configuration.md. Keep node, admin and cluster.
node: {name: "${POD_NAME}", zone_file: /zone/name}
admin: {address: 0.0.0.0, token_file: /secrets/admin_token}
cluster: {join: ["dns+rookery-nodes:7946"], gossip_key_file: /secrets/gossip_key, expect: 3, founder: rookery-0, spread: auto}
cache: {memory: 4GiB, disk: 200GiB} # fits nodes.yaml
buckets:
  - name: products
    s3: {bucket: acme-products, region: eu-central-1, credentials_file: /secrets}
    # Each read is revalidated at S3. With the next line it is not, and readers may see a change an hour late.
    # cache: {ttl: 1h}
    auth: # clients sign with this key, as they would for S3
      enabled: true
      sigv4: {keys: [{access_key: rookery-client, secret_key_file: /secrets/client_secret}]}
