/** A release with the objects, names, user and layout of Bitnami's Kafka chart, and real Apache Kafka in its pods. */
import { dirname, join } from "node:path";
import { configured, POD_FILE } from "./bitnami.mjs";
import { apply, k, RELEASE } from "./cluster.mjs";
import { loadImage } from "./images.mjs";
import { fetchKafkaJars, withJava } from "./kafka-image.mjs";
import { NAMESPACE } from "./target.mjs";

export const KAFKA_VERSION = "3.9.2";
const IMAGE = `localhost/bitnami-kafka:${KAFKA_VERSION}`;
const LABELS = { "app.kubernetes.io/name": "kafka", "app.kubernetes.io/part-of": "kafka" };
const ITS_OWN = "app.kubernetes.io/part-of=kafka";

export async function loadKafkaImage() {
  const jars = await fetchKafkaJars(KAFKA_VERSION);
  const scripts = ["bitnami.mjs", "bitnami-pod.mjs"].map((file) => [`/app/${file}`, join(import.meta.dirname, file)]);
  await loadImage(IMAGE, (directory) =>
    withJava(directory, {
      files: { "/opt/kafka": jars, ...Object.fromEntries(scripts) },
      programs: { "/bin/cat": "/bin/cat" },
      entrypoint: ["/usr/bin/node", "/app/bitnami-pod.mjs"],
      user: "1001:1001",
    }),
  );
}

function poolObjects(pool, replicas, text) {
  const name = `${RELEASE}-${pool}`;
  const labels = { ...LABELS, "app.kubernetes.io/component": pool === "broker" ? pool : "controller-eligible" };
  const field = (variable, fieldPath) => ({ name: variable, valueFrom: { fieldRef: { fieldPath } } });
  const container = {
    name: "kafka",
    image: IMAGE,
    imagePullPolicy: "Never",
    env: [
      field("POD_NAME", "metadata.name"),
      field("POD_NAMESPACE", "metadata.namespace"),
      { name: "MIN_ID", value: pool === "broker" ? "100" : "0" },
    ],
    securityContext: {
      runAsUser: 1001,
      runAsGroup: 1001,
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
    },
    readinessProbe: { tcpSocket: { port: text.includes("listeners=CLIENT") ? 9092 : 9093 }, periodSeconds: 2 },
    volumeMounts: [
      { name: "data", mountPath: "/bitnami/kafka" },
      { name: "configmaps", mountPath: "/configmaps" },
      { name: "config", mountPath: dirname(POD_FILE) },
    ],
  };
  const spec = {
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 10,
    securityContext: { fsGroup: 1001, fsGroupChangePolicy: "Always", seccompProfile: { type: "RuntimeDefault" } },
    containers: [container],
    volumes: [
      { name: "configmaps", configMap: { name: `${name}-configuration` } },
      { name: "config", emptyDir: {} },
    ],
  };
  const claim = {
    metadata: { name: "data" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "2Gi" } } },
  };
  return [
    {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: `${name}-configuration`, labels },
      data: { "server.properties": text },
    },
    {
      ...{ apiVersion: "v1", kind: "Service", metadata: { name: `${name}-headless`, labels } },
      spec: { clusterIP: "None", publishNotReadyAddresses: true, selector: labels, ports: [{ port: 9092 }] },
    },
    {
      ...{ apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name, labels } },
      spec: {
        ...{
          replicas,
          serviceName: `${name}-headless`,
          podManagementPolicy: "Parallel",
          selector: { matchLabels: labels },
        },
        ...{ template: { metadata: { labels }, spec }, volumeClaimTemplates: [claim] },
      },
    },
  ];
}

/** @param more lines of its settings. With `brokers`, the controllers are only that. */
export async function installKafka({ controllers, brokers = 0, more }) {
  const text = (roles) => configured({ name: RELEASE, namespace: NAMESPACE, voters: controllers, roles, more });
  const selector = brokers === 0 ? LABELS : { ...LABELS, "app.kubernetes.io/component": "broker" };
  const items = [
    ...poolObjects("controller", controllers, text(brokers === 0 ? "controller,broker" : "controller")),
    ...(brokers === 0 ? [] : poolObjects("broker", brokers, text("broker"))),
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: RELEASE, labels: LABELS },
      spec: { selector, ports: [{ port: 9092 }] },
    },
  ];
  await apply({ apiVersion: "v1", kind: "List", items });
}

/** As `helm uninstall` does: the claims stay. */
export const uninstallKafka = () =>
  k("delete", "statefulset,service,configmap", "-l", ITS_OWN, "--cascade=foreground", "--timeout=120s");
