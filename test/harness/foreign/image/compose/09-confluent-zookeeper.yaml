version: "2"
services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.4.4
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
  kafka:
    image: confluentinc/cp-kafka:7.4.4
    depends_on: [zookeeper]
    ports: ["29092:29092"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: "false"
  setup:
    image: confluentinc/cp-kafka:7.4.4
    depends_on: [kafka]
    command: >
      bash -c 'cub kafka-ready -b kafka:9092 1 60 &&
      kafka-topics --create --bootstrap-server kafka:9092 --topic orders --partitions 3 --replication-factor 1 --config retention.ms=60000 &&
      echo first | kafka-console-producer --broker-list kafka:9092 --topic orders &&
      kafka-console-consumer --bootstrap-server kafka:9092 --topic orders --from-beginning --max-messages 1 | grep first'
