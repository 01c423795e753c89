/** The configuration of nodes and clients in an endurance run. */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BUCKET } from "../../foreign/s3/server.js";
import { command } from "../commands.js";
import { PORT } from "../node.js";

type Settings = { readonly [name: string]: string };

export const RETENTION_MS = 300_000;
export const TOMBSTONE_RETENTION_MS = 120_000;
export const REGISTRY_PORT = 8081;
/** Nodes listen on these ports on loopback, and reach each other through relay.ts. */
export const RELAYED_PORTS = { REPLICATION: 9091, CONTROLLER: 9093 } as const;

/** Shortens all periods that default to days to a few minutes. */
export const SHORT_PERIODS: Settings = {
  "log.retention.ms": String(RETENTION_MS),
  "log.retention.check.interval.ms": "15000",
  "remote.log.manager.task.interval.ms": "5000",
  "kontiki.remote.log.delete.delay.ms": "60000",
  "log.roll.ms": "60000",
  "kontiki.log.scrub.interval.ms": "60000",
  "log.cleaner.delete.retention.ms": String(TOMBSTONE_RETENTION_MS),
  "offsets.retention.minutes": "5",
  "offsets.retention.check.interval.ms": "30000",
  "producer.id.expiration.ms": "180000",
  "transactional.id.expiration.ms": "180000",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "30000",
};

export interface Secrets {
  readonly directory: string;
  readonly ca: string;
  readonly passwords: { readonly admin: string; readonly app: string };
}

/** Writes the certificates, and the client configurations admin.properties and app.properties. */
export async function writeSecrets(directory: string, hosts: readonly string[]): Promise<Secrets> {
  const path = (name: string) => join(directory, name);
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30".split(" ");
  await command("openssl", [...request, "-subj", "/CN=ca", "-keyout", path("ca.key"), "-out", path("ca.pem")]);
  await command("openssl", [
    ...[...request, "-subj", "/CN=node", "-CA", path("ca.pem"), "-CAkey", path("ca.key"), "-extensions", "usr_cert"],
    ...["-addext", `subjectAltName=${hosts.map((host) => `IP:${host}`).join(",")}`],
    ...["-keyout", path("node.key"), "-out", path("node.crt")],
  ]);
  const read = (name: string) => readFileSync(path(name), "utf8");
  writeFileSync(path("node.pem"), read("node.key") + read("node.crt"));

  const passwords = { admin: randomBytes(12).toString("hex"), app: randomBytes(12).toString("hex") };
  for (const [user, password] of Object.entries(passwords)) {
    const module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    const lines = [
      `bootstrap.servers=${hosts.map((host) => `${host}:${PORT}`).join(",")}`,
      "security.protocol=SASL_SSL",
      "sasl.mechanism=SCRAM-SHA-512",
      `sasl.jaas.config=${module} required username="${user}" password="${password}";`,
      `ssl.truststore.location=${path("ca.pem")}`,
      "ssl.truststore.type=PEM",
    ];
    writeFileSync(path(`${user}.properties`), `${lines.join("\n")}\n`);
  }
  return { directory, ca: read("ca.pem"), passwords };
}

/** The listeners and security are those that the chart renders for values-production.yaml. */
export function nodeSettingsFor(host: string, { directory, passwords }: Secrets): Settings {
  const { REPLICATION, CONTROLLER } = RELAYED_PORTS;
  return {
    listeners: `SASL_SSL://${host}:${PORT},REPLICATION://127.0.0.1:${REPLICATION},CONTROLLER://127.0.0.1:${CONTROLLER}`,
    "advertised.listeners": `SASL_SSL://${host}:${PORT},REPLICATION://${host}:${REPLICATION}`,
    "listener.security.protocol.map": "SASL_SSL:SASL_SSL,REPLICATION:SSL,CONTROLLER:SSL",
    "inter.broker.listener.name": "REPLICATION",
    "listener.name.replication.ssl.client.auth": "required",
    "kontiki.nodes.only.listeners": "REPLICATION",
    "ssl.keystore.location": join(directory, "node.pem"),
    "ssl.truststore.location": join(directory, "ca.pem"),
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kontiki.admin.user": "admin",
    "kontiki.admin.password": passwords.admin,
    "kontiki.schemas.listener": `${host}:${REGISTRY_PORT}`,
    "remote.log.storage.url": `s3://${BUCKET}/endurance`,
    "auto.create.topics.enable": "false",
    // Small files, so that there are as many segments and snapshots as in a much older cluster.
    "log.segment.bytes": String(1 << 20),
    "offsets.topic.segment.bytes": String(1 << 20),
    "transaction.state.log.segment.bytes": String(1 << 20),
    "share.coordinator.state.topic.segment.bytes": String(1 << 20),
    "kontiki.quorum.segment.bytes": String(1 << 17),
    "kontiki.quorum.snapshot.entries": "300",
  };
}
