/** How listener TLS settings become the effective configuration. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { nodeConfig } from "../../../src/node/config.js";
import { readSettings } from "../../../src/node/settings.js";
import { Authority, type Identity } from "../../protocol/security/certificates.js";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-tls-"));
afterAll(() => fs.rmSync(folder, { recursive: true }));
const authority = Authority.create();
const store = path.join(folder, "keystore.pem");
const truststore = path.join(folder, "truststore.pem");
const save = ({ key, chain }: Identity) => fs.writeFileSync(store, key + chain);
fs.writeFileSync(truststore, authority.certificate);

const GIVEN = {
  "node.id": "1",
  "process.roles": "broker,controller",
  "controller.quorum.voters": "1@localhost:9093",
  "controller.listener.names": "CONTROLLER",
  listeners: "SSL://localhost:9092,CONTROLLER://localhost:9093",
  "log.dirs": "/tmp/data",
  "ssl.keystore.location": store,
};

function listener(more: Readonly<Record<string, string>> = {}) {
  const { settings } = readSettings(new Map(Object.entries({ ...GIVEN, ...more })));
  const [first] = nodeConfig(settings).listeners;
  if (first?.security.tls == null) throw new Error("the first listener has TLS");
  return { ...first, tls: first.security.tls };
}

beforeEach(() => save(authority.issue({ subject: "CN=old" })));

describe("a listener with TLS", () => {
  test("has its protocol in the broker's registration, and applies its settings", () => {
    const { advertised, security, tls } = listener({
      "ssl.client.auth": "required",
      "ssl.truststore.location": truststore,
      "ssl.enabled.protocols": "TLSv1.3",
    });
    expect([advertised.protocol, security.protocol, tls.clients, tls.versions, tls.checksNames]).toEqual([
      "SSL",
      "SSL",
      "required",
      ["TLSv1.3"],
      true,
    ]);
    expect(security.principalOf("CN=alice,O=Example")).toEqual({ type: "User", name: "CN=alice,O=Example" });
  });

  test("principals come from the mapping rules, and a certificate that matches no rule is rejected", () => {
    const { security, tls } = listener({ "ssl.principal.mapping.rules": "RULE:^CN=(.*?),O=Example$/$1/" });
    expect(security.principalOf("CN=alice,O=Example")).toEqual({ type: "User", name: "alice" });
    expect(["CN=alice,O=Example", "CN=alice"].map((subject) => tls.admits?.(subject))).toEqual([true, false]);
    expect(() => listener({ "ssl.principal.mapping.rules": "RULE:a" })).toThrow("ssl.principal.mapping.rules: RULE:a");
  });

  test("ciphers can be given by their Java or OpenSSL names", () => {
    const suites = [
      "TLS_AES_256_GCM_SHA384",
      "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
      "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
      "TLS_RSA_WITH_AES_256_CBC_SHA",
      "ECDHE-RSA-AES256-SHA384",
      "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384",
    ];
    expect(listener({ "ssl.cipher.suites": suites.join() }).tls.ciphers).toBe(
      "TLS_AES_256_GCM_SHA384:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305:AES256-SHA:ECDHE-RSA-AES256-SHA384",
    );
  });

  test.each([
    [{ "ssl.keystore.location": "" }, "TLS requires a certificate"],
    [{ "ssl.client.auth": "required" }, "requires ssl.truststore.location"],
    [{ "ssl.enabled.protocols": "TLSv1.1" }, "older versions are not secure"],
    [{ "ssl.protocol": "SSLv3" }, "older versions are not secure"],
    [{ "ssl.cipher.suites": "TLS_RSA_WITH_ROT13" }, "not supported: remove from the list"],
    [{ "ssl.keystore.location": "/nowhere" }, "listener SSL: ssl.keystore.location: file /nowhere does not exist"],
  ])("does not start with %j", (more, told) => {
    expect(() => listener(more as unknown as Readonly<Record<string, string>>)).toThrow(told);
  });
});

describe("certificates change while a node runs", () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
  afterEach(() => void vi.useRealTimers());
  const wait = () => vi.setSystemTime(Date.now() + 6_000);

  test("a replaced JKS file is loaded, and a half-written one is not", () => {
    const jks = (name: string) => fs.readFileSync(path.join(__dirname, "../../fixtures/jks", name));
    fs.writeFileSync(store, jks("rsa.jks"));
    const { tls } = listener({ "ssl.keystore.password": "store-secret", "ssl.key.password": "key-secret" });
    const old = tls.current();
    fs.writeFileSync(store, jks("aliases.jks").subarray(0, 500));
    wait();
    expect([tls.current(), tls.state().wrong]).toEqual([old, expect.stringContaining("truncated")]);
    fs.writeFileSync(store, jks("aliases.jks"));
    wait();
    expect(tls.current().own?.chain).not.toBe(old.own?.chain);
  });

  test("new files are loaded, and invalid files leave the old certificates in use until they are fixed", () => {
    const { tls } = listener();
    const old = tls.current();
    wait();
    // The same object is returned, because the network layer caches what it builds from it.
    expect(tls.current()).toBe(old);

    const next = authority.issue({ subject: "CN=next", untilHours: 48 });
    save(next);
    wait();
    expect([tls.current().own?.chain, tls.state().wrong]).toEqual([next.chain, null]);
    expect(tls.state().untilMs).toBeGreaterThan(Date.now() + 47 * 3_600_000);

    fs.writeFileSync(store, next.key);
    wait();
    expect([tls.current().own?.chain, tls.state().wrong]).toEqual([
      next.chain,
      expect.stringContaining("no certificate found"),
    ]);
    fs.rmSync(store);
    wait();
    expect([tls.current().own?.chain, tls.state().wrong]).toEqual([
      next.chain,
      expect.stringContaining("does not exist"),
    ]);

    save(next);
    wait();
    expect([tls.current().own?.chain, tls.state().wrong]).toEqual([next.chain, null]);
  });
});
