# HTTPS on the client ports.
# Add it to COMPOSE_FILE after compose.yaml (../README.md).

x-node: &node
  environment:
    QUEEN_TLS_CERT: /run/secrets/tls.crt
    QUEEN_TLS_KEY: /run/secrets/tls.key
  secrets: [tls.crt, tls.key]

services:
  queen-1: *node
  queen-2: *node
  queen-3: *node

secrets:
  tls.crt:
    file: ./secrets/tls.crt
  tls.key:
    file: ./secrets/tls.key
