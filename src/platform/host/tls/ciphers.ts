/** Translates Java's names of cipher suites, which settings use, to OpenSSL's. Those of TLS 1.3 are the same. */
import * as tls from "node:tls";

/** Ignored: they need parameters that are not configured here, and lists for Java often include them. */
const PLAIN_DIFFIE_HELLMAN = /^(TLS_|SSL_)?(DHE|DH|ECDH)[_-]/i;

/** @returns OpenSSL's list, or the names that this Node does not support */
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
