/**
 * Reads JKS files, Kafka's default type of key and trust store. Integers are big-endian.
 *
 *   file          magic, version, count, entries, SHA-1 of the password and everything before it
 *   entry         tag, alias, date, then a certificate (tag 2) or an encrypted key with its chain (tag 1)
 *   certificate   type (from version 2), length, DER
 */
import { createHash } from "node:crypto";

export interface JksEntry {
  /** Null for a trusted certificate. */
  readonly encryptedKey: Buffer | null;
  /** DER, leaf first. */
  readonly chain: readonly Buffer[];
}

const KEY_ENTRY = 1;
const CERTIFICATE_ENTRY = 2;
const DIGEST_BYTES = 20;
/** The format hashes this constant between the password and the content. */
const DIGEST_CONSTANT = Buffer.from("Mighty Aphrodite");

/**
 * @param password null skips the integrity check, as in Java: trust stores are often configured without one
 * @returns an error message without any part of the file or the password
 */
export function readJks(file: Uint8Array, password: string | null): readonly JksEntry[] | { readonly wrong: string } {
  const input = new Input(Buffer.from(file));
  try {
    input.take(4);
    const version = input.uint(4);
    if (version !== 1 && version !== 2) return { wrong: `JKS version ${version} is not supported` };
    const entries = input.list(() => readEntry(input, version));
    const content = file.subarray(0, input.position);
    const digest = input.take(DIGEST_BYTES);
    if (password === null || sha1(utf16(password), DIGEST_CONSTANT, content).equals(digest)) return entries;
    return { wrong: "the store password is wrong, or the file is corrupt" };
  } catch (error) {
    if (error instanceof Malformed) return { wrong: "the JKS file is truncated or corrupt" };
    throw error;
  }
}

function readEntry(input: Input, version: number): JksEntry {
  const tag = input.uint(4);
  input.take(input.uint(2) + 8); // alias and date
  const certificate = () => {
    if (version === 2) input.take(input.uint(2));
    return input.take(input.uint(4));
  };
  if (tag === CERTIFICATE_ENTRY) return { encryptedKey: null, chain: [certificate()] };
  if (tag !== KEY_ENTRY) throw new Malformed();
  // The key is an EncryptedPrivateKeyInfo of PKCS#8, whose algorithm is the same in all JKS files.
  const info = new Input(new Input(input.take(input.uint(4))).derContent());
  info.derContent();
  return { encryptedKey: info.derContent(), chain: input.list(certificate) };
}

/**
 * A key is stored as a salt, the key XORed with a chain of digests that starts from the salt, and a checksum.
 *
 * @returns PKCS#8 in DER; null if the password is wrong
 */
export function decryptJksKey(encrypted: Buffer, password: string): Buffer | null {
  const secret = utf16(password);
  const key = Buffer.from(encrypted.subarray(DIGEST_BYTES, -DIGEST_BYTES));
  let stream = encrypted.subarray(0, DIGEST_BYTES);
  for (let i = 0; i < key.length; i++) {
    if (i % DIGEST_BYTES === 0) stream = sha1(secret, stream);
    key[i] = key.readUInt8(i) ^ stream.readUInt8(i % DIGEST_BYTES);
  }
  return sha1(secret, key).equals(encrypted.subarray(-DIGEST_BYTES)) ? key : null;
}

const utf16 = (text: string) => Buffer.from(text, "utf16le").swap16();
const sha1 = (...parts: readonly Uint8Array[]): Buffer => createHash("sha1").update(Buffer.concat(parts)).digest();

class Malformed extends Error {}

class Input {
  position = 0;

  constructor(private readonly bytes: Buffer) {}

  take(count: number): Buffer {
    if (this.position + count > this.bytes.length) throw new Malformed();
    this.position += count;
    return this.bytes.subarray(this.position - count, this.position);
  }

  uint(bytes: number): number {
    return this.take(bytes).reduce((value, byte) => value * 256 + byte, 0);
  }

  list<T>(read: () => T): readonly T[] {
    const items: T[] = [];
    for (let left = this.uint(4); left > 0; left--) items.push(read());
    return items;
  }

  derContent(): Buffer {
    this.take(1);
    const length = this.uint(1);
    return this.take(length < 0x80 ? length : this.uint(length - 0x80));
  }
}
