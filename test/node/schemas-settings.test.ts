/**
 * Settings of the schema registry's listener: which prevent a node from starting, and which requests the listener
 * accepts.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { processConfig } from "../../src/node/process-config.js";
import { registryConfig } from "../../src/node/schemas/registry-listener-config.js";
import { browserRejection } from "../../src/node/schemas/origin-checks.js";
import { hasRegistry } from "../../src/node/schemas/registry-enabled-check.js";
import { readSettings } from "../../src/node/settings.js";
import { readAuthorization } from "../../src/protocol/security/sasl/http-authorization-header.js";
import { Authority } from "../protocol/security/certificates.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-schemas-settings-"));
afterAll(() => rmSync(folder, { recursive: true }));
const authority = Authority.create();
const identity = authority.issue();
writeFileSync(join(folder, "node.pem"), identity.key + identity.chain);

type Given = { readonly [name: string]: string };

const KEYSTORE = { "ssl.keystore.location": join(folder, "node.pem") };
const LOCAL = { listeners: "INNER://localhost:9091,OUTER://localhost:9092,CONTROLLER://localhost:9093" };
const certificates = (of: string, how = "required") => ({ [`listener.name.${of}.ssl.client.auth`]: how });
const through = (name: string) => ({ "kontiki.schemas.login.listener": name });

/** @param protocols the security protocols of the listeners INNER (inter-broker) and OUTER */
function node(listener: string, protocols = "PLAINTEXT PLAINTEXT", more: Given = {}) {
  const [inner, outer] = protocols.split(" ");
  const given = {
    "node.id": "1",
    "process.roles": "broker,controller",
    "controller.quorum.voters": "1@localhost:9093",
    "controller.listener.names": "CONTROLLER",
    listeners: "INNER://:9091,OUTER://:9092,CONTROLLER://localhost:9093",
    "inter.broker.listener.name": "INNER",
    "listener.security.protocol.map": `INNER:${inner},OUTER:${outer},CONTROLLER:PLAINTEXT`,
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "ssl.truststore.certificates": authority.certificate,
    ...(protocols.includes("SSL") && KEYSTORE),
    "kontiki.schemas.listener": listener,
    ...more,
  };
  return processConfig(readSettings(new Map(Object.entries(given))).settings);
}

test("the listener is disabled by default, and on a node that is not a broker", () => {
  expect(hasRegistry(node(""))).toBe(false);
  expect(hasRegistry(node("8081", undefined, { "process.roles": "controller" }))).toBe(false);
  expect(hasRegistry(node("8081"))).toBe(true);
});

test.each<[string, string, Given, string]>([
  ["8081", "PLAINTEXT PLAINTEXT", LOCAL, "http localhost OUTER"],
  [":8081", "SSL PLAINTEXT", {}, "http  OUTER"],
  [":8081", "PLAINTEXT SSL", {}, "https  OUTER none"],
  ["http://:8081", "PLAINTEXT SSL", {}, "http  OUTER"],
  [":8081", "PLAINTEXT SASL_SSL", {}, "https  OUTER none"],
  ["8081", "PLAINTEXT SASL_SSL", {}, "http localhost OUTER"],
  ["8081", "PLAINTEXT SASL_SSL", certificates("outer"), "https localhost OUTER required"],
  ["8081", "PLAINTEXT SSL", certificates("outer", "requested"), "https localhost OUTER requested"],
  [":8081", "SSL PLAINTEXT", certificates("inner"), "https  INNER required"],
  [":8081", "SASL_SSL PLAINTEXT", {}, "https  INNER none"],
  [":8081", "SASL_SSL SASL_SSL", through("inner"), "https  INNER none"],
  [":8081", "PLAINTEXT SASL_PLAINTEXT", { ...KEYSTORE, "ssl.client.auth": "required" }, "https  OUTER none"],
])("%s with listeners %s and %j is served as: %s", (text, protocols, more, expected) => {
  const { at, tls, listener } = registryConfig(node(text, protocols, more));
  expect(`${tls === null ? "http" : "https"} ${at.host} ${listener.name} ${tls?.clients ?? ""}`.trim()).toBe(expected);
});

test.each<[string, string, Given, string]>([
  ["http://:8081", "PLAINTEXT SASL_SSL", {}, "passwords would cross the network in plain text"],
  [
    ":8081",
    "PLAINTEXT SASL_PLAINTEXT",
    {},
    "authentication requires HTTPS, which requires a certificate: set ssl.keystore.location",
  ],
  ["http://8081", "PLAINTEXT SSL", certificates("outer"), "authenticate with certificates, which requires TLS"],
  [":8081", "PLAINTEXT SASL_SSL", through("inner"), "would bypass the authentication of other listeners: use OUTER"],
  [":8081", "PLAINTEXT PLAINTEXT", through("other"), "is not among the broker's listeners: use OUTER or INNER"],
  [":8081", "PLAINTEXT PLAINTEXT", LOCAL, "would be exposed beyond localhost"],
  ["https://8081", "PLAINTEXT PLAINTEXT", {}, "HTTPS requires a certificate"],
  ["host:8081/registry", "PLAINTEXT PLAINTEXT", {}, "has a path"],
  ["true", "PLAINTEXT PLAINTEXT", {}, "has no port"],
])("%s with listeners %s and %j prevents startup: %s", (text, protocols, more, expected) => {
  expect(() => registryConfig(node(text, protocols, more))).toThrow(expected);
});

const BROWSER = { "user-agent": "Mozilla/5.0" };

test.each<["loopback" | "network" | "tls", Given, boolean]>([
  ["loopback", { host: "localhost:8081" }, true],
  ["loopback", { host: "[::1]:8081", "sec-fetch-site": "none", ...BROWSER }, true],
  ["loopback", { host: "host.docker.internal:8081" }, true],
  ["loopback", { host: "schema-registry:8081" }, true],
  ["loopback", { host: "b1.example.com" }, true],
  ["loopback", { host: "page.example:8081" }, false],
  ["loopback", { host: "page.example.:8081" }, false],
  ["loopback", { host: "localhost:8081", origin: "http://localhost:3000" }, false],
  ["loopback", { host: "localhost:8081", origin: "null" }, false],
  ["loopback", { host: "localhost:8081", "sec-fetch-site": "cross-site" }, false],
  ["network", { host: "balancer.example:8081" }, true],
  ["network", { host: "page.example:8081", ...BROWSER }, false],
  ["tls", { host: "balancer.example", ...BROWSER }, true],
  ["tls", { host: "balancer.example", origin: "https://page.example" }, false],
])("on %s, a request with %j is accepted: %s", (where, headers, isTaken) => {
  const site = { hasTls: where === "tls", isLoopback: where === "loopback", names: ["b1.example.com"] };
  expect(browserRejection(site, { headers }) === null).toBe(isTaken);
});

const basic = (text: string) => `Basic ${Buffer.from(text).toString("base64")}`;

test.each<readonly [string, object | null]>([
  [basic("alice:a:b wörd"), { user: "alice", password: "a:b wörd" }],
  ["bearer a.b-c_d", { token: "a.b-c_d" }],
  ...["alice", "alice:", ":secret", "alice\0secret", `a:${"x".repeat(5_000)}`].map(
    (text) => [basic(text), null] as const,
  ),
  ...["", "Basic", "Bearer ", "Basic /w==", "Digest abc"].map((header) => [header, null] as const),
])("Authorization header %# is parsed or rejected", (header, expected) =>
  expect(readAuthorization(header)).toEqual(expected),
);
