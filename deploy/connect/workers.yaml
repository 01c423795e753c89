# Kafka Connect in distributed mode, for a secured release named kontiki in the same namespace.
# See docs/operate/kubernetes-connect.md. After you change the ConfigMap: kubectl rollout restart deployment/connect
apiVersion: v1
kind: ConfigMap
metadata:
  name: connect
data:
  worker.properties: |
    bootstrap.servers=kontiki.${env:CONNECT_NAMESPACE}.svc.cluster.local:9092
    group.id=connect-cluster
    config.storage.topic=connect-cluster-configs
    offset.storage.topic=connect-cluster-offsets
    status.storage.topic=connect-cluster-status
    key.converter=org.apache.kafka.connect.json.JsonConverter
    value.converter=org.apache.kafka.connect.json.JsonConverter
    # plugin.path=/opt/kafka/plugins

    # By default, the tasks of a replaced pod stay unassigned for five minutes.
    scheduled.rebalance.max.delay.ms=0

    # Connector configurations can also refer to these variables, which keeps passwords out of the config topic.
    config.providers=env
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.env.param.allowlist.pattern=CONNECT_.*

    rest.advertised.host.name=${env:CONNECT_POD_IP}
    rest.extension.classes=org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension

    # The clients of connectors do not inherit the worker's security settings.
    security.protocol=SASL_SSL
    ssl.truststore.type=PEM
    ssl.truststore.location=/etc/connect/ca.crt
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
      username="connect" password="${env:CONNECT_PASSWORD}";

    producer.security.protocol=SASL_SSL
    producer.ssl.truststore.type=PEM
    producer.ssl.truststore.location=/etc/connect/ca.crt
    producer.sasl.mechanism=SCRAM-SHA-512
    producer.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
      username="connect" password="${env:CONNECT_PASSWORD}";

    consumer.security.protocol=SASL_SSL
    consumer.ssl.truststore.type=PEM
    consumer.ssl.truststore.location=/etc/connect/ca.crt
    consumer.sasl.mechanism=SCRAM-SHA-512
    consumer.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
      username="connect" password="${env:CONNECT_PASSWORD}";

    admin.security.protocol=SASL_SSL
    admin.ssl.truststore.type=PEM
    admin.ssl.truststore.location=/etc/connect/ca.crt
    admin.sasl.mechanism=SCRAM-SHA-512
    admin.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
      username="connect" password="${env:CONNECT_PASSWORD}";
  rest-jaas.conf: |
    KafkaConnect {
      org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required
        file="/etc/connect/rest-users";
    };
  log4j2.properties: |
    appender.console.type=Console
    appender.console.name=console
    appender.console.layout.type=PatternLayout
    appender.console.layout.pattern=%d %p %X{connector.context}%m (%c{1})%n
    rootLogger.level=INFO
    rootLogger.appenderRef.console.ref=console
---
# Workers forward requests to each other. The policy does not affect `kubectl port-forward`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: connect
spec:
  podSelector: { matchLabels: { app: connect } }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: { matchLabels: { app: connect } } }]
      ports: [{ port: 8083 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: connect
spec:
  replicas: 2
  minReadySeconds: 10 # the port opens before the worker has joined its group
  selector: { matchLabels: { app: connect } }
  template:
    metadata:
      labels: { app: connect }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: connect } }
      containers:
        - name: connect
          image: docker.io/apache/kafka:4.3.1
          command:
            - java
            - -XX:MaxRAMPercentage=60
            - -XX:+ExitOnOutOfMemoryError
            - -Dlog4j2.configurationFile=/etc/connect/log4j2.properties
            - -Djava.security.auth.login.config=/etc/connect/rest-jaas.conf
            - -cp
            - /opt/kafka/libs/*
            - org.apache.kafka.connect.cli.ConnectDistributed
            - /etc/connect/worker.properties
          env:
            - { name: CONNECT_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: CONNECT_POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: CONNECT_PASSWORD, valueFrom: { secretKeyRef: { name: connect, key: password } } }
          ports: [{ name: rest, containerPort: 8083 }]
          readinessProbe: { tcpSocket: { port: rest }, periodSeconds: 5 } # /health requires the password
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/connect, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          projected:
            sources:
              - configMap: { name: connect }
              - secret: { name: connect, items: [{ key: rest-users, path: rest-users }] }
              # Mount only ca.crt, because the private key in this Secret authenticates as a Kontiki node.
              - secret: { name: kontiki-tls, items: [{ key: ca.crt, path: ca.crt }] }
        - { name: tmp, emptyDir: {} }
