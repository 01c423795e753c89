/** Which settings leave a listener that bypasses authentication. */
import { expect, test } from "vitest";
import {
  authenticatesClients,
  unauthenticatedListeners,
} from "../../../src/protocol/security/unauthenticated-listeners.js";

type Values = { readonly [name: string]: string };

const protocols = (client: string, inner: string, controller = "SSL") => ({
  "listener.security.protocol.map": `client: ${client}, INNER:${inner},CONTROLLER:${controller}`,
});
const SECURE: Values = {
  listeners: "CLIENT://:9092,inner://:9091,CONTROLLER://:9093",
  "controller.listener.names": "CONTROLLER",
  "inter.broker.listener.name": "INNER",
  ...protocols("SASL_SSL", "SASL_SSL"),
};
const TLS_INSIDE = protocols("SASL_SSL", "SSL");
const PLAIN_QUORUM = protocols("SASL_SSL", "SASL_SSL", "PLAINTEXT");
const BROKER = { listeners: "CLIENT://:9092,INNER://:9091" };
const ZOOKEEPER = { "kontiki.coordination": "zookeeper" };
const INNER_AUTH = "listener.name.inner.ssl.client.auth";
const ACCEPTS = "kontiki.controller.accepts";

function bypasses(values: Values) {
  const setting = (name: string) => values[name] ?? SECURE[name] ?? null;
  return authenticatesClients(setting) ? unauthenticatedListeners(setting) : [];
}

test.each<[string, string[], Values]>([
  ["SASL everywhere", [], {}],
  ["no authentication at all", [], protocols("SSL", "PLAINTEXT", "PLAINTEXT")],
  ["a plaintext listener", ["CLIENT"], protocols("PLAINTEXT", "SASL_PLAINTEXT")],
  ["TLS without client certificates", ["INNER"], TLS_INSIDE],
  ["optional certificates", ["INNER"], { ...TLS_INSIDE, [INNER_AUTH]: "requested" }],
  ["required certificates", [], { ...TLS_INSIDE, [INNER_AUTH]: "required" }],
  [
    "an exception from mTLS",
    ["INNER"],
    { ...protocols("SSL", "SSL"), "ssl.client.auth": "required", [INNER_AUTH]: "none" },
  ],
  ["a plaintext quorum", ["CONTROLLER"], PLAIN_QUORUM],
  ["a plaintext quorum, seen from a broker", ["CONTROLLER"], { ...PLAIN_QUORUM, ...BROKER }],
  [
    "a dedicated plaintext controller",
    ["CONTROLLER"],
    { ...PLAIN_QUORUM, "process.roles": "controller", "sasl.enabled.mechanisms": "PLAIN" },
  ],
  ["a quorum that is migrating to TLS", ["CONTROLLER"], { [ACCEPTS]: "PLAINTEXT,SSL" }],
  ["a quorum on a network that is declared private", ["CONTROLLER"], { ...PLAIN_QUORUM, [ACCEPTS]: "PLAINTEXT" }],
  ["ZooKeeper and TLS between brokers", [], { ...ZOOKEEPER, ...BROKER }],
  [
    "ZooKeeper and SASL without TLS",
    ["INNER"],
    { ...ZOOKEEPER, ...BROKER, ...protocols("SASL_SSL", "SASL_PLAINTEXT") },
  ],
  [
    "ZooKeeper and a plaintext control plane",
    ["CONTROLLER"],
    { ...ZOOKEEPER, ...PLAIN_QUORUM, "control.plane.listener.name": "CONTROLLER" },
  ],
])("with %s, the reported listeners are %j", (_, expected, values) => {
  expect(bypasses(values).map(({ listener }) => listener)).toEqual(expected);
});

test("the report states the permissions of an anonymous client, and the fix", () => {
  const acls = { ...TLS_INSIDE, "authorizer.class.name": "StandardAuthorizer" };
  const detail = (values: Values) => bypasses(values)[0]?.detail;
  expect(detail(TLS_INSIDE)).toContain(`with full permissions: set ${INNER_AUTH}=required`);
  expect(detail(acls)).toContain("that ACLs grant to User:ANONYMOUS or User:*");
  expect(detail({ ...acls, "super.users": "User:ANONYMOUS" })).toContain("with full permissions:");
  expect(detail({ ...acls, "allow.everyone.if.no.acl.found": "true" })).toContain("every resource without ACLs");
});
