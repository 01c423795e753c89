/** Reads PKCS#12 files, including those that Node cannot read: Java trust stores without a key. */
import { createHash } from "node:crypto";
import type forge from "node-forge";
import { errorMessage } from "../../base/cross-realm-type-checks.js";
import type { Job, World } from "../../world/world.js";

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

/** An error message contains no part of the file or the password. */
type Decrypted = Pkcs12 | { readonly wrong: string };

/** Decryption can take seconds, and listeners usually share their files. The least recently used entry is first. */
const cache = new Map<string, Decrypted>();
const CACHE_MAX_FILES = 32;
const cacheKey = (file: Uint8Array, password: string) =>
  createHash("sha256").update(JSON.stringify(password)).update(file).digest("hex");

function remember(key: string, result: Decrypted): Decrypted {
  cache.delete(key);
  cache.set(key, result);
  for (const oldest of cache.keys()) if (cache.size > CACHE_MAX_FILES) cache.delete(oldest);
  return result;
}

export function readPkcs12(file: Uint8Array, password: string): Decrypted {
  const key = cacheKey(file, password);
  return remember(key, cache.get(key) ?? decrypt(file, password));
}

export const PKCS12_JOB = "pkcs12";
export const pkcs12Job: Job = (file, { password }) => Buffer.from(JSON.stringify(decrypt(file, String(password))));

/** Fills the cache in a dedicated thread, because Produce requests may wait for the shared pool. */
export async function preloadPkcs12(world: Pick<World, "worker">, file: Uint8Array, password: string): Promise<void> {
  const key = cacheKey(file, password);
  if (cache.has(key)) return;
  const worker = world.worker();
  const output = await worker.run(PKCS12_JOB, file, { password }).finally(() => worker.end());
  remember(key, JSON.parse(Buffer.from(output).toString()) as Decrypted);
}

/** Explanations of the library's error messages. */
const ERRORS: readonly (readonly [RegExp, string])[] = [
  [/unsupported MAC/, "its integrity check, such as PBMAC1, is not supported: convert it with openssl pkcs12 -nodes"],
  [/SafeBag type/, "it has an unsupported entry, such as a secret key: remove that entry with keytool -delete"],
  [/Unsupported .*OID/, "its encryption is not supported: convert it with openssl pkcs12 -legacy -nodes"],
  [/password|MAC|decrypt/i, "the password is wrong"],
];

function decrypt(file: Uint8Array, password: string): Decrypted {
  let bags: forge.pkcs12.Bag[];
  try {
    bags = open(file, password).safeContents.flatMap(({ safeBags }) => safeBags);
  } catch (error) {
    return { wrong: ERRORS.find(([pattern]) => pattern.test(errorMessage(error)))?.[1] ?? "not a valid PKCS#12 file" };
  }
  const certificates = bags.filter(({ type }) => type === BAGS.certificate);
  return {
    keys: bags
      .filter(({ type }) => type === BAGS.key || type === BAGS.shroudedKey)
      .map(({ asn1 }) => pemOf("PRIVATE KEY", asn1)),
    certificates: certificates.map(certificateOf),
    trusted: certificates.filter((bag) => "trustedKeyUsage" in bag.attributes).map(certificateOf),
  };
}

function open(file: Uint8Array, password: string): forge.pkcs12.Pkcs12Pfx {
  const { asn1, pkcs5, pkcs12, pki } = library();
  pki.oids[TRUSTED_KEY_USAGE] = "trustedKeyUsage"; // the library drops attributes that it has no name for
  const { pbe } = pki as unknown as { pbe: { maxIterations: number } }; // not in the library's types
  const [{ privateKeyFromAsn1 }, { pbkdf2 }, { maxIterations }] = [pki, pkcs5, pbe];
  try {
    pbe.maxIterations = Infinity; // the file is the operator's own
    // The library would turn an RSA-PSS key into an RSA key. It returns a key unchanged if it cannot decode it.
    pki.privateKeyFromAsn1 = () => {
      throw new Error("keys are decoded by OpenSSL");
    };
    // The library passes the password to PBKDF2 as Latin-1, but OpenSSL encrypts with its UTF-8 bytes.
    pkcs5.pbkdf2 = ((text: string, ...rest: [string, number, number]) =>
      pbkdf2(Buffer.from(text).toString("binary"), ...rest)) as typeof pbkdf2;
    // Java ignores trailing bytes, such as a newline. The library's types lack this option.
    const der = asn1.fromDer(Buffer.from(file).toString("binary"), { parseAllBytes: false } as never);
    return pkcs12.pkcs12FromAsn1(der, true, password);
  } finally {
    pki.privateKeyFromAsn1 = privateKeyFromAsn1;
    pkcs5.pbkdf2 = pbkdf2;
    pbe.maxIterations = maxIterations;
  }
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
