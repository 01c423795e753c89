/**
 * The ZooKeeper settings of Apache Kafka 3.9, which Kafka 4 removed. A KRaft configuration may still contain them. In
 * Raft mode even the security settings are ignored, since no ZooKeeper connection is made.
 */
import type { BrokerSetting } from "./setting-layers.js";

// prettier-ignore
const SETTINGS = [
  { name: "control.plane.listener.name", type: "string", default: null, use: "applied", notEmpty: true },
  { name: "zookeeper.clientCnxnSocket", type: "string", default: null, use: "guard" },
  { name: "zookeeper.connect", type: "string", default: null, use: "applied", notEmpty: true },
  { name: "zookeeper.connection.timeout.ms", type: "int", default: null, use: "none" },
  { name: "zookeeper.max.in.flight.requests", type: "int", default: "10", use: "applied", min: 1 },
  { name: "zookeeper.session.timeout.ms", type: "int", default: "18000", use: "applied", min: 1 },
  { name: "zookeeper.set.acl", type: "boolean", default: "false", use: "guard" },
  { name: "zookeeper.ssl.cipher.suites", type: "list", default: null, use: "guard" },
  { name: "zookeeper.ssl.client.enable", type: "boolean", default: "false", use: "guard" },
  { name: "zookeeper.ssl.crl.enable", type: "boolean", default: "false", use: "guard" },
  { name: "zookeeper.ssl.enabled.protocols", type: "list", default: null, use: "guard" },
  { name: "zookeeper.ssl.endpoint.identification.algorithm", type: "string", default: "HTTPS", use: "guard" },
  { name: "zookeeper.ssl.keystore.location", type: "string", default: null, use: "guard" },
  { name: "zookeeper.ssl.keystore.password", type: "password", default: null, use: "guard" },
  { name: "zookeeper.ssl.keystore.type", type: "string", default: null, use: "guard" },
  { name: "zookeeper.ssl.ocsp.enable", type: "boolean", default: "false", use: "guard" },
  { name: "zookeeper.ssl.protocol", type: "string", default: "TLSv1.2", use: "guard" },
  { name: "zookeeper.ssl.truststore.location", type: "string", default: null, use: "guard" },
  { name: "zookeeper.ssl.truststore.password", type: "password", default: null, use: "guard" },
  { name: "zookeeper.ssl.truststore.type", type: "string", default: null, use: "guard" },
] as const satisfies readonly Omit<BrokerSetting, "coordinator" | "update">[];

export type ZooKeeperRow = (typeof SETTINGS)[number];

export const ZOOKEEPER_SETTINGS: readonly BrokerSetting[] = SETTINGS.map((setting) => ({
  ...setting,
  update: "read-only",
  coordinator: "zookeeper",
}));
