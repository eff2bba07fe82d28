# Three nodes in front of an S3 with sample objects, behind HAProxy, with Prometheus and Grafana:
#
#   docker compose -f docker-compose.cluster.yml up -d --wait
#
# Only this machine can reach the ports. All secrets here are for trying it out: to use the cluster for
# more, set GOSSIP_KEY, ADMIN_TOKEN, S3_ACCESS_KEY, S3_SECRET_KEY and REDIS_SECRET in a file named .env.
# deploy/compose/rookery.yaml gives the objects a TTL of an hour.
# docs/start/install.md, "With Docker Compose", tells how to add nodes, purge and stop.
name: rookery

x-node: &node
  image: rookery:latest
  pull_policy: never # it is built from this directory
  environment:
    GOSSIP_KEY: ${GOSSIP_KEY:-ZGVtby1rZXktcmVwbGFjZS1pdC1ieS1hLXNlY3JldCE=} # "demo-key-replace-it-by-a-secret!"
    ADMIN_TOKEN: ${ADMIN_TOKEN:-demo}
    ROOKERY_TOKEN: ${ADMIN_TOKEN:-demo} # for commands such as rookery status
    S3_ACCESS_KEY: &access_key ${S3_ACCESS_KEY:-demo}
    S3_SECRET_KEY: &secret_key ${S3_SECRET_KEY:-demo-secret}
    REDIS_URL: ${REDIS_URL:-} # see the service valkey
    REDIS_SECRET: ${REDIS_SECRET:-demo-secret-replace-it-by-one-of-your-own}
  networks: {default: {aliases: [nodes]}} # the nodes, HAProxy and Prometheus find all nodes by this name
  read_only: true
  cap_drop: [ALL]
  restart: unless-stopped
  stop_grace_period: 45s # server.drain (5 s), server.body_drain (30 s), and 10 s to close
  healthcheck: {test: [CMD, /rookery, status], interval: 5s, timeout: 5s, retries: 6}

services:
  rook-0:
    <<: *node
    build: {context: ., dockerfile: deploy/docker/Dockerfile}
    hostname: rook-0
    ports: ["127.0.0.1:9080:9080"] # the operators' page and the admin API
    volumes: ["./deploy/compose:/etc/rookery:ro", "rook-0:/var/lib/rookery"]
  rook-1:
    <<: *node
    hostname: rook-1
    ports: ["127.0.0.1:9081:9080"]
    volumes: ["./deploy/compose:/etc/rookery:ro", "rook-1:/var/lib/rookery"]
  rook-2:
    <<: *node
    hostname: rook-2
    ports: ["127.0.0.1:9082:9080"]
    volumes: ["./deploy/compose:/etc/rookery:ro", "rook-2:/var/lib/rookery"]

  # Further nodes: "up -d --scale more=2" runs five in all. Their cache is removed with them.
  more:
    <<: *node
    scale: 0
    read_only: false
    volumes: ["./deploy/compose:/etc/rookery:ro"]

  haproxy:
    image: haproxy:3.2.27-alpine
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["./deploy/compose/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    depends_on:
      samples: {condition: service_completed_successfully}
    restart: unless-stopped
    healthcheck: {test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8080/ready"], interval: 2s, timeout: 2s, retries: 30}

  s3:
    image: versity/versitygw:v1.8.0
    command: [--quiet, posix, /data]
    environment: {ROOT_ACCESS_KEY: *access_key, ROOT_SECRET_KEY: *secret_key}
    ports: ["127.0.0.1:7070:7070"]
    volumes: ["objects:/data"]
    restart: unless-stopped

  # Copies the files in docs/ to the S3, then ends.
  samples:
    image: rclone/rclone:1.75.2
    command: [copy, /samples, "s3:products", --retries=30, --retries-sleep=1s, --low-level-retries=1]
    environment:
      RCLONE_CONFIG_S3_TYPE: s3
      RCLONE_CONFIG_S3_PROVIDER: Other
      RCLONE_CONFIG_S3_ENDPOINT: http://s3:7070
      RCLONE_CONFIG_S3_ACCESS_KEY_ID: *access_key
      RCLONE_CONFIG_S3_SECRET_ACCESS_KEY: *secret_key
    volumes: ["./docs:/samples:ro"]
    depends_on: [s3]

  # A third tier, which outlives the nodes and their volumes. It starts only with its profile:
  #   REDIS_URL=redis://valkey docker compose -f docker-compose.cluster.yml --profile valkey up -d --wait
  valkey:
    image: valkey/valkey:9.1-alpine
    profiles: [valkey]
    command: [valkey-server, --maxmemory, 256mb, --maxmemory-policy, allkeys-lfu, --save, "", --protected-mode, "no"] # no port is published
    restart: unless-stopped
    healthcheck: {test: [CMD, valkey-cli, ping], interval: 2s, timeout: 2s, retries: 30}

  prometheus:
    image: prom/prometheus:v3.15.0
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./deploy/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy:/deploy:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: grafana/grafana:13.2.4
    ports: ["127.0.0.1:3000:3000"]
    environment: # everybody on this machine may look, and nobody can log in
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /deploy/grafana/rookery-savings.json
    volumes:
      - ./deploy/compose/grafana/datasource.yaml:/etc/grafana/provisioning/datasources/rookery.yaml:ro
      - ./deploy/compose/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/rookery.yaml:ro
      - ./deploy:/deploy:ro
    restart: unless-stopped

volumes: {rook-0: {}, rook-1: {}, rook-2: {}, objects: {}, prometheus: {}}
