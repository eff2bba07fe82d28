# The configuration of every node of docker-compose.cluster.yml. Running nodes apply most changes at
# once; docs/reference/configuration.md lists the settings that need a restart. A node is named after its container.
server:
  port: 8080
  trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16] # HAProxy, in Docker's networks
admin:
  address: 0.0.0.0 # for Prometheus; on the machine the port is open on loopback only
  token: ${ADMIN_TOKEN}
cluster:
  join: ["dns+nodes:7946"]
  gossip_key: ${GOSSIP_KEY}
  founder: rook-0
  expect: 3 # the number of nodes that must be running before the council is founded
cache:
  memory: 256MiB
  disk: 5GiB
  redis: # off while the URL is empty
    url: ${REDIS_URL:-}
    secret: ${REDIS_SECRET}
buckets:
  - name: products
    path_prefix: /products
    anonymous_lists: true
    s3:
      bucket: products
      region: us-east-1
      endpoint: http://s3:7070
      path_style: true
      access_key: ${S3_ACCESS_KEY}
      secret_key: ${S3_SECRET_KEY}
    # Readers may see a change at S3 an hour late. With {profile: strict} instead, each read is revalidated.
    cache: {ttl: 1h}
    auth: {enabled: false} # everybody who reaches HAProxy may read. Before you open its port, see docs/guide/access.md
