# The Kafka port, for clients on this machine: 127.0.0.1:9092, :9093, :9094.
# For clients in other containers, advertise queen-1:9092, queen-2:9092 and queen-3:9092 instead.
# Add it to COMPOSE_FILE after compose.yaml (../README.md).

services:
  queen-1:
    environment:
      QUEEN_KAFKA_EMBEDDED: 'true'
      QUEEN_KAFKA_ADVERTISED_ADDR: 127.0.0.1:9092
    ports: ['127.0.0.1:9092:9092']
  queen-2:
    environment:
      QUEEN_KAFKA_EMBEDDED: 'true'
      QUEEN_KAFKA_ADVERTISED_ADDR: 127.0.0.1:9093
    ports: ['127.0.0.1:9093:9092']
  queen-3:
    environment:
      QUEEN_KAFKA_EMBEDDED: 'true'
      QUEEN_KAFKA_ADVERTISED_ADDR: 127.0.0.1:9094
    ports: ['127.0.0.1:9094:9092']
