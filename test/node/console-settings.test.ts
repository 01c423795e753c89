/** Console settings as users write them, and the settings that prevent a node from starting. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { consoleConfig } from "../../src/node/console/config.js";
import { principalsWithHostRules } from "../../src/node/console/node-console.js";
import { processConfig } from "../../src/node/process-config.js";
import { readSettings } from "../../src/node/settings.js";
import { Authority } from "../protocol/security/certificates.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-console-settings-"));
afterAll(() => rmSync(folder, { recursive: true }));
const authority = Authority.create();
const [node, own] = [authority.issue(), authority.issue()];
writeFileSync(join(folder, "node.pem"), node.key + node.chain);
writeFileSync(join(folder, "own.pem"), own.key + own.chain);

type Given = { readonly [name: string]: string };

/** @param protocols the security protocols of the listeners INNER (inter-broker) and OUTER */
function read(listener: string, protocols = "PLAINTEXT PLAINTEXT", more: Given = {}) {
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
    ...(protocols.includes("SSL") && { "ssl.keystore.location": join(folder, "node.pem") }),
    "kontiki.console.listener": listener,
    ...more,
  };
  return consoleConfig(processConfig(readSettings(new Map(Object.entries(given))).settings));
}

const OWN = { "kontiki.console.keystore.location": join(folder, "own.pem") };
const PROXY = { "kontiki.console.url": "https://tools.example.com/kafka" };
const ACLS = { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" };
const MUTUAL = { "listener.name.outer.ssl.client.auth": "required" };
const LOCAL = { listeners: "INNER://localhost:9091,OUTER://localhost:9092,CONTROLLER://localhost:9093" };
const through = (name: string) => ({ "kontiki.console.login.listener": name });

test("the console is disabled by default, and on a node that is not a broker", () => {
  expect(read("")).toBeNull();
  expect(read("8080", undefined, { "process.roles": "controller" })).toBeNull();
});

test.each<[string, string, Given, string]>([
  ["8080", "PLAINTEXT PLAINTEXT", ACLS, "http localhost 8080 INNER"],
  [":8080", "PLAINTEXT PLAINTEXT", {}, "http  8080 INNER"],
  ["HTTP://[::1]:8080/", "PLAINTEXT PLAINTEXT", {}, "http ::1 8080 INNER"],
  ["0.0.0.0:8080", "SSL SSL", {}, "https 0.0.0.0 8080 INNER"],
  [":8443", "PLAINTEXT SASL_SSL", {}, "https  8443 OUTER"],
  ["8080", "PLAINTEXT SASL_SSL", {}, "http localhost 8080 OUTER"],
  ["https://8443", "SASL_SSL SASL_SSL", {}, "https localhost 8443 OUTER"],
  [":8443", "SASL_SSL SASL_PLAINTEXT", {}, "https  8443 INNER"],
  [":8443", "SASL_SSL SASL_SSL", through("inner"), "https  8443 INNER"],
  [":8443", "SASL_SSL SASL_SSL", MUTUAL, "https  8443 INNER"],
  [":8443", "PLAINTEXT SASL_PLAINTEXT", OWN, "https  8443 OUTER"],
  ["http://:8080", "PLAINTEXT SASL_SSL", PROXY, "http  8080 OUTER"],
])("%s with listeners %s and %j is served as: %s", (text, protocols, more, expected) => {
  const { at, tls, listener } = read(text, protocols, more) ?? expect.fail();
  expect(`${tls === null ? "http" : "https"} ${at.host} ${at.port} ${listener.name}`).toBe(expected);
});

test("the console uses the listener's certificate, unless it has its own", () => {
  const keyOf = (more: Given) => read(":8443", "PLAINTEXT SASL_SSL", more)?.tls?.current().own?.key;
  expect([keyOf({}), keyOf(OWN)]).toEqual([node.key, own.key]);
});

test.each<[string, string, Given, string]>([
  ["true", "PLAINTEXT PLAINTEXT", {}, "has no port"],
  ["80800", "PLAINTEXT PLAINTEXT", {}, "is not a port"],
  ["ssl://:8080", "PLAINTEXT PLAINTEXT", {}, "must begin with https://"],
  ["host:8080/kafka", "PLAINTEXT PLAINTEXT", {}, "set the path in kontiki.console.url"],
  ["8080", "PLAINTEXT PLAINTEXT", { "kontiki.console.url": "example.com" }, "such as https://"],
  ["https://:8443", "PLAINTEXT PLAINTEXT", {}, "HTTPS requires a certificate"],
  ["http://:8080", "PLAINTEXT PLAINTEXT", OWN, "use https://"],
  [
    "8443",
    "PLAINTEXT PLAINTEXT",
    { "kontiki.console.keystore.location": "none.pem" },
    "kontiki.console.keystore.location: ",
  ],
  [":8080", "PLAINTEXT SASL_PLAINTEXT", {}, "passwords would cross the network"],
  ["http://:8080", "PLAINTEXT SASL_SSL", { "kontiki.console.url": "http://a" }, "passwords would cross the network"],
  ["8080", "PLAINTEXT SASL_SSL", through("INNER"), "INNER has no authentication"],
  ["8080", "PLAINTEXT SASL_SSL", through("CONTROLLER"), "is not among the broker's listeners: use OUTER"],
  ["8080", "PLAINTEXT SSL", MUTUAL, "authenticate with mTLS"],
  ["8080", "PLAINTEXT SASL_SSL", MUTUAL, "authenticate with mTLS"],
  [":8080", "PLAINTEXT PLAINTEXT", ACLS, "the permissions that ACLs grant to this node's address"],
  ["8080", "PLAINTEXT PLAINTEXT", { ...ACLS, ...PROXY }, "the permissions that ACLs grant to this node's address"],
  [":8080", "PLAINTEXT PLAINTEXT", LOCAL, "would expose the cluster beyond localhost"],
  ["8080", "PLAINTEXT PLAINTEXT", { "kontiki.console.changes": "off" }, "kontiki.console.changes=off"],
  ["8080", "PLAINTEXT PLAINTEXT", { "kontiki.console.readonly": "true" }, "might make the node less secure"],
])("%s with listeners %s and %j is rejected: %s", (text, protocols, more, why) => {
  expect(() => read(text, protocols, more)).toThrow(why);
});

test("users are blocked if host-based ACLs would grant them more access from the node's address", () => {
  const entries = [
    "allow read * User:anywhere",
    "allow read 10.0.0.9 User:elsewhere",
    "allow read 10.0.0.1 User:here",
    "allow read 0:0:0:0:0:0:0:1 User:loopback",
    "deny read * User:nowhere",
    "deny read 10.0.0.9 User:denied",
  ];
  const image = { configured: () => ["topic/literal/a"], config: () => new Map(entries.map((one) => [one, ""])) };
  expect([...principalsWithHostRules(image, ["10.0.0.1"])]).toEqual(["User:here", "User:loopback", "User:denied"]);
});
