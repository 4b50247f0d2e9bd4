# Clients need a JWT that is signed with the shared secret.
# Add it to COMPOSE_FILE after compose.yaml (../README.md).

x-node: &node
  environment:
    QUEEN_ALLOW_ANONYMOUS: 'false'
    JWT_ENABLED: 'true'
    JWT_SECRET_FILE: /run/secrets/jwt-secret
  secrets: [jwt-secret]

services:
  queen-1: *node
  queen-2: *node
  queen-3: *node

secrets:
  jwt-secret:
    file: ./secrets/jwt-secret
