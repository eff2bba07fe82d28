# Node 0 of a cluster of three on one machine. Start all three, in any order, from
# shells with the same environment:
#
#   export GOSSIP_KEY=...      the same for all three nodes; create one with: openssl rand -base64 32
#   export ADMIN_TOKEN=...     a secret of your choice, for commands such as rookery status
#   export BUCKET=... AWS_REGION=... AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=...
#   rookery serve --config deploy/three-nodes/rook-0.yaml
#
# GOSSIP_KEY encrypts the gossip. The certificates for connections between the nodes are derived
# from it.
node:
  name: rook-0
  data_dir: ./rookery-data/rook-0
server:
  address: 127.0.0.1
  port: 8080
admin:
  port: 9080
  token: ${ADMIN_TOKEN}
cluster:
  bind: 127.0.0.1:7940
  peer_bind: 127.0.0.1:7950
  join: [127.0.0.1:7941, 127.0.0.1:7942]
  gossip_key: ${GOSSIP_KEY}
  expect: 3 # the number of nodes that must be running before the council is founded
cache:
  memory: 256MiB
  disk: 5GiB
buckets:
  - name: products
    s3:
      bucket: ${BUCKET:-acme-products}
      region: ${AWS_REGION:-us-east-1}
    # Each read is revalidated at S3. With {ttl: 1h} instead it is not, and readers may see a change an hour late.
    cache: {profile: strict}
    auth: {enabled: false} # everybody on this machine may read. Before you change server.address, see docs/guide/access.md
