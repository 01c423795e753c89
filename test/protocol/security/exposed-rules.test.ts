/** Which settings expose the ACLs to anyone who can reach the controllers. */
import { expect, test } from "vitest";
import { exposureOf } from "../../../src/protocol/security/unauthenticated-controller-check.js";

const GUARDED = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
  "super.users": "User:admin",
};
const exposure = (more: { readonly [name: string]: string }) => {
  const settings: { readonly [name: string]: string | undefined } = { ...GUARDED, ...more };
  return exposureOf((name) => settings[name] ?? null);
};

test("a plaintext controller port is rejected, with the settings that secure it or explicitly allow it", () => {
  const found = exposure({});
  expect(found?.isRejected).toBe(true);
  expect(found?.why).toContain('"listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL"');
  expect(found?.why).toContain('"kontiki.controller.accepts=PLAINTEXT,SSL"');
  expect(found?.why).toContain("if only nodes can reach it, set kontiki.controller.accepts=PLAINTEXT");
});

test.each<[string, string, { readonly [name: string]: string }]>([
  ["CONTROLLER", "in small letters, with blanks", { "controller.listener.names": "controller" }],
  ["INNER", "the one of several that this node has", { listeners: "SASL_SSL://:9092,inner://:9094" }],
  ["OUTER", "the first of several, which a broker dials", { "controller.listener.names": "OUTER,INNER" }],
])("the controllers' listener is %s: %s", (name, _, settings) => {
  const map = "sasl_ssl : sasl_ssl, controller : plaintext, outer : plaintext, inner : plaintext";
  const all = { "controller.listener.names": "CONTROLLER, INNER", "listener.security.protocol.map": map, ...settings };
  expect(exposure(all)?.why).toContain(`listener ${name} can change them`);
  const closed = map.replace(`${name.toLowerCase()} : plaintext`, `${name.toLowerCase()} : ssl`);
  expect(exposure({ ...all, "listener.security.protocol.map": closed })).toBeNull();
});

test.each<[string, { readonly [name: string]: string }]>([
  ["there are no rules", { "authorizer.class.name": "" }],
  ["nodes show certificates", { "listener.security.protocol.map": "SASL_SSL:SASL_SSL, controller:ssl" }],
  ["somebody vouches for the port", { "kontiki.controller.accepts": "plaintext" }],
  ["everybody may do everything in any case", { "super.users": "User:admin;User:ANONYMOUS" }],
  ["ZooKeeper coordinates", { "controller.listener.names": "" }],
])("nothing is reported if %s", (_, settings) => {
  expect(exposure(settings)).toBeNull();
});

test.each<[string, { readonly [name: string]: string }]>([
  [
    "changes from one to the other",
    {
      "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:SSL",
      "kontiki.controller.accepts": "PLAINTEXT,SSL",
    },
  ],
  ["lets everybody in where no rule speaks, as Kafka does", { "allow.everyone.if.no.acl.found": "true" }],
])("a cluster that %s gets a warning but may start", (_, settings) => {
  expect(exposure(settings)).toMatchObject({ isRejected: false });
});

const MAP = "listener.security.protocol.map";
const SASL = {
  "authorizer.class.name": "",
  listeners: "SASL_SSL://:9092,CONTROLLER://:9093",
  "inter.broker.listener.name": "SASL_SSL",
};
const BROKER = { listeners: "SASL_SSL://:9092" };
const OPEN_REPLICATION = {
  listeners: "SASL_SSL://:9092,INNER://:9091,CONTROLLER://:9093",
  "inter.broker.listener.name": "INNER",
  [MAP]: "SASL_SSL:SASL_SSL,INNER:PLAINTEXT,CONTROLLER:SSL",
};

test.each<[string, RegExp, { readonly [name: string]: string }]>([
  ["a plaintext controller listener", /listener CONTROLLER accepts anyone.*accepts=PLAINTEXT;/, {}],
  ["remote plaintext controllers", /CONTROLLER/, { ...BROKER, "controller.quorum.voters": "1@localhost:1,2@k2:1" }],
  ["a host that only resembles loopback", /CONTROLLER/, { ...BROKER, "controller.quorum.voters": "1@127.example:1" }],
  [
    "a dedicated controller",
    /CONTROLLER/,
    { "process.roles": "controller", listeners: "CONTROLLER://:9093", "sasl.enabled.mechanisms": "PLAIN" },
  ],
  ["an open inter-broker listener", /inter-broker listener INNER.*accepts=PLAINTEXT,SSL/, OPEN_REPLICATION],
  [
    "an open client listener on loopback only",
    /CONTROLLER/,
    { listeners: `${SASL.listeners},PLAINTEXT://127.0.0.1:9094` },
  ],
  [
    "ZooKeeper mode without TLS",
    /RPC port next to listener SASL_PLAINTEXT/,
    { "kontiki.coordination": "zookeeper", listeners: "SASL_PLAINTEXT://:9092" },
  ],
])("with authenticated clients, %s stops the start", (_, why, settings) => {
  expect(exposure({ ...SASL, ...settings })).toEqual({ isRejected: true, why: expect.stringMatching(why) });
});

test.each<[string, { readonly [name: string]: string }]>([
  ["nodes use mTLS", { [MAP]: "SASL_SSL:SASL_SSL,CONTROLLER:SSL" }],
  ["the controller listens on loopback", { listeners: "SASL_SSL://:9092,CONTROLLER://[::1]:9093" }],
  ["its controllers are on loopback", { ...BROKER, "controller.quorum.voters": "1@localhost:1,2@127.0.0.2:1" }],
  ["the port is declared private", { "kontiki.controller.accepts": "PLAINTEXT" }],
  ["the cluster is being secured", { ...OPEN_REPLICATION, "kontiki.controller.accepts": "PLAINTEXT,SSL" }],
  ["a client listener is open anyway", { listeners: `${SASL.listeners},PLAINTEXT://:9094` }],
])("with authenticated clients, a node starts if %s", (_, settings) => {
  expect(exposure({ ...SASL, ...settings })).toBeNull();
});
