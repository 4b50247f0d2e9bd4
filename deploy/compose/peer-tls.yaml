# Mutual TLS between the nodes, which share a certificate for the name queen-ts-members.
# Add it to COMPOSE_FILE after compose.yaml (../README.md).

x-node: &node
  environment:
    QUEEN_RAFT_TLS_MODE: ${QUEEN_RAFT_TLS_MODE:-require}
    QUEEN_RAFT_TLS_SERVER_NAME: queen-ts-members
    QUEEN_RAFT_TLS_CERT: /run/secrets/peer.crt
    QUEEN_RAFT_TLS_KEY: /run/secrets/peer.key
    QUEEN_RAFT_TLS_CA: /run/secrets/ca.crt
  secrets: [peer.crt, peer.key, ca.crt]

services:
  queen-1: *node
  queen-2: *node
  queen-3: *node

secrets:
  peer.crt:
    file: ./secrets/peer.crt
  peer.key:
    file: ./secrets/peer.key
  ca.crt:
    file: ./secrets/ca.crt
