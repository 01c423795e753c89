# Three nodes on one machine, each with a volume. Build the image first: see docs/start/docker.md.
# Clients on the host use localhost:9092 to 9094, and containers of this network use kafka-1:9092 to kafka-3:9092.
# There is no authentication, so the ports are published on the loopback address only.
x-settings: &settings
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:19093,2@kafka-2:19093,3@kafka-3:19093
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:19093,HOST://:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL

services:
  kafka-1:
    image: kontiki
    stop_grace_period: 1m
    ports: ["127.0.0.1:9092:19092"]
    volumes: ["kafka-1:/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:9092,HOST://localhost:9092
  kafka-2:
    image: kontiki
    stop_grace_period: 1m
    ports: ["127.0.0.1:9093:19092"]
    volumes: ["kafka-2:/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:9092,HOST://localhost:9093
  kafka-3:
    image: kontiki
    stop_grace_period: 1m
    ports: ["127.0.0.1:9094:19092"]
    volumes: ["kafka-3:/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:9092,HOST://localhost:9094

volumes:
  kafka-1:
  kafka-2:
  kafka-3:
