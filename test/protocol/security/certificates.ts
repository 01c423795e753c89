/** CAs, certificates and key stores for tests. They are generated on demand, so no stored fixture can expire. */
import * as crypto from "node:crypto";
import forge from "node-forge";

export interface Wanted {
  /** An RFC 2253 name such as `CN=alice,O=Example`, or type and value pairs if a value contains a comma. */
  readonly subject?: string | readonly (readonly [type: string, value: string])[];
  readonly names?: readonly string[];
  readonly addresses?: readonly string[];
  /** Hours from now; negative values are in the past. */
  readonly fromHours?: number;
  readonly untilHours?: number;
  readonly purpose?: "server" | "client" | "both";
  readonly key?: "ec" | "rsa" | "rsa-768" | "weak-rsa";
}

/** All PEM. */
export interface Identity {
  /** PKCS#8. */
  readonly key: string;
  readonly certificate: string;
  /** The certificate, followed by its intermediate CA certificates. */
  readonly chain: string;
}

const HOUR_MS = 3_600_000;
const LOOPBACK = { names: ["localhost"], addresses: ["127.0.0.1", "::1"] };

export class Authority {
  private constructor(
    readonly key: crypto.KeyObject,
    readonly subject: Attributes,
    /** PEM. */
    readonly certificate: string,
    /** The intermediate certificates between the certificates that this CA issues and the root; empty for a root CA. */
    private readonly between: string,
  ) {}

  static create(
    name = "Test authority",
    { key = "ec", ...validity }: Pick<Wanted, "key" | "fromHours" | "untilHours"> = {},
  ): Authority {
    const pair = keyPair(key);
    const subject: Attributes = [["CN", name]];
    const certificate = sign(
      { ...validity, subject, publicKey: pair.publicKey, authority: true },
      { subject, key: pair.privateKey },
    );
    return new Authority(pair.privateKey, subject, certificate, "");
  }

  /** Creates an intermediate CA signed by this CA. */
  below(name: string): Authority {
    const pair = keyPair("ec");
    const subject: Attributes = [["CN", name]];
    const certificate = sign({ subject, publicKey: pair.publicKey, authority: true }, this);
    return new Authority(pair.privateKey, subject, certificate, certificate + this.between);
  }

  /** By default, issues a certificate that is valid both for a loopback server and for a client. */
  issue(wanted: Wanted = {}): Identity {
    const { subject = "CN=localhost", key = "ec" } = wanted;
    const pair = keyPair(key);
    const attributes = typeof subject === "string" ? readSubject(subject) : subject;
    const certificate = sign({ ...LOOPBACK, ...wanted, subject: attributes, publicKey: pair.publicKey }, this);
    return { key: pem(pair.privateKey), certificate, chain: certificate + this.between };
  }
}

/** A self-signed certificate, which a trust store must list directly. @param renewed an identity whose key is reused */
export function selfSigned(wanted: Wanted = {}, renewed?: Identity): Identity {
  const { subject = "CN=localhost", key: type = "ec" } = wanted;
  const key = renewed === undefined ? keyPair(type).privateKey : crypto.createPrivateKey(renewed.key);
  const self = { subject: typeof subject === "string" ? readSubject(subject) : subject, key };
  const certificate = sign(
    { ...LOOPBACK, ...wanted, subject: self.subject, publicKey: crypto.createPublicKey(key) },
    self,
  );
  return { key: pem(key), certificate, chain: certificate };
}

/** Builds a PKCS#12 file. The private key and the keys of all certificates must be RSA. */
export function pkcs12(
  { key, chain }: { readonly key: string | null; readonly chain: string },
  password: string,
  algorithm: "aes256" | "3des" = "aes256",
): Buffer {
  const certificates =
    chain.match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g)?.map((one) => forge.pki.certificateFromPem(one)) ?? [];
  const file = forge.pkcs12.toPkcs12Asn1(
    key === null
      ? (null as unknown as forge.pki.rsa.PrivateKey)
      : (forge.pki.privateKeyFromPem(key) as forge.pki.rsa.PrivateKey), // forge's types require a key, but its implementation accepts null
    certificates,
    password,
    { algorithm, friendlyName: "kontiki" },
  );
  return Buffer.from(forge.asn1.toDer(file).getBytes(), "binary");
}

type Attributes = readonly (readonly [type: string, value: string])[];

function keyPair(type: Wanted["key"]): Record<"publicKey" | "privateKey", crypto.KeyObject> {
  return type === "ec"
    ? crypto.generateKeyPairSync("ec", { namedCurve: "P-256" })
    : crypto.generateKeyPairSync("rsa", { modulusLength: type === "rsa" ? 2048 : type === "rsa-768" ? 768 : 512 });
}

function pem(key: crypto.KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

function readSubject(text: string): Attributes {
  return text.split(",").map((part) => {
    const [type = "", value = ""] = part.split("=");
    return [type.trim(), value] as const;
  });
}

interface Statement extends Omit<Wanted, "subject" | "key"> {
  readonly subject: Attributes;
  readonly publicKey: crypto.KeyObject;
  readonly authority?: boolean;
}

/** forge signs only with RSA keys, so it encodes the fields and Node signs them. */
function sign(what: Statement, by: { readonly subject: Attributes; readonly key: crypto.KeyObject }): string {
  const { asn1, pki } = forge;
  const certificate = pki.createCertificate();
  certificate.publicKey = pki.setRsaPublicKey(new forge.jsbn.BigInteger("35"), new forge.jsbn.BigInteger("3")); // replaced below
  certificate.serialNumber = `01${crypto.randomBytes(15).toString("hex")}`;
  const at = (hours: number) => new Date(Date.now() + hours * HOUR_MS);
  certificate.validity.notBefore = at(what.fromHours ?? -1);
  certificate.validity.notAfter = at(what.untilHours ?? 24);
  certificate.setSubject(fields(what.subject));
  certificate.setIssuer(fields(by.subject));
  certificate.setExtensions(extensions(what));
  const ec = by.key.asymmetricKeyType === "ec";
  const algorithm = asn1.create(asn1.Class.UNIVERSAL, asn1.Type.SEQUENCE, true, [
    asn1.create(
      asn1.Class.UNIVERSAL,
      asn1.Type.OID,
      false,
      asn1.oidToDer(ec ? "1.2.840.10045.4.3.2" : "1.2.840.113549.1.1.11").getBytes(),
    ),
    ...(ec ? [] : [asn1.create(asn1.Class.UNIVERSAL, asn1.Type.NULL, false, "")]),
  ]);
  certificate.siginfo.algorithmOid = certificate.signatureOid = "1.2.840.113549.1.1.11";
  // missing from forge's type declarations
  const { getTBSCertificate } = pki as unknown as { getTBSCertificate(of: forge.pki.Certificate): forge.asn1.Asn1 };
  const body = getTBSCertificate(certificate);
  const parts = body.value as forge.asn1.Asn1[];
  parts[2] = algorithm;
  parts[6] = asn1.fromDer(what.publicKey.export({ type: "spki", format: "der" }).toString("binary"));
  const signature = crypto.sign("sha256", Buffer.from(asn1.toDer(body).getBytes(), "binary"), by.key);
  const whole = asn1.create(asn1.Class.UNIVERSAL, asn1.Type.SEQUENCE, true, [
    body,
    algorithm,
    asn1.create(asn1.Class.UNIVERSAL, asn1.Type.BITSTRING, false, `\0${signature.toString("binary")}`),
  ]);
  return new crypto.X509Certificate(Buffer.from(asn1.toDer(whole).getBytes(), "binary")).toString();
}

/** The most general attribute comes first in a certificate, but last in the string form. */
function fields(subject: Attributes): forge.pki.CertificateField[] {
  return [...subject].reverse().map(([name, value]) => ({
    ...(/^\d/.test(name) ? { type: name } : { shortName: name }),
    value,
    valueTagClass: forge.asn1.Type.UTF8 as unknown as forge.asn1.Class, // forge's types confuse tag class and tag type
  }));
}

function extensions({ authority = false, purpose = "both", names = [], addresses = [] }: Statement): object[] {
  if (authority)
    return [
      { name: "basicConstraints", cA: true, critical: true },
      { name: "keyUsage", keyCertSign: true, cRLSign: true, critical: true },
    ];
  const alternatives = [...names.map((value) => ({ type: 2, value })), ...addresses.map((ip) => ({ type: 7, ip }))];
  return [
    { name: "basicConstraints", cA: false },
    { name: "keyUsage", digitalSignature: true, keyEncipherment: true, critical: true },
    { name: "extKeyUsage", serverAuth: purpose !== "client", clientAuth: purpose !== "server" },
    ...(alternatives.length === 0 ? [] : [{ name: "subjectAltName", altNames: alternatives }]),
  ];
}
