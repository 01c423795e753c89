/** The SCRAM-SHA-256 examples of RFC 7677, and the credentials that a server stores for a password. */
import { describe, expect, test } from "vitest";
import {
  clientProof,
  credentialOf,
  credentialText,
  escapeName,
  isProof,
  readCredential,
  saltPassword,
  SCRAM_MECHANISMS,
  serverSignature,
  unescapeName,
} from "../../../src/protocol/security/scram.js";

/** RFC 7677, section 3: user `user`, password `pencil`. */
const RFC = {
  salt: Buffer.from("W22ZaJ0SNY7soEsUEjb6gQ==", "base64"),
  iterations: 4096,
  exchange: [
    "n=user,r=rOprNGfwEbeRWgbNEkqO",
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
  ].join(","),
  proof: "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
  signature: "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
};

test("proof and signature are those of RFC 7677", () => {
  const saltedPassword = saltPassword("SCRAM-SHA-256", "pencil", RFC);
  const credential = credentialOf("SCRAM-SHA-256", { ...RFC, saltedPassword });
  expect(clientProof("SCRAM-SHA-256", saltedPassword, RFC.exchange).toString("base64")).toBe(RFC.proof);
  expect(serverSignature("SCRAM-SHA-256", credential, RFC.exchange).toString("base64")).toBe(RFC.signature);
  expect(isProof("SCRAM-SHA-256", credential, RFC.exchange, Buffer.from(RFC.proof, "base64"))).toBe(true);
});

describe.each(SCRAM_MECHANISMS)("%s", (mechanism) => {
  const salted = (password: string) => ({ ...RFC, saltedPassword: saltPassword(mechanism, password, RFC) });
  const credential = credentialOf(mechanism, salted("päss,=wörd"));

  test("accepts only the proof of the correct password", () => {
    const proofOf = (password: string) => clientProof(mechanism, salted(password).saltedPassword, "exchange");
    expect(isProof(mechanism, credential, "exchange", proofOf("päss,=wörd"))).toBe(true);
    expect(isProof(mechanism, credential, "exchange", proofOf("pass"))).toBe(false);
    expect(isProof(mechanism, credential, "another", proofOf("päss,=wörd"))).toBe(false);
    expect(isProof(mechanism, credential, "exchange", proofOf("päss,=wörd").subarray(1))).toBe(false);
    expect(isProof(mechanism, credential, "exchange", new Uint8Array(0))).toBe(false);
  });

  test("a stored credential round-trips", () => {
    expect(readCredential(credentialText(credential))).toEqual(credential);
    expect(credentialText(credential)).not.toContain(salted("päss,=wörd").saltedPassword.toString("base64"));
  });
});

test("names with commas and equals signs survive a message", () => {
  for (const name of ["a,b=c", "=2C", "=3D2C", ",,==", "", "ä"]) expect(unescapeName(escapeName(name))).toBe(name);
  expect(escapeName("a,b=c")).toBe("a=2Cb=3Dc");
  for (const wrong of ["a=b", "a=2c", "="]) expect(unescapeName(wrong)).toBeNull();
});

test.each(["", "salt=,stored_key=,server_key=,iterations=1", "iterations=4096", "salt=a"])(
  "<%s> is not a valid credential",
  (text) => expect(readCredential(text)).toBeNull(),
);
