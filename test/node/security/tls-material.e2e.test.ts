/** Keys and certificates in the formats that users have, and the error for each kind of mistake. */
import { execFileSync, spawnSync } from "node:child_process";
import { createPrivateKey, X509Certificate } from "node:crypto";
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import * as tls from "node:tls";
import { afterAll, describe, expect, test } from "vitest";
import { readJks } from "../../../src/node/security/jks.js";
import { materialOf, readTlsSource } from "../../../src/node/security/tls-material.js";
import { Authority, pkcs12 } from "../../protocol/security/certificates.js";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-stores-"));
afterAll(() => fs.rmSync(folder, { recursive: true }));

let count = 0;
function file(content: string | Uint8Array): string {
  const name = path.join(folder, `store-${++count}`);
  fs.writeFileSync(name, content);
  return name;
}

const read = (settings: Readonly<Record<string, string>>) =>
  materialOf(
    readTlsSource((name) => settings[name] ?? null),
    Date.now(),
  );

const root = Authority.create("Root");
const middle = root.below("Middle");
const below = middle.below("Below");
const one = below.issue({ subject: "CN=one" });
const rsaRoot = Authority.create("RSA root", { key: "rsa" });
const rsa = rsaRoot.issue({ key: "rsa", subject: "CN=rsa" });
const subjects = (pem = "") =>
  (pem.match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g) ?? []).map((text) => new X509Certificate(text).subject);

/** Converts a key to the encoding `type`. */
const keyAs = (pem: string, type: "pkcs1" | "pkcs8" | "sec1", passphrase?: string) =>
  createPrivateKey(pem)
    .export({
      type: type as "pkcs8",
      format: "pem",
      ...(passphrase !== undefined && { cipher: "aes-256-cbc", passphrase }),
    })
    .toString();

describe("key stores in PEM", () => {
  const parts = one.chain.match(/-----BEGIN[^]*?-----END CERTIFICATE-----\n/g) ?? [];
  const reversed = [...parts].reverse().join("");
  test.each([
    ["key, then chain", one.key + one.chain],
    ["chain, then key", one.chain + one.key],
    [
      "the chain in another order, with the root and a stranger",
      `${rsa.certificate}${root.certificate}${reversed}${one.key}`,
    ],
    ["ends of lines from Windows and a byte-order mark", `\uFEFF${(one.key + one.chain).replaceAll("\n", "\r\n")}`],
    [
      "text around the blocks, as openssl prints it",
      `Bag Attributes\n  friendlyName: x\n${one.key}subject=CN = one\n${one.chain}`,
    ],
    ["lines that YAML has indented", (one.key + one.chain).replace(/^/gm, "    ")],
    ["one line, its ends written as \\n", (one.key + one.chain).replaceAll("\n", "\\n")],
    ["a key in SEC 1", keyAs(one.key, "sec1") + one.chain],
  ])("%s", (_, text) => {
    const { own } = read({ "ssl.keystore.location": file(text) });
    expect(subjects(own?.chain)).toEqual(["CN=one", "CN=Below", "CN=Middle"]);
    expect(() => tls.createSecureContext({ key: own?.key, cert: own?.chain })).not.toThrow();
  });

  test.each([
    ["PKCS#1", keyAs(rsa.key, "pkcs1")],
    ["PKCS#8, encrypted", keyAs(rsa.key, "pkcs8", "geheim")],
    ["PKCS#1, encrypted in the old way", keyAs(rsa.key, "pkcs1", "geheim")],
  ])("a key in %s", (_, key) => {
    const { own } = read({ "ssl.keystore.location": file(key + rsa.chain), "ssl.key.password": "geheim" });
    expect(own?.key).toBe(rsa.key);
  });

  test("keys can be given inline in the settings", () => {
    const { own, authorities } = read({
      "ssl.keystore.key": one.key.replaceAll("\n", " "),
      "ssl.keystore.certificate.chain": one.chain.replaceAll("\n", " "),
      "ssl.truststore.certificates": `${root.certificate}${rsaRoot.certificate}`.replaceAll("\n", "\\n"),
    });
    expect([own?.key, subjects(own?.chain)[0]]).toEqual([one.key, "CN=one"]);
    expect(subjects(authorities ?? "")).toEqual(["CN=Root", "CN=RSA root"]);
  });

  test("a directory in the layout of a mounted Kubernetes Secret is read", () => {
    const mount = path.join(folder, "mount");
    fs.mkdirSync(path.join(mount, "..2026"), { recursive: true });
    for (const [name, text] of [
      ["tls.key", one.key],
      ["tls.crt", one.chain],
      ["ca.crt", root.certificate],
    ] as const) {
      fs.writeFileSync(path.join(mount, "..2026", name), text);
      fs.symlinkSync(path.join("..data", name), path.join(mount, name));
    }
    fs.symlinkSync("..2026", path.join(mount, "..data"));
    const found = read({ "ssl.keystore.location": mount, "ssl.truststore.location": mount });
    expect([found.own?.key, subjects(found.authorities ?? "")]).toEqual([one.key, ["CN=Root"]]);
  });
});

describe("key stores in PKCS#12", () => {
  test.each(["aes256", "3des"] as const)("encrypted by %s", (algorithm) => {
    const store = file(pkcs12(rsa, "secret", algorithm));
    const { own } = read({ "ssl.keystore.location": store, "ssl.keystore.password": "secret" });
    expect([own?.key, own?.chain]).toEqual([rsa.key, rsa.chain]);
  });

  test("a trailing newline is ignored", () => {
    const store = file(Buffer.concat([pkcs12(rsa, "secret"), Buffer.from("\n")]));
    expect(read({ "ssl.keystore.location": store, "ssl.keystore.password": "secret" }).own?.key).toBe(rsa.key);
  });

  test.each([
    ["rsa-pss", "secret"],
    ["ed25519", "pässwörd€"],
  ])("OpenSSL's file with an %s key and the password %s is read", (type, password) => {
    const [key, certificate] = [file(""), file("")];
    const openssl = (...words: string[]) => execFileSync("openssl", words, { stdio: "pipe" });
    openssl("req", "-x509", "-newkey", type, "-nodes", "-subj", "/CN=a", "-keyout", key, "-out", certificate);
    const store = file(openssl("pkcs12", "-export", "-inkey", key, "-in", certificate, "-passout", `pass:${password}`));
    const { own } = read({ "ssl.keystore.location": store, "ssl.keystore.password": password });
    expect(own).toEqual({ key: fs.readFileSync(key, "utf8"), chain: fs.readFileSync(certificate, "utf8") });
  });

  test("a file whose integrity check has over a million iterations is read", () => {
    const words = ["-inkey", file(rsa.key), "-in", file(rsa.chain), "-passout", "pass:secret", "-iter", "1000001"];
    const store = file(execFileSync("openssl", ["pkcs12", "-export", "-certpbe", "NONE", "-keypbe", "NONE", ...words]));
    expect(read({ "ssl.keystore.location": store, "ssl.keystore.password": "secret" }).own).toMatchObject({
      key: expect.stringContaining("PRIVATE KEY") as string,
    });
  });

  const hasKeytool = spawnSync("keytool", ["-help"]).error === undefined;
  test.skipIf(!hasKeytool)(
    "stores made by Java's keytool are read: an elliptic curve key, and CA certificates without a key",
    () => {
      const [keys, trusted, jks] = ["keys.p12", "trust.p12", "old.jks"].map((name) => path.join(folder, name));
      const keytool = (store: string, ...args: string[]) =>
        execFileSync("keytool", [...args, "-keystore", store, "-storepass", "secret"], { stdio: "ignore" });
      const made = ["-genkeypair", "-alias", "a", "-keyalg", "EC", "-groupname", "secp256r1", "-dname", "CN=java"];
      keytool(keys ?? "", ...made, "-storetype", "PKCS12");
      for (const [i, { certificate }] of [root, rsaRoot].entries())
        keytool(
          trusted ?? "",
          "-importcert",
          "-noprompt",
          "-alias",
          `ca${i}`,
          "-file",
          file(certificate),
          "-storetype",
          "PKCS12",
        );
      const settings = {
        "ssl.keystore.location": keys ?? "",
        "ssl.keystore.password": "secret",
        "ssl.truststore.location": trusted ?? "",
        "ssl.truststore.password": "secret",
      };
      const { own, authorities } = read(settings);
      expect(subjects(own?.chain)).toEqual(["CN=java"]);
      expect(authorities).toContain(root.certificate);
      expect(authorities).toContain(rsaRoot.certificate);
      keytool(
        jks ?? "",
        "-importcert",
        "-noprompt",
        "-alias",
        "a",
        "-file",
        file(root.certificate),
        "-storetype",
        "JKS",
      );
      expect(read({ ...settings, "ssl.truststore.location": jks ?? "" }).authorities).toBe(root.certificate);
      expect(() => read({ ...settings, "ssl.truststore.password": "wrong" })).toThrow("the password is wrong");
      keytool(keys ?? "", "-genseckey", "-alias", "b", "-keyalg", "AES", "-keysize", "128");
      expect(() => read(settings)).toThrow("such as a secret key");
    },
  );

  test.skipIf(!hasKeytool)("a key store with trusted entries does not trust the issuers of its key", () => {
    const store = file(pkcs12({ key: rsa.key, chain: rsa.chain + rsaRoot.certificate }, "secret"));
    const trust = () => read({ "ssl.truststore.location": store, "ssl.truststore.password": "secret" });
    expect([subjects(trust().authorities ?? ""), trust().trustsKeyIssuers]).toEqual([["CN=rsa", "CN=RSA root"], true]);
    const entry = ["-importcert", "-noprompt", "-alias", "clients", "-file", file(root.certificate)];
    execFileSync("keytool", [...entry, "-keystore", store, "-storepass", "secret"], { stdio: "ignore" });
    expect(subjects(trust().authorities ?? "").sort()).toEqual(["CN=Root", "CN=rsa"]);
    expect(trust().trustsKeyIssuers).toBeUndefined();
  });
});

describe("JKS stores made by keytool", () => {
  const store = (name: string) => path.join(__dirname, "../../fixtures/jks", name);
  const keys = (location: string, more: Readonly<Record<string, string>> = {}) =>
    read({ "ssl.keystore.location": location, "ssl.keystore.password": "store-secret", ...more }).own;
  const trusted = (location: string, password = "") =>
    subjects(read({ "ssl.truststore.location": location, "ssl.truststore.password": password }).authorities ?? "");

  test.each([
    ["rsa", "rsa.jks", { "ssl.key.password": "key-secret" }],
    ["ec", "aliases.jks", { "ssl.keystore.type": "PKCS12" }],
    ["ed25519", "aliases.jks", { "ssl.key.password": "key-secret" }],
  ])("the %s key of %s is the unexpired one that its password decrypts", (type, name, more) => {
    const own = keys(store(name), more);
    expect([createPrivateKey(own?.key ?? "").asymmetricKeyType, subjects(own?.chain)]).toEqual([type, [`CN=${type}`]]);
  });

  test("a trust store needs no password, and does not trust the issuers of its keys", () => {
    expect([trusted(store("trust.jks")), trusted(store("rsa.jks"), "store-secret")]).toEqual([["CN=ca"], ["CN=rsa"]]);
  });

  test("only JKS accepts non-root certificates as trust anchors by default", () => {
    const allows = (location: string) => read({ "ssl.truststore.location": location }).allowsPartialChains;
    expect([allows(store("rsa.jks")), allows(file(root.certificate))]).toEqual([true, undefined]);
  });

  test("errors name the password or key that is missing", () => {
    expect(() => keys(store("rsa.jks"))).toThrow("set ssl.key.password");
    expect(() => keys(store("rsa.jks"), { "ssl.keystore.password": "" })).toThrow("set ssl.keystore.password");
    expect(() => keys(store("rsa.jks"), { "ssl.keystore.password": "x" })).toThrow("store password is wrong");
    expect(() => keys(store("trust.jks"))).toThrow("no private key found");
    expect(() => keys(file(Buffer.from("cececece", "hex")))).toThrow("keytool -importkeystore");
  });

  test("every truncation and every changed byte is detected", () => {
    const bytes = fs.readFileSync(store("aliases.jks"));
    for (let i = 0; i < bytes.length; i++) {
      const changed = Buffer.from(bytes).fill(bytes.readUInt8(i) ^ 0xff, i, i + 1);
      expect(readJks(changed, "store-secret")).toHaveProperty("wrong");
      expect(readJks(bytes.subarray(0, i), null)).toHaveProperty("wrong");
    }
  });
});

describe("errors state the cause", () => {
  const expired = root.issue({ untilHours: -1 });
  const encrypted = keyAs(rsa.key, "pkcs8", "geheim") + rsa.chain;
  const p12 = file(pkcs12(rsa, "secret"));
  test.each([
    ["no file", { "ssl.keystore.location": "/nowhere/at.all" }, "file /nowhere/at.all does not exist"],
    ["a folder without keys", { "ssl.keystore.location": folder }, "does not contain tls.key and tls.crt"],
    ["no key", { "ssl.keystore.location": file(one.chain) }, "no private key found"],
    ["no certificate", { "ssl.keystore.location": file(one.key) }, "no certificate found"],
    ["another key", { "ssl.keystore.location": file(root.issue().key + one.chain) }, "does not match any certificate"],
    [
      "an expired certificate",
      { "ssl.keystore.location": file(expired.key + expired.chain) },
      "the certificate expired on",
    ],
    ["no password", { "ssl.keystore.location": file(encrypted) }, "set ssl.key.password"],
    ["a wrong password", { "ssl.keystore.location": file(encrypted), "ssl.key.password": "x" }, "may be wrong"],
    [
      "a wrong password of PKCS#12",
      { "ssl.keystore.location": p12, "ssl.keystore.password": "x" },
      "password is wrong",
    ],
    ["no password of PKCS#12", { "ssl.keystore.location": p12 }, "no password is set"],
    ["noise", { "ssl.truststore.location": file("hello") }, "no certificate found"],
    ["binary noise", { "ssl.truststore.location": file(Buffer.from([0x30, 1, 2, 3])) }, "not a valid PKCS#12 file"],
    ["half of an inline store", { "ssl.keystore.key": one.key }, "must be set together"],
    [
      "a broken certificate",
      { "ssl.truststore.location": file(root.certificate.replace(/MII../, "AAAAA")) },
      "certificate 1",
    ],
  ])("%s", (_, settings, told) => {
    const secrets = [one.key.slice(40, 80), "geheim", "secret"];
    try {
      read(settings as Readonly<Record<string, string>>);
      expect.unreachable();
    } catch (error) {
      expect(String(error)).toContain(told);
      for (const secret of secrets) expect(String(error)).not.toContain(secret);
    }
  });
});
