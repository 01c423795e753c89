services:
  kafka:
    image: bitnami/kafka:3.7
    ports: ["9094:9094"]
    volumes:
      - ./secrets/kafka.keystore.pem:/opt/bitnami/kafka/config/certs/kafka.keystore.pem:ro
      - ./secrets/kafka.keystore.key:/opt/bitnami/kafka/config/certs/kafka.keystore.key:ro
      - ./secrets/kafka.truststore.pem:/opt/bitnami/kafka/config/certs/kafka.truststore.pem:ro
    environment:
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,SSL://:9094
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
      - KAFKA_TLS_TYPE=PEM
