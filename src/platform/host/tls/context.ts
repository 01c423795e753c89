/** OpenSSL's contexts, and the names of their cipher suites. */
import { constants } from "node:crypto";
import * as tls from "node:tls";
import type { TlsIdentity, TlsMaterial } from "../../world/tls-option-types.js";

const contexts = new WeakMap<TlsMaterial, Map<string, tls.SecureContext>>();

/**
 * Caches OpenSSL's contexts, each of which takes a millisecond to create, for as long as certificates and keys stay
 * the same.
 *
 * Sessions from before a change of certificates or authorities cannot be resumed, since each context has its own
 * ticket keys.
 */
export function contextOf(identity: TlsIdentity): tls.SecureContext {
  const material = identity.current();
  const { versions, ciphers } = identity;
  const key = `${versions.join()} ${ciphers ?? ""}`;
  let made = contexts.get(material);
  if (made === undefined) contexts.set(material, (made = new Map()));
  let context = made.get(key);
  if (context === undefined) made.set(key, (context = makeContext(material, identity)));
  return context;
}

function makeContext(
  { own, authorities, allowsPartialChains }: TlsMaterial,
  { versions, ciphers }: TlsIdentity,
): tls.SecureContext {
  return tls.createSecureContext({
    ...(own === null ? {} : { key: own.key, cert: own.chain }),
    ...(authorities === null ? {} : { ca: authorities, allowPartialTrustChain: allowsPartialChains === true }),
    ...(ciphers === null ? {} : { ciphers }),
    minVersion: versions.includes("TLSv1.2") ? "TLSv1.2" : "TLSv1.3",
    maxVersion: versions.includes("TLSv1.3") ? "TLSv1.3" : "TLSv1.2",
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    sessionIdContext: "kontiki",
  });
}

/**
 * These suites are ignored: they need parameters that are not configured here, and lists for Java often include them.
 */
const PLAIN_DIFFIE_HELLMAN = /^(TLS_|SSL_)?(DHE|DH|ECDH)[_-]/i;

/**
 * Translates Java's names of cipher suites, which settings use, to OpenSSL's. Those of TLS 1.3 are the same.
 * @returns OpenSSL's list, or the names that this Node does not support
 */
export function cipherList(given: readonly string[]): string | { readonly unknown: readonly string[] } {
  const known = new Set(tls.getCiphers());
  const possible = given.filter((name) => !PLAIN_DIFFIE_HELLMAN.test(name));
  const names = possible.length === 0 ? given : possible;
  const ours = names.map(openSslName);
  const unknown = names.filter((_, i) => !known.has((ours[i] ?? "").toLowerCase()));
  return unknown.length > 0 ? { unknown } : ours.join(":");
}

function openSslName(name: string): string {
  const [exchange, cipher] = name
    .toUpperCase()
    .replace(/^(TLS|SSL)_/, "")
    .split("_WITH_");
  if (exchange === undefined || cipher === undefined) return name;
  const inner = cipher
    .replace(/^(AES|CAMELLIA)_(\d+)_/, "$1$2-")
    .replace(/-CBC_/, "-")
    .replace("CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305")
    .replace("CCM_8", "CCM8")
    .replaceAll("_", "-");
  return exchange === "RSA" ? inner : `${exchange.replaceAll("_", "-")}-${inner}`;
}
