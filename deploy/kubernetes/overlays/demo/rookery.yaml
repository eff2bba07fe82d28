node: {name: "${POD_NAME}"}
admin: {address: 0.0.0.0, token_file: /secrets/admin_token}
cluster: {join: ["dns+rookery-nodes:7946"], gossip_key_file: /secrets/gossip_key, expect: 3, founder: rookery-0}
cache: {memory: 128MiB, disk: 512MiB}
buckets:
  - name: public
    anonymous_lists: true
    s3: {bucket: demo-public, endpoint: "http://127.0.0.1:18920", access_key: rookery-demo, secret_key: rookery-demo-secret}
    cache: {ttl: 1h} # readers may see a change at S3 an hour late
    auth: {enabled: false} # every pod may read the samples
