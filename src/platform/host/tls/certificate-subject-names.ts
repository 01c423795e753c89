/**
 * The names in a certificate. Its subject has the form of RFC 2253, exactly as Java writes it, since mapping rules and
 * principals are written for that.
 */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity } from "node:tls";

/** Other attributes are written by OID, with their value in hex. */
const TYPES: { readonly [oid: string]: string } = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.25": "DC",
  "0.9.2342.19200300.100.1.1": "UID",
};
/** UTF8String, PrintableString, T61String, IA5String, GeneralString, BMPString. */
const TEXTS: readonly number[] = [12, 19, 20, 22, 27, 30];

interface Item {
  readonly tag: number;
  readonly whole: Buffer;
  readonly content: Buffer;
}

/** The subject of a chain's first certificate, as in `TlsPeer`. */
export function subjectOfChain(pem: string): string {
  return subjectOf(new X509Certificate(pem));
}

/** Node escapes commas within a name, so a name cannot pose as several. */
export function altNamesOf(certificate: X509Certificate): readonly string[] {
  return certificate.subjectAltName?.split(", ") ?? [];
}

export function altNamesOfChain(pem: string): readonly string[] {
  return altNamesOf(new X509Certificate(pem));
}

export function subjectOf(certificate: X509Certificate): string {
  const [body] = itemsOf(itemsOf(certificate.raw)[0]?.content);
  const fields = itemsOf(body?.content);
  const subject = fields[fields[0]?.tag === 0xa0 ? 5 : 4]; // the version is optional
  return nameText(subject?.whole ?? Buffer.alloc(0));
}

/** @param name  an X.501 name in DER */
export function nameText(name: Buffer): string {
  return itemsOf(itemsOf(name)[0]?.content)
    .reverse()
    .map((names) => itemsOf(names.content).map(attribute).join("+"))
    .join(",");
}

function attribute(item: Item): string {
  const [type, value] = itemsOf(item.content);
  if (type === undefined || value === undefined) return "";
  const oid = readOid(type.content);
  const name = TYPES[oid];
  if (name === undefined || !TEXTS.includes(value.tag)) return `${name ?? oid}=#${value.whole.toString("hex")}`;
  return `${name}=${escaped(value.content.toString("utf8"))}`;
}

/** Whitespace is escaped only at both ends, and includes carriage returns. */
function escaped(text: string): string {
  const inner = text.replace(/[,=+<>#;"\\]/g, "\\$&").replaceAll("\0", "\\00");
  const [first, last] = [inner.search(/[^ \r]/), inner.search(/[ \r]*$/)];
  return inner.replace(/[ \r]/g, (blank, at: number) => (at < first || at >= last ? `\\${blank}` : blank));
}

/**
 * Parses DER.
 * @throws RangeError for non-canonical lengths, which OpenSSL accepts, so that a name cannot be read in two ways
 */
function itemsOf(bytes: Buffer | undefined): Item[] {
  const found: Item[] = [];
  for (let rest = bytes ?? Buffer.alloc(0); rest.length >= 2;) {
    const [tag = 0, first = 0] = rest;
    const more = first < 128 ? 0 : first - 128;
    if (first === 128) throw new RangeError("indefinite length");
    const length = more === 0 ? first : rest.readUIntBE(2, more);
    const end = 2 + more + length;
    found.push({ tag, whole: rest.subarray(0, end), content: rest.subarray(2 + more, end) });
    rest = rest.subarray(end);
  }
  return found;
}

function readOid(bytes: Buffer): string {
  const numbers: number[] = [];
  let number = 0;
  for (const byte of bytes) {
    number = number * 128 + (byte & 127);
    if (byte >= 128) continue;
    if (numbers.length === 0) {
      const top = Math.min(2, Math.floor(number / 40));
      numbers.push(top, number - top * 40);
    } else numbers.push(number);
    number = 0;
  }
  return numbers.join(".");
}

/**
 * Whether a certificate is for an advertised host name, checked as clients do.
 * @param chain PEM, the node's certificate first. @returns the names it is for, if `host` is not among them; otherwise
 * null
 */
export function otherNamesOf(chain: string, host: string): string | null {
  const certificate = new X509Certificate(chain);
  const found = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
  // Node accepts a few more names than OpenSSL, such as a host with a trailing dot.
  const isRejected = found === undefined && checkServerIdentity(host, certificate.toLegacyObject()) !== undefined;
  return isRejected ? (certificate.subjectAltName ?? certificate.subject) : null;
}
