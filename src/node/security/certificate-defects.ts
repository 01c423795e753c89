/** Finds defects that would make clients or other nodes reject a certificate. */
import type { KeyObject, X509Certificate } from "node:crypto";
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import { type SelfTest, testIdentity } from "../../platform/host/tls/handshake-self-test.js";
import { otherNamesOf } from "../../platform/host/tls/certificate-subject-names.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import type { CertificateUse } from "./certificate-roles.js";
import { parseCertificates } from "./tls-material.js";

export const EXPIRES_SOON_MS = 7 * 24 * 3_600_000;
const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
const RSA_MIN_BITS = 2048;

export interface Defect {
  readonly kind:
    "handshake" | "server-usage" | "client-usage" | "trust" | "host" | "validity" | "ca-validity" | "expires-soon";
  /** `fatal` fails with every peer, `error` with peers configured like this node, and `warning` only with some. */
  readonly severity: "fatal" | "error" | "warning";
  /** A description of the defect and its remedy. */
  readonly text: string;
}

/** The results of the expensive checks on one set of certificate files. */
export interface Inspection {
  readonly selfTest: SelfTest;
  /** The node's certificate, then its issuers as far as the node has them. */
  readonly path: readonly X509Certificate[];
  /** The certificate's host names, if the listener's host is not among them. */
  readonly otherNames: string | null;
}

export async function inspect({ tls, host }: CertificateUse, material: TlsMaterial): Promise<Inspection> {
  const pem = material.own?.chain ?? "";
  return {
    selfTest: await testIdentity({ ...tls, current: () => material }, null, tls.clients !== "none"),
    path: pathOf(parseCertificates(pem), parseCertificates(material.authorities)),
    otherNames: host === null || !tls.checksNames ? null : otherNamesOf(pem, host),
  };
}

/** As in OpenSSL, the path ends at the first trusted issuer, so an expired cross-certificate beyond it is harmless. */
function pathOf(chain: readonly X509Certificate[], trusted: readonly X509Certificate[]): readonly X509Certificate[] {
  for (const [depth, last] of chain.entries()) {
    const [issuer] = trusted
      .filter((ca) => last.checkIssued(ca) && keysOf([ca]).some((key) => last.verify(key)) && !last.raw.equals(ca.raw))
      .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo)); // a CA may have been extended with the same key
    if (issuer !== undefined) return [...chain.slice(0, depth + 1), issuer];
  }
  return chain;
}

/** @returns the most specific defect first */
export function defectsOf(use: CertificateUse, inspection: Inspection, nowMs: number): readonly Defect[] {
  const { selfTest, path, otherNames } = inspection;
  if ("failure" in selfTest) return [{ kind: "handshake", severity: "fatal", text: noHandshake(selfTest.failure) }];
  const { isServer, isClient } = use.nodeRoles();
  const isServing = isServer || use.servesClients;
  const defects: Defect[] = [];
  const add = (kind: Defect["kind"], severity: Defect["severity"], text: string) =>
    defects.push({ kind, severity, text });

  // Node calls the extended key usage `keyUsage`. A certificate without that extension allows every usage.
  const lacks = (usage: string) => (path[0]?.keyUsage as string[] | undefined)?.includes(usage) === false;
  const reissue = "issue it with extendedKeyUsage=serverAuth,clientAuth";
  if (isServing && lacks(SERVER_AUTH))
    add("server-usage", isServer ? "fatal" : "warning", `the certificate does not allow serverAuth: ${reissue}`);
  if (isClient && lacks(CLIENT_AUTH))
    add("client-usage", "fatal", `the certificate does not allow clientAuth, which nodes require for mTLS: ${reissue}`);

  for (const [depth, certificate] of path.entries()) {
    const name = depth === 0 ? "the certificate" : `the CA certificate "${nameOf(certificate)}"`;
    const kind = depth === 0 ? "validity" : "ca-validity";
    const severity = depth === 0 || isServer || isClient ? "error" : "warning"; // clients may know another path
    const [from, to] = [new Date(certificate.validFrom), new Date(certificate.validTo)];
    if (nowMs < +from) add(kind, severity, `${name} is not valid before ${from.toISOString()}: check the clocks`);
    else if (nowMs > +to) add(kind, severity, `${name} expired at ${to.toISOString()}: renew it`);
    else if (+to - nowMs < EXPIRES_SOON_MS)
      add("expires-soon", "warning", `${name} expires at ${to.toISOString()}: renew it`);
  }

  if (isServing && otherNames !== null)
    add(
      "host",
      isServer ? "error" : "warning",
      `the certificate does not match the advertised host ${use.host}, only ${otherNames}: add the host to its subjectAltName, or correct the advertised address`,
    );
  // This is only a warning because other nodes may have other trust stores.
  const distrust = (isServer ? selfTest.asServer : null) ?? (isClient ? selfTest.asClient : null);
  if (distrust !== null)
    add("trust", "warning", `nodes with the same trust store reject this node, because ${distrust}`);
  return defects;
}

export const noHandshake = (reason: string): string =>
  `no TLS handshake is possible with its certificate (${reason}). Use an EC key or an RSA key of at least ${RSA_MIN_BITS} bits, signed with SHA-256, and ssl.cipher.suites that match the key`;

/**
 * Returns a reason to reject the new certificate, or null. Defects shared with the current certificate are ignored: the
 * cluster evidently works with them, and the current certificate will eventually expire. After it has expired, every
 * peer rejects it, so new warnings are ignored too.
 */
export function renewalObstacle(current: readonly Defect[], next: readonly Defect[]): string | null {
  const isNew = ({ kind }: Defect) => kind !== "expires-soon" && !current.some((defect) => defect.kind === kind);
  const hasExpired = current.some(({ kind }) => kind === "validity");
  return next.find((defect) => isNew(defect) && !(hasExpired && defect.severity === "warning"))?.text ?? null;
}

/** Names the trusted CAs whose certificates Java accepts and OpenSSL may reject. */
export function trustStoreWarnings({ authorities }: TlsMaterial, nowMs: number): readonly string[] {
  const bySubject = [...groupBy(parseCertificates(authorities), nameOf)];
  const warning = (matches: (cas: readonly X509Certificate[]) => boolean, what: string, consequence: string) => {
    const names = bySubject.filter(([, cas]) => matches(cas)).map(([subject]) => `"${subject}"`);
    return names.length === 0 ? [] : [`the trust store has ${what} (${someNames(names, 3)}): ${consequence}`];
  };
  return [
    ...warning(
      (cas) => keysOf(cas.filter(({ ca }) => ca)).some((key, _, [first]) => first?.equals(key) === false),
      "several CAs with the same name",
      "certificates without an authority key identifier are checked against only one of them. Reissue such certificates with that extension, or give the new CA another name",
    ),
    ...warning(
      (cas) => cas.every(({ validTo }) => Date.parse(validTo) < nowMs),
      "an expired CA",
      "its certificates are rejected. Renew or remove it",
    ),
    ...warning(
      (cas) => keysOf(cas).some((key) => (key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_MIN_BITS),
      `a CA whose key has fewer than ${RSA_MIN_BITS} bits`,
      "Node.js 24 and later reject its certificates. Replace it",
    ),
  ];
}

const nameOf = ({ subject = "" }: X509Certificate) => subject.split("\n").reverse().join(",");

/** Omits keys whose algorithm this version of OpenSSL does not know. */
function keysOf(certificates: readonly X509Certificate[]): readonly KeyObject[] {
  return certificates.flatMap((certificate) => {
    try {
      return [certificate.publicKey];
    } catch {
      return [];
    }
  });
}
