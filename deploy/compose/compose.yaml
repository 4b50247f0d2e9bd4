# Three nodes on one machine. Needs QUEEN_RAFT_TOKEN in `.env` beside this file (see env.example):
#   docker compose -f deploy/compose/compose.yaml up --build -d
# Any node answers any request: http://localhost:6632, :6633, :6634. Only this machine reaches them.
# jwt.yaml, tls.yaml and peer-tls.yaml add authentication and TLS.

name: queen-ts

x-node:
  &node # No `image`: services are built in parallel, and would collide on a shared tag. They share their layers.
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # A node needs at most 25 s: it hands over what it has in memory and its leadership, and answers what waits.
  stop_grace_period: 30s
  ulimits:
    nofile: 65536

x-environment: &environment
  QUEEN_RAFT_REPLICATOR: raft
  QUEEN_RAFT_PEERS: 1=queen-1:7400/queen-1:6632,2=queen-2:7400/queen-2:6632,3=queen-3:7400/queen-3:6632
  QUEEN_RAFT_LISTEN: 0.0.0.0:7400
  QUEEN_RAFT_TOKEN: ${QUEEN_RAFT_TOKEN:?put a long random QUEEN_RAFT_TOKEN into deploy/compose/.env (see env.example)}

services:
  queen-1:
    <<: *node
    hostname: queen-1
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '1'
    ports: ['127.0.0.1:6632:6632']
    volumes: ['queen-1:/data']
  queen-2:
    <<: *node
    hostname: queen-2
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '2'
    ports: ['127.0.0.1:6633:6632']
    volumes: ['queen-2:/data']
  queen-3:
    <<: *node
    hostname: queen-3
    environment:
      <<: *environment
      QUEEN_RAFT_NODE_ID: '3'
    ports: ['127.0.0.1:6634:6632']
    volumes: ['queen-3:/data']

volumes:
  queen-1:
  queen-2:
  queen-3:
