/** The cost of TLS for clients and between brokers. Both systems use the same key type, version and cipher. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fullSpeed, readTopic, warmUp } from "../load.mjs";

/** A `configure` function for `Cluster.prepare`. Needs openssl. */
export function withTls(nodes) {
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
  return {
    client: { "security.protocol": "SSL", ...trust },
    broker: (id) => ({
      listeners: `SSL://${nodes.brokers[id - 1]},CONTROLLER://127.0.0.1:${nodes.controllerPorts[id - 1]}`,
      "advertised.listeners": `SSL://${nodes.brokers[id - 1]}`,
      "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "SSL",
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": path("node.pem"),
      ...trust,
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
