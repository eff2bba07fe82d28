# The configuration of this node. Edit the two lines with a number, set CLIENT_SECRET in /etc/rookery/environment,
# and then:
#
#   set -a; . /etc/rookery/environment; set +a
#   rookery check --config /etc/rookery/rookery.yaml --connect
#   systemctl enable --now rookery
#   curl --aws-sigv4 aws:amz:any:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u "rookery-client:$CLIENT_SECRET" \
#     http://127.0.0.1:8080/products/some/key
#
# The credentials for S3 are those of the instance's role, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in
# /etc/rookery/environment.
node:
  name: node-1            # in a cluster, another one on each machine
  data_dir: /var/lib/rookery
server:
  port: 8080
admin:
  port: 9080
  # token: ${ADMIN_TOKEN}   # for "rookery status", purges and the web UI. Set it in /etc/rookery/environment
# cluster:                # for several machines; the same on each
#   join: [10.0.0.1:7946, 10.0.0.2:7946, 10.0.0.3:7946]
#   gossip_key: ${GOSSIP_KEY}
#   expect: 3
cache:
  memory: 512MiB
  disk: 10GiB
buckets:
  - name: products
    s3:
      bucket:             # 1. the name of your S3 bucket
      region: us-east-1   # 2. its region. For an S3 outside AWS replace this line: endpoint: https://s3.example.com
    cache:
      profile: strict     # each read is revalidated. With ttl: 1h instead, readers may see a change at S3 an hour late
    auth:                 # clients sign with this key. To let everybody read, say instead: auth: {enabled: false}
      enabled: true
      sigv4: {keys: [{access_key: rookery-client, secret_key: "${CLIENT_SECRET}"}]}
