/** The cost of TLS for clients and between brokers. Both systems use the same key type, version and cipher. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fullSpeed, readTopic, warmUp } from "../load.mjs";

/** Creates certificates with openssl. Returns the settings of clients (`trust`) and of brokers (`identity`). */
function certificates(nodes) {
  const path = (name) => join(nodes.data, name);
  const certify = (name, options = "") => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    const args = `req -x509 ${key} -subj /CN=${name} -out ${name}.crt ${options}`.trim().split(" ");
    execFileSync("openssl", args, { cwd: nodes.data, stdio: "pipe" });
  };
  certify("ca");
  certify("node", "-CA ca.crt -CAkey ca.key -extensions usr_cert -addext subjectAltName=IP:127.0.0.1");
  writeFileSync(path("node.pem"), readFileSync(path("node.key"), "utf8") + readFileSync(path("node.crt"), "utf8"));
  const trust = {
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": path("ca.crt"),
    "ssl.enabled.protocols": "TLSv1.3",
    "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384",
  };
  return { trust, identity: { "ssl.keystore.type": "PEM", "ssl.keystore.location": path("node.pem"), ...trust } };
}

/** A `configure` function for `Cluster.prepare`. */
export function withTls(nodes) {
  const { trust, identity } = certificates(nodes);
  return {
    client: { "security.protocol": "SSL", ...trust },
    broker: (id) => ({
      listeners: `SSL://${nodes.brokers[id - 1]},CONTROLLER://127.0.0.1:${nodes.controllerPorts[id - 1]}`,
      "advertised.listeners": `SSL://${nodes.brokers[id - 1]}`,
      "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "SSL",
      ...identity,
    }),
  };
}

/** A `configure` function for a cluster with `Links`: SASL_SSL for clients, and mutual TLS between nodes. */
export function withSaslSsl(nodes) {
  const { trust, identity } = certificates(nodes);
  const [login, password] = ["org.apache.kafka.common.security.plain.PlainLoginModule required", randomUUID()];
  return {
    client: {
      "security.protocol": "SASL_SSL",
      "sasl.mechanism": "PLAIN",
      "sasl.jaas.config": `${login} username="bench" password="${password}";`,
      ...trust,
    },
    broker: () => ({
      "listener.security.protocol.map": "CLIENT:SASL_SSL,REPLICATION:SSL,CONTROLLER:SSL",
      "sasl.enabled.mechanisms": "PLAIN",
      "listener.name.client.plain.sasl.jaas.config": `${login} user_bench="${password}";`,
      "listener.name.replication.ssl.client.auth": "required",
      "listener.name.controller.ssl.client.auth": "required",
      ...identity,
    }),
  };
}

export async function tls(context) {
  for (const [name, configure] of [["plaintext"], ["TLS", withTls]])
    await context.measure(name, async () => {
      const cluster = await context.startCluster({ configure });
      try {
        await warmUp(context, cluster);
        const topic = await cluster.createTopic();
        const produce = await fullSpeed(cluster, {
          topic,
          "warmup-ms": context.pick(3000, 0),
          bytes: context.pick(500e6, 20e6),
        });
        const consume = await readTopic(cluster, { topic, "warm-topic": topic });
        return Object.entries({ produce, consume }).flatMap(([load, metrics]) =>
          metrics.map(([metric, ...rest]) => [`${load} ${metric}`, ...rest]),
        );
      } finally {
        await cluster.close();
      }
    });
}
