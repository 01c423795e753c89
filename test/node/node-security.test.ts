/** Which peers the settings recognize as cluster nodes, and which settings prevent a node from starting. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { nodeConfig } from "../../src/node/config.js";
import { processConfig } from "../../src/node/process-config.js";
import type { NodeSecurity } from "../../src/node/security/inter-node-mtls.js";
import { readSettings } from "../../src/node/settings.js";
import { Authority } from "../protocol/security/certificates.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-node-security-"));
afterAll(() => rmSync(folder, { recursive: true }));

const authority = Authority.create();
const { key, chain } = authority.issue({ subject: "CN=node-1,O=Example" });
writeFileSync(join(folder, "node.pem"), key + chain);
writeFileSync(join(folder, "authorities.pem"), authority.certificate);

const CERTIFICATES = {
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": join(folder, "node.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": join(folder, "authorities.pem"),
};
const MAP = "listener.security.protocol.map";
const NODE = {
  "node.id": "1",
  "process.roles": "broker,controller",
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.voters": "1@10.0.0.1:9093",
  listeners: "PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
  "log.dirs": folder,
};

function securityOf(settings: { readonly [name: string]: string }): NodeSecurity | null {
  return nodeConfig(readSettings(new Map(Object.entries({ ...NODE, ...settings }))).settings).nodeSecurity;
}

const SECURE = { ...CERTIFICATES, [MAP]: "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL" };

describe("a peer", () => {
  test("is a node if its certificate has the same principal as this node's certificate", () => {
    const security = securityOf(SECURE);
    expect(security?.isNode("CN=node-1,O=Example")).toBe(true);
    for (const other of [null, "", "CN=node-2,O=Example", "CN=node-1", "cn=node-1,o=example"])
      expect(security?.isNode(other)).toBe(false);
  });

  test("is a node if the principal mapping rules give it this node's principal", () => {
    const security = securityOf({ ...SECURE, "ssl.principal.mapping.rules": "RULE:^CN=node-.*$/node/,DEFAULT" });
    expect(security?.isNode("CN=node-2,O=Example")).toBe(true);
    expect(security?.isNode("CN=alice,O=Example")).toBe(false);
  });

  test("is a node if super.users names it", () => {
    const security = securityOf({ ...SECURE, "super.users": "User:CN=node-2,O=Example;User:admin" });
    expect(security?.isNode("CN=node-2,O=Example")).toBe(true);
    expect(security?.isNode("CN=node-3,O=Example")).toBe(false);
  });

  test("is a node if super.users has its name in the format of earlier builds", () => {
    const security = securityOf({ ...SECURE, "super.users": "User:CN=node=2,O=Example" });
    expect(security?.isNode(String.raw`CN=node\=2,O=Example`)).toBe(true);
    expect(security?.isNode("CN=node-2,O=Example")).toBe(false);
  });
});

describe("the controller listener", () => {
  test("accepts and opens connections with its configured protocol", () => {
    expect(securityOf({})).toBeNull();
    expect(securityOf(SECURE)?.accepts).toEqual({ plaintext: false, tls: true });
    expect(securityOf(SECURE)?.serving.clients).toBe("required");
    expect(securityOf(SECURE)?.dialling("kafka-2")?.name).toBe("kafka-2");
  });

  test("accepts both protocols during a migration, and connects with its configured protocol", () => {
    const both = { "kontiki.controller.accepts": "plaintext, SSL" };
    expect(securityOf({ ...SECURE, ...both })?.accepts).toEqual({ plaintext: true, tls: true });
    const before = securityOf({ ...CERTIFICATES, ...both });
    expect(before?.accepts).toEqual({ plaintext: true, tls: true });
    expect(before?.dialling("kafka-2")).toBeNull();
  });

  test("of brokers on ZooKeeper has the same security as the inter-broker listener", () => {
    const settings = {
      "kontiki.coordination": "zookeeper",
      "zookeeper.connect": "10.0.0.1:2181",
      "broker.id": "1",
      listeners: "INNER://10.0.0.1:9092",
      "log.dirs": folder,
      ...CERTIFICATES,
    };
    const of = (more: object) =>
      processConfig(readSettings(new Map(Object.entries({ ...settings, ...more }))).settings).nodeSecurity;
    expect(of({ [MAP]: "INNER:PLAINTEXT" })).toBeNull();
    expect(of({ [MAP]: "INNER:SSL" })?.accepts).toEqual({ plaintext: false, tls: true });
  });
});

const GUARDED = { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" };

test.each<[string, { readonly [name: string]: string }, RegExp]>([
  [
    "SASL between controllers",
    { ...CERTIFICATES, [MAP]: "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL" },
    /use CONTROLLER:SSL/,
  ],
  ["TLS without a certificate", { [MAP]: "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL" }, /ssl\.keystore/],
  [
    "a port that does not take what the nodes speak",
    { ...SECURE, "kontiki.controller.accepts": "PLAINTEXT" },
    /add SSL/,
  ],
  ["a protocol that is none", { "kontiki.controller.accepts": "TLS" }, /must be one of PLAINTEXT, SSL/],
  [
    "rules of access beside a port that is open to all",
    GUARDED,
    /use CONTROLLER:SSL .* or kontiki\.controller\.accepts=PLAINTEXT/,
  ],
])("%s does not start", (_, settings, says) => {
  expect(() => securityOf(settings)).toThrow(says);
});

test("ACLs allow a plaintext controller listener on loopback, or if the operator explicitly accepts it", () => {
  const voters = { "controller.quorum.voters": "1@127.0.0.1:9093" };
  const listeners = "PLAINTEXT://10.0.0.1:9092,CONTROLLER://127.0.0.1:9093";
  expect(securityOf({ ...GUARDED, ...voters, listeners })).toBeNull();
  expect(securityOf({ ...GUARDED, "kontiki.controller.accepts": "PLAINTEXT" })).toBeNull();
});

describe("a listener in kontiki.nodes.only.listeners", () => {
  const RESTRICTED = {
    ...NODE,
    ...CERTIFICATES,
    listeners: "REPLICATION://10.0.0.1:9091,CONTROLLER://10.0.0.1:9093",
    [MAP]: "REPLICATION:SSL,CONTROLLER:SSL",
    "ssl.client.auth": "required",
    "kontiki.nodes.only.listeners": "replication",
  };
  function admitted(more: { readonly [name: string]: string }): readonly string[] {
    const { listeners } = nodeConfig(readSettings(new Map(Object.entries({ ...RESTRICTED, ...more }))).settings);
    return ["node-1", "node-2", "alice"].filter((name) => listeners[0]?.security.tls?.admits?.(`CN=${name},O=Example`));
  }

  test("accepts nodes, and rejects other certificates from the same CA", () => {
    expect(admitted({ "kontiki.nodes.only.listeners": "" })).toEqual(["node-1", "node-2", "alice"]);
    expect(admitted({})).toEqual(["node-1"]);
    expect(admitted({ "super.users": "User:CN=node-2,O=Example" })).toEqual(["node-1", "node-2"]);
  });

  test("its own certificate is a super user without an authorizer, like the administrator", () => {
    const given = { ...RESTRICTED, "kontiki.admin.user": "admin", "kontiki.admin.password": "secret" };
    const { isSuperUser } = nodeConfig(readSettings(new Map(Object.entries(given))).settings);
    const names = ["admin", "CN=node-1,O=Example", "CN=alice,O=Example", "alice"];
    expect(names.filter((name) => isSuperUser(`User:${name}`))).toEqual(names.slice(0, 2));
  });

  test("accepts the node's own subject even if no mapping rule matches it", () => {
    expect(admitted({ "ssl.principal.mapping.rules": "RULE:^CN=(alice),.*$/$1/" })).toEqual(["node-1"]);
  });

  test("prevents the start if the restriction cannot be enforced", () => {
    expect(() => admitted({ "kontiki.nodes.only.listeners": "REPLICA" })).toThrow("REPLICA must be an SSL listener");
    expect(() => admitted({ [MAP]: "REPLICATION:PLAINTEXT,CONTROLLER:SSL" })).toThrow("must be an SSL listener");
    expect(() => admitted({ "ssl.client.auth": "requested" })).toThrow("replication.ssl.client.auth=required");
  });
});

test("a peer with an empty subject is a node only by its alternative names", () => {
  const own = authority.issue({ subject: [], names: ["node-1", "localhost"], addresses: [] });
  const file = join(folder, "no-subject.pem");
  writeFileSync(file, own.key + own.chain);
  const security = securityOf({ ...SECURE, "ssl.keystore.location": file, "super.users": "User:DNS:node-2" });
  expect(security?.isNode("", ["DNS:localhost", "DNS:node-1"])).toBe(true);
  expect(security?.isNode("", ["DNS:node-2"])).toBe(true);
  for (const names of [[], ["DNS:localhost"], ["DNS:shop"]]) expect(security?.isNode("", names)).toBe(false);
});
