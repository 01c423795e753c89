/**
 * SCRAM's cryptography for client and server (RFC 5802, RFC 7677). A server stores only keys derived from the password,
 * which are not sufficient to authenticate:
 *
 *   salted password = Hi(password, salt, iterations)
 *   client key      = HMAC(salted password, "Client Key")     proof = client key XOR HMAC(stored key, exchange)
 *   stored key      = H(client key)
 *   server key      = HMAC(salted password, "Server Key")     signature = HMAC(server key, exchange)
 *
 * Names and passwords are encoded as UTF-8 without normalization, as in Kafka's clients.
 */
import { createHash, createHmac, pbkdf2Sync, timingSafeEqual } from "node:crypto";

const HASHES = { "SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512" } as const;
const HASH_BYTES = { "SCRAM-SHA-256": 32, "SCRAM-SHA-512": 64 } as const;

export type ScramMechanism = keyof typeof HASHES;
export const SCRAM_MECHANISMS: readonly ScramMechanism[] = ["SCRAM-SHA-256", "SCRAM-SHA-512"];

/** Kafka's limits. Fewer iterations make a stolen hash too easy to crack, and more make authentication too slow. */
export const ITERATIONS = { min: 4096, max: 16384 } as const;
const CREDENTIAL_MAX_LENGTH = 2_048;

export interface ScramCredential {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

export interface Salted {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly saltedPassword: Uint8Array;
}

export function isScram(mechanism: string): mechanism is ScramMechanism {
  return Object.hasOwn(HASHES, mechanism);
}

/** Length of a salted password, and of each key. */
export function hashBytes(mechanism: ScramMechanism): number {
  return HASH_BYTES[mechanism];
}

/** The number of random bytes needed for a new salt. */
export const SALT_DRAW_BYTES = 17;

/** Formats 130 bits in base 36, as Kafka's tools do, so that an unknown user's decoy salt looks like a real salt. */
export function saltFrom(drawn: Uint8Array): Buffer {
  const number = BigInt(`0x${Buffer.from(drawn.subarray(0, SALT_DRAW_BYTES)).toString("hex")}`);
  return Buffer.from((number >> 6n).toString(36));
}

/** This takes milliseconds, so servers run it in a worker thread. */
export function saltPassword(
  mechanism: ScramMechanism,
  password: string,
  { salt, iterations }: Pick<Salted, "salt" | "iterations">,
): Buffer {
  return pbkdf2Sync(password, salt, iterations, HASH_BYTES[mechanism], HASHES[mechanism]);
}

/** The keys that a server stores. */
export function credentialOf(mechanism: ScramMechanism, { salt, iterations, saltedPassword }: Salted): ScramCredential {
  const storedKey = hash(mechanism, hmac(mechanism, saltedPassword, "Client Key"));
  return { salt, iterations, storedKey, serverKey: hmac(mechanism, saltedPassword, "Server Key") };
}

/**
 * @param exchange  client-first without its header, server-first, and client-final without the proof, joined by commas
 */
export function clientProof(mechanism: ScramMechanism, saltedPassword: Uint8Array, exchange: string): Buffer {
  const clientKey = hmac(mechanism, saltedPassword, "Client Key");
  return xor(clientKey, hmac(mechanism, hash(mechanism, clientKey), exchange));
}

/** Verifies a client's proof in constant time. */
export function isProof(
  mechanism: ScramMechanism,
  { storedKey }: Pick<ScramCredential, "storedKey">,
  exchange: string,
  proof: Uint8Array,
): boolean {
  if (proof.length !== HASH_BYTES[mechanism]) return false;
  const clientKey = xor(proof, hmac(mechanism, storedKey, exchange));
  return timingSafeEqual(hash(mechanism, clientKey), storedKey);
}

/** Proves to the client that the server knows its password. */
export function serverSignature(
  mechanism: ScramMechanism,
  { serverKey }: Pick<ScramCredential, "serverKey">,
  exchange: string,
): Buffer {
  return hmac(mechanism, serverKey, exchange);
}

/** Derives the key with which the client verifies the server's signature. */
export function serverKeyOf(mechanism: ScramMechanism, saltedPassword: Uint8Array): Buffer {
  return hmac(mechanism, saltedPassword, "Server Key");
}

/** Escapes commas, which end a name in a message, and `=`. */
export function escapeName(name: string): string {
  return name.replaceAll("=", "=3D").replaceAll(",", "=2C");
}

/** Null for an invalid escape. */
export function unescapeName(text: string): string | null {
  return /=(?!2C|3D)/.test(text) ? null : text.replaceAll("=2C", ",").replaceAll("=3D", "=");
}

/** In Kafka's format: `salt=...,stored_key=...,server_key=...,iterations=4096`. */
export function credentialText({ salt, storedKey, serverKey, iterations }: ScramCredential): string {
  return `salt=${base64(salt)},stored_key=${base64(storedKey)},server_key=${base64(serverKey)},iterations=${iterations}`;
}

/** Parses the output of `credentialText`. Returns null for any other text. */
export function readCredential(text: string): ScramCredential | null {
  const found = /^salt=([^,]+),stored_key=([^,]+),server_key=([^,]+),iterations=(\d+)$/.exec(text);
  if (found === null) return null;
  const [, salt = "", storedKey = "", serverKey = "", iterations = ""] = found;
  const bytes = (part: string) => Buffer.from(part, "base64");
  return {
    salt: bytes(salt),
    storedKey: bytes(storedKey),
    serverKey: bytes(serverKey),
    iterations: Number(iterations),
  };
}

/** Whether a serialized credential is well-formed and within the limits that apply to a new password. */
export function isAcceptableCredential(mechanism: string, text: string): boolean {
  const read = text.length > CREDENTIAL_MAX_LENGTH ? null : readCredential(text);
  if (read === null || !isScram(mechanism) || read.salt.length === 0) return false;
  const hasKeys = [read.storedKey, read.serverKey].every((key) => key.length === hashBytes(mechanism));
  return hasKeys && read.iterations >= ITERATIONS.min && read.iterations <= ITERATIONS.max;
}

function hash(mechanism: ScramMechanism, bytes: Uint8Array): Buffer {
  return createHash(HASHES[mechanism]).update(bytes).digest();
}

function hmac(mechanism: ScramMechanism, key: Uint8Array, message: string): Buffer {
  return createHmac(HASHES[mechanism], key).update(message, "utf8").digest();
}

function xor(a: Uint8Array, b: Uint8Array): Buffer {
  return Buffer.from(a.map((byte, i) => byte ^ (b[i] ?? 0)));
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
