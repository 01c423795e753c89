services:
  kafka:
    image: apache/kafka:4.0.0
    ports: ["19092:19092"]
    volumes:
      - ./server.properties:/mnt/shared/config/server.properties
      - data:/var/lib/kafka/data
    healthcheck:
      test: /opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:19092 || exit 1
volumes:
  data:
