# Three nodes on one machine. Any of them serves any request: http://localhost:6632, :6633, :6634. Only
# this machine reaches them.
# jwt.yaml, tls.yaml and peer-tls.yaml add authentication and TLS, and kafka.yaml the Kafka port.
# `--profile monitoring` adds Prometheus (http://localhost:9090) and Grafana (http://localhost:3000).

name: queen-ts

x-node:
  &node # No `image`: services are built in parallel, and would collide on a shared tag. They share their layers.
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: unless-stopped
  read_only: true
  # For `queen-ts backup verify`. A node does not use it.
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # A node needs at most 25 s: it hands over what it has in memory and its leadership, and answers what waits.
  stop_grace_period: 30s

x-environment:
  &environment # The ports below are published on loopback only. Add jwt.yaml before you publish them elsewhere.
  QUEEN_ALLOW_ANONYMOUS: 'true'
  # Nodes that have run with jwt.yaml start without it only if this is `false` in `.env`.
  JWT_ENABLED: ${JWT_ENABLED:-}
  QUEEN_ALLOWED_HOSTS: ${QUEEN_ALLOWED_HOSTS:-}
  QUEEN_RAFT_REPLICATOR: raft
  QUEEN_RAFT_PEERS: 1=queen-1:7400/queen-1:6632,2=queen-2:7400/queen-2:6632,3=queen-3:7400/queen-3:6632
  QUEEN_RAFT_LISTEN: 0.0.0.0:7400
  # Without a token in `.env`, the first node to start writes a random one to this file.
  QUEEN_RAFT_TOKEN: ${QUEEN_RAFT_TOKEN:-}
  SHARED_TOKEN_FILE: /shared/raft-token
  # The same for the token that Prometheus needs with jwt.yaml. Its user can read no other file there.
  SHARED_METRICS_TOKEN_FILE: /shared/metrics-token

services:
  queen-1:
    <<: *node
    hostname: queen-1
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '1'
    ports: ['127.0.0.1:6632:6632']
    volumes: ['queen-1:/data', 'shared:/shared']
  queen-2:
    <<: *node
    hostname: queen-2
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '2'
    ports: ['127.0.0.1:6633:6632']
    volumes: ['queen-2:/data', 'shared:/shared']
  queen-3:
    <<: *node
    hostname: queen-3
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '3'
    ports: ['127.0.0.1:6634:6632']
    volumes: ['queen-3:/data', 'shared:/shared']
  prometheus:
    profiles: [monitoring]
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    command: ['--config.file=/etc/prometheus/prometheus.yaml', '--storage.tsdb.path=/prometheus']
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - ../monitoring/prometheus.yaml:/etc/prometheus/prometheus.yaml:ro
      - ../helm/queen-ts/files/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
      - shared:/shared:ro
  grafana:
    profiles: [monitoring]
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    # Anybody who reaches it may look, and nobody can sign in.
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_AUTH_DISABLE_LOGIN_FORM: 'true'
      GF_AUTH_BASIC_ENABLED: 'false'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/queen-ts.json
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - ../monitoring/grafana/datasource.yaml:/etc/grafana/provisioning/datasources/queen-ts.yaml:ro
      - ../monitoring/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/queen-ts.yaml:ro
      - ../helm/queen-ts/files/dashboard.json:/etc/grafana/dashboards/queen-ts.json:ro

volumes:
  prometheus:
  queen-1:
  queen-2:
  queen-3:
  shared:
