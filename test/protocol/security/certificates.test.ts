import { X509Certificate } from "node:crypto";
import * as tls from "node:tls";
import { describe, expect, test } from "vitest";
import { Authority, pkcs12 } from "./certificates.js";

describe("certificates for tests", () => {
  test.each(["ec", "rsa"] as const)("verify against a CA with a key of type %s", (key) => {
    const authority = Authority.create("Root", { key });
    const { certificate } = authority.issue({
      subject: "CN=Zoë,OU=Logs,O=Example",
      names: ["a.example"],
      addresses: ["10.0.0.1"],
      untilHours: -0.5,
      purpose: "client",
    });
    const read = new X509Certificate(certificate);
    expect(read.verify(new X509Certificate(authority.certificate).publicKey)).toBe(true);
    expect(read.subject).toBe("O=Example\nOU=Logs\nCN=Zoë");
    expect([read.checkHost("a.example"), read.checkIP("10.0.0.1")]).toEqual(["a.example", "10.0.0.1"]);
    expect(new Date(read.validTo).getTime()).toBeLessThan(Date.now());
    expect(read.keyUsage).toEqual(["1.3.6.1.5.5.7.3.2"]);
  });

  test("include their intermediate CAs", () => {
    const { chain } = Authority.create("Root").below("Middle").issue();
    expect(chain.match(/BEGIN/g)).toHaveLength(2);
  });

  test("fit into a PKCS#12 file", () => {
    const one = Authority.create("Root", { key: "rsa" }).issue({ key: "rsa" });
    const file = pkcs12(one, "secret");
    expect(() => tls.createSecureContext({ pfx: file, passphrase: "secret" })).not.toThrow();
    expect(() => tls.createSecureContext({ pfx: file, passphrase: "wrong" })).toThrow(/mac verify/);
  });
});
