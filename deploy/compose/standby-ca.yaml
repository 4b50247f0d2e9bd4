# Makes a standby trust the private authority that signed its source's certificate.
# Add it to COMPOSE_FILE after standby.yaml (../README.md).

x-node: &node
  environment:
    QUEEN_LINK_SOURCE_CA: /run/secrets/source-ca.crt
  secrets: [source-ca.crt]

services:
  queen-1: *node
  queen-2: *node
  queen-3: *node

secrets:
  source-ca.crt:
    file: ./secrets/source-ca.crt
