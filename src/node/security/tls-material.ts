/**
 * Loads a TLS endpoint's certificate, key and trusted CAs from Kafka's settings, which contain either file paths or
 * inline PEM. Error messages name the setting and the fix, and never contain part of a key or password.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from "node:crypto";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readStoreFile } from "../../platform/host/disk/read-user-file.js";
import { subjectOf } from "../../platform/host/tls/certificate-subject-names.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import type { World } from "../../platform/world/world.js";
import { SettingsError } from "../settings.js";
import { decryptJksKey, readJks } from "./jks.js";
import { type Pkcs12, preloadPkcs12, readPkcs12 } from "../../platform/host/tls/pkcs12.js";
import type { BrokerSettingName } from "../../controller/metadata/broker-settings.js";

/** The value or the default; null if there is neither. */
export type SettingText = (name: BrokerSettingName) => string | null;

/** The file names that cert-manager and Kubernetes use, for a location that is a directory. */
const KEY_FILES: readonly string[] = ["tls.key", "tls.crt"];
const AUTHORITY_FILES: readonly string[] = ["ca.crt"];

/**
 * This is off by default because PEM and PKCS#12 files often include the issuers of the node's own certificate, which
 * may be public CAs. A JKS file distinguishes those from its trusted entries, and needs no setting.
 */
export const PARTIAL_CHAINS = "kontiki.ssl.partial.chains";

/** The content of files and settings, which is compared to detect changes. */
export interface TlsSource {
  readonly own: Source | null;
  readonly trusted: Source | null;
  readonly allowsPartialChains?: boolean;
}

interface Source {
  /** The setting, and the file that it names. */
  readonly at: string;
  readonly bytes: Uint8Array;
  readonly password: string | null;
  /** Keys in a JKS file may have another password than the file. */
  readonly keyPassword?: string | null;
}

/** @throws SettingsError */
export function readTlsSource(value: SettingText): TlsSource {
  const [key, chain] = [given(value, "ssl.keystore.key"), given(value, "ssl.keystore.certificate.chain")];
  const authorities = given(value, "ssl.truststore.certificates");
  if ((key === null) !== (chain === null))
    throw new SettingsError(
      "ssl.keystore.key and ssl.keystore.certificate.chain must be set together; or use ssl.keystore.location",
    );
  const inline = key !== null && chain !== null;
  return {
    own: inline
      ? { at: "ssl.keystore.key", bytes: Buffer.from(`${key}\n${chain}`), password: given(value, "ssl.key.password") }
      : readLocation(value, "ssl.keystore", KEY_FILES),
    trusted:
      authorities === null
        ? readLocation(value, "ssl.truststore", AUTHORITY_FILES)
        : { at: "ssl.truststore.certificates", bytes: Buffer.from(authorities), password: null },
    allowsPartialChains: given(value, PARTIAL_CHAINS)?.toLowerCase() === "true",
  };
}

export function sameSource(a: TlsSource, b: TlsSource): boolean {
  const same = (source: Source | null, other: Source | null) =>
    source === null || other === null ? source === other : Buffer.compare(source.bytes, other.bytes) === 0;
  return same(a.own, b.own) && same(a.trusted, b.trusted);
}

/** @throws SettingsError */
export function materialOf({ own, trusted, allowsPartialChains = false }: TlsSource, nowMs: number): TlsMaterial {
  return {
    own: own === null ? null : readOwn(own, nowMs),
    ...(trusted === null ? { authorities: null } : readAuthorities(trusted)),
    ...(trusted !== null && (allowsPartialChains || magicOf(trusted) === JKS_MAGIC) && { allowsPartialChains: true }),
  };
}

/** Decrypts PKCS#12 files in a worker thread, so that `materialOf` finds them cached. @throws SettingsError */
export async function decryptStores(world: Pick<World, "worker">, { own, trusted }: TlsSource): Promise<void> {
  for (const source of [own, trusted])
    if (source?.bytes[0] === DER_SEQUENCE)
      await preloadPkcs12(world, source.bytes, source.password ?? "").catch((cause: unknown) => {
        throw new SettingsError(`${source.at} could not be decrypted: ${errorMessage(cause)}`, { cause });
      });
}

/**
 * Detects a changed PEM file that ends within a block. The parser skips such a block, which would silently drop a CA.
 * @returns the reason to reject `next`, or null
 */
export function truncation(previous: TlsSource, next: TlsSource): string | null {
  const isTruncated = (source: Source | null) => {
    const text = Buffer.from(source?.bytes ?? []).toString("latin1");
    return text.split("-----BEGIN ").length - 1 > (text.match(BLOCK)?.length ?? 0);
  };
  const store = (["own", "trusted"] as const).find((one) => isTruncated(next[one]) && !isTruncated(previous[one]));
  return store === undefined ? null : `${next[store]?.at} has a PEM block without an END line: copy the file again`;
}

/** @param pem a chain or the authorities of a `TlsMaterial` */
export const parseCertificates = (pem: string | null): readonly X509Certificate[] =>
  pemBlocks(pem ?? "").map(({ text }) => new X509Certificate(text));

/** The subjects of trusted certificates that have no effect, because their issuer is not in the trust store. */
export function withoutIssuer({ authorities, allowsPartialChains }: TlsMaterial): readonly string[] {
  if (authorities === null || allowsPartialChains === true) return [];
  const all = parseCertificates(authorities);
  const subjects = new Set(all.map(({ subject }) => subject));
  return all.filter(({ issuer }) => !subjects.has(issuer)).map(subjectOf);
}

/** The first byte of a PKCS#12 file or a binary certificate. */
const DER_SEQUENCE = 0x30;
const JKS_MAGIC = "feedfeed";
const magicOf = ({ bytes }: Source) => Buffer.from(bytes.subarray(0, 4)).toString("hex");

function given(value: SettingText, name: BrokerSettingName): string | null {
  const text = value(name)?.trim() ?? "";
  return text === "" ? null : text;
}

function readLocation(
  value: SettingText,
  store: "ssl.keystore" | "ssl.truststore",
  fileNames: readonly string[],
): Source | null {
  const path = given(value, `${store}.location`);
  if (path === null) return null;
  const bytes = readStoreFile(path, fileNames);
  if ("wrong" in bytes) throw new SettingsError(`${store}.location: ${bytes.wrong}`);
  const own = store === "ssl.keystore" ? given(value, "ssl.key.password") : null;
  return {
    at: `${store}.location: ${path}`,
    bytes,
    password: given(value, `${store}.password`) ?? own,
    keyPassword: own,
  };
}

/**
 * Keys and certificates in any format. The format is detected from the content, and not from ssl.keystore.type, which
 * is easily forgotten when the file changes.
 */
function blocksIn(source: Source, use: StoreUse): readonly PemBlock[] {
  const { at, bytes, password } = source;
  const magic = magicOf(source);
  if (magic === JKS_MAGIC) return jksBlocks(source, use);
  if (magic === "cececece")
    throw new SettingsError(
      `${at} is a JCEKS key store, which is not supported. Convert it: keytool -importkeystore -srcstoretype JCEKS -srckeystore OLD.jceks -destkeystore NEW.p12 -deststoretype PKCS12`,
    );
  const text = pemBlocks(decodeText(bytes).text);
  if (text.length > 0 || bytes[0] !== DER_SEQUENCE) return text;
  const der = readCertificate(bytes);
  if (der !== null) return [{ label: "CERTIFICATE", text: der.toString() }];
  const found = readPkcs12(bytes, password ?? "");
  if ("wrong" in found)
    throw new SettingsError(`${at}: ${found.wrong}${password === null ? "; no password is set" : ""}`);
  if (use === "trust" && found.keys.length > 0) return trustedInKeyStore(found);
  return [
    ...found.keys.map((pem) => ({ label: "PRIVATE KEY", text: pem })),
    ...found.certificates.map((pem) => ({ label: "CERTIFICATE", text: pem })),
  ];
}

/**
 * Java trusts the trusted entries and the certificates of the keys, but not their issuers, which may be public CAs.
 * OpenSSL marks no entry as trusted, so the issuers in its files are trusted, and flagged for the takeover's check.
 */
function trustedInKeyStore({ keys, certificates, trusted }: Pkcs12): readonly PemBlock[] {
  const isOwn = (text: string) => keys.some((key) => readCertificate(text)?.checkPrivateKey(createPrivateKey(key)));
  return certificates
    .map((text) => ({ label: "CERTIFICATE", text, isKeyIssuer: !trusted.includes(text) && !isOwn(text) }))
    .filter(({ isKeyIssuer }) => !isKeyIssuer || trusted.length === 0);
}

type StoreUse = "keys" | "trust";

function jksBlocks({ at, bytes, password, keyPassword }: Source, use: StoreUse): readonly PemBlock[] {
  const entries = readJks(bytes, password);
  if ("wrong" in entries) throw new SettingsError(`${at}: ${entries.wrong}`);
  const blocks = (label: string, items: readonly Buffer[]) =>
    items.flatMap((der) => pemBlocks(`-----BEGIN ${label}-----${der.toString("base64")}-----END ${label}-----`));
  // Java trusts the certificate of a key entry, but not its issuers.
  if (use === "trust") return entries.flatMap(({ chain }) => blocks("CERTIFICATE", chain.slice(0, 1)));
  const found = entries.flatMap(({ encryptedKey, chain }) => {
    const key = encryptedKey && decryptJksKey(encryptedKey, keyPassword ?? password ?? "");
    return key === null ? [] : [...blocks("PRIVATE KEY", [key]), ...blocks("CERTIFICATE", chain)];
  });
  if (found.length > 0 || entries.every(({ encryptedKey }) => encryptedKey === null)) return found;
  const setting = password === null ? "ssl.keystore.password" : "ssl.key.password";
  throw new SettingsError(`${at}: the private key cannot be decrypted: set ${setting} to its password`);
}

/** Uses the first key whose certificate has not expired: a renewal often leaves the old entry in the store. */
function readOwn(source: Source, nowMs: number): { readonly key: string; readonly chain: string } {
  const { at } = source;
  const blocks = blocksIn(source, "keys");
  const keys = blocks.filter(({ label }) => label.endsWith("PRIVATE KEY"));
  if (keys.length === 0) throw new SettingsError(`${at}: no private key found`);
  const certificates = certificatesIn(blocks, at);
  let problem = "the private key does not match any certificate in the key store";
  for (const { text } of keys) {
    const key = readKey(text, source);
    const matching = certificates.filter((certificate) => certificate.checkPrivateKey(key));
    const leaf = matching.find(({ validTo }) => Date.parse(validTo) >= nowMs);
    if (matching[0] !== undefined) problem = `the certificate expired on ${matching[0].validTo}: renew it`;
    if (leaf === undefined) continue;
    const chain = chainFrom(leaf, certificates).map(String).join("");
    return { key: key.export({ type: "pkcs8", format: "pem" }).toString(), chain };
  }
  throw new SettingsError(`${at}: ${problem}`);
}

function readKey(pem: string, { at, password }: Source): KeyObject {
  try {
    return createPrivateKey({ key: pem, ...(password === null ? {} : { passphrase: password }) });
  } catch {
    const encrypted = /ENCRYPTED/.test(pem);
    if (encrypted && password === null)
      throw new SettingsError(`${at}: the private key is encrypted: set ssl.key.password`);
    throw new SettingsError(
      `${at}: the private key cannot be read${encrypted ? ": ssl.key.password may be wrong" : ""}`,
    );
  }
}

function readAuthorities(source: Source): Pick<TlsMaterial, "authorities" | "trustsKeyIssuers"> {
  const blocks = blocksIn(source, "trust");
  return {
    authorities: certificatesIn(blocks, source.at).map(String).join(""),
    ...(blocks.some(({ isKeyIssuer }) => isKeyIssuer) && { trustsKeyIssuers: true }),
  };
}

function certificatesIn(blocks: readonly PemBlock[], at: string): readonly X509Certificate[] {
  const texts = blocks.filter(({ label }) => label === "CERTIFICATE" || label === "X509 CERTIFICATE");
  if (texts.length === 0) throw new SettingsError(`${at}: no certificate found`);
  return texts.map(({ text }, i) => {
    const found = readCertificate(text.replaceAll("X509 CERTIFICATE", "CERTIFICATE"));
    if (found === null) throw new SettingsError(`${at}: certificate ${i + 1} is invalid`);
    return found;
  });
}

function readCertificate(from: string | Uint8Array): X509Certificate | null {
  try {
    return new X509Certificate(from);
  } catch {
    return null;
  }
}

/** Builds the chain from the leaf upward, regardless of file order. Omits the root CA, which peers already have. */
function chainFrom(leaf: X509Certificate, all: readonly X509Certificate[]): readonly X509Certificate[] {
  const chain = [leaf];
  for (let last = leaf; ;) {
    const next = all.find(
      (issuer) => !chain.includes(issuer) && last.checkIssued(issuer) && !issuer.checkIssued(issuer),
    );
    if (next === undefined) return chain;
    chain.push(next);
    last = next;
  }
}

interface PemBlock {
  /** For instance CERTIFICATE, or EC PRIVATE KEY. */
  readonly label: string;
  /** The block in canonical form. */
  readonly text: string;
  /** The certificate is in a PKCS#12 file only to complete the chain of a key. */
  readonly isKeyIssuer?: boolean;
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^]*?)-----END \1-----/g;
/** The header of a key with the old encryption: `Proc-Type: 4,ENCRYPTED`. */
const HEADER = /^[A-Za-z-]+:.*$/;

/**
 * Lenient PEM parser: accepts text around the blocks, Windows line ends, indentation by YAML, and blocks on a single
 * line of a settings file.
 */
function pemBlocks(text: string): readonly PemBlock[] {
  const lines = text.includes("\\n") ? text.replaceAll("\\r", "").replaceAll("\\n", "\n") : text;
  return [...lines.matchAll(BLOCK)].map(([, label = "", body = ""]) => {
    const inner = body.split(/\r?\n|\r/).map((line) => line.trim());
    const headers = inner.filter((line) => HEADER.test(line));
    const base64 = inner
      .filter((line) => !HEADER.test(line))
      .join("")
      .replace(/\s/g, "");
    const wrapped = base64.match(/.{1,64}/g) ?? [];
    const whole = [...(headers.length > 0 ? [...headers, ""] : []), ...wrapped];
    return { label, text: [`-----BEGIN ${label}-----`, ...whole, `-----END ${label}-----`, ""].join("\n") };
  });
}
