/** Reads PKCS#12 files, including those that Node cannot read: Java trust stores without a key. */
import type forge from "node-forge";
import { isError } from "../../platform/base/realm.js";

export interface Pkcs12 {
  /** PEM. */
  readonly keys: readonly string[];
  readonly certificates: readonly string[];
  /** The certificates that keytool has marked as trusted entries. */
  readonly trusted: readonly string[];
}

const BAGS = {
  key: "1.2.840.113549.1.12.10.1.1",
  shroudedKey: "1.2.840.113549.1.12.10.1.2",
  certificate: "1.2.840.113549.1.12.10.1.3",
} as const;

/** The attribute with which Java marks a trusted entry. */
const TRUSTED_KEY_USAGE = "2.16.840.1.113894.746875.1.1";

/** Loaded with the first such file: most nodes have none, and loading it delays the start of each thread. */
const library = () => require("node-forge") as typeof forge;

/** @returns an error message without any part of the file or the password */
export function readPkcs12(file: Uint8Array, password: string): Pkcs12 | { readonly wrong: string } {
  let read: forge.pkcs12.Pkcs12Pfx;
  try {
    const { asn1, pkcs12, pki } = library();
    pki.oids[TRUSTED_KEY_USAGE] = "trustedKeyUsage"; // the library drops attributes that it has no name for
    read = pkcs12.pkcs12FromAsn1(asn1.fromDer(Buffer.from(file).toString("binary")), true, password);
  } catch (error) {
    const said = isError(error) ? error.message : "";
    return {
      wrong: /password|MAC|decrypt/i.test(said) ? "the password is wrong" : "not a valid PKCS#12 file",
    };
  }
  const bags = read.safeContents.flatMap(({ safeBags }) => safeBags);
  const certificates = bags.filter(({ type }) => type === BAGS.certificate);
  return {
    keys: bags
      .filter(({ type }) => type === BAGS.key || type === BAGS.shroudedKey)
      .map((bag) => pemOf("PRIVATE KEY", keyOf(bag))),
    certificates: certificates.map(certificateOf),
    trusted: certificates.filter((bag) => "trustedKeyUsage" in bag.attributes).map(certificateOf),
  };
}

/** The library decodes only RSA keys, and returns others as ASN.1. */
function keyOf({ key, asn1 }: forge.pkcs12.Bag): forge.asn1.Asn1 {
  const { pki } = library();
  return key === undefined || key === null ? asn1 : pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(key));
}

/** Rebuilt from the signed parts, since the library's own encoder loses details of some signatures. */
function certificateOf({ cert, asn1 }: forge.pkcs12.Bag): string {
  if (cert === undefined || cert === null) return pemOf("CERTIFICATE", asn1);
  const { create, Class, Type } = library().asn1;
  const body = cert.tbsCertificate as forge.asn1.Asn1;
  const fields = body.value as forge.asn1.Asn1[];
  const algorithm = fields[fields[0]?.tagClass === Class.CONTEXT_SPECIFIC ? 2 : 1]; // an optional version comes first
  const signature = create(Class.UNIVERSAL, Type.BITSTRING, false, `\0${cert.signature as string}`);
  return pemOf("CERTIFICATE", create(Class.UNIVERSAL, Type.SEQUENCE, true, [body, algorithm ?? body, signature]));
}

function pemOf(label: string, value: forge.asn1.Asn1): string {
  const base64 = Buffer.from(library().asn1.toDer(value).getBytes(), "binary").toString("base64");
  return [`-----BEGIN ${label}-----`, ...(base64.match(/.{1,64}/g) ?? []), `-----END ${label}-----`, ""].join("\n");
}
