/** Branded types for ids and offsets. Each has one validating constructor function. */
import { assert, InvariantError } from "./assert.js";

declare const brand: unique symbol;
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** Position of a record in a partition, from 0 up. */
export type Offset = Brand<number, "Offset">;
/** Leader epoch of a partition: higher with each new leader, from 0 up; -1 where unknown. */
export type Epoch = Brand<number, "Epoch">;
/** A node of the cluster, `node.id`, from 0 up. */
export type NodeId = Brand<number, "NodeId">;
/** Kafka's text form of a uuid: URL-safe base64 without padding, 22 characters. */
export type Uuid = Brand<string, "Uuid">;

export function offset(n: number): Offset {
  if (!Number.isSafeInteger(n) || n < 0) throwInvalid("an offset is a safe integer from 0 up", n);
  return n as Offset;
}

export function epoch(n: number): Epoch {
  if ((n | 0) !== n || n < -1) throwInvalid("an epoch is an int32 from -1 up", n);
  return n as Epoch;
}

export function nodeId(n: number): NodeId {
  if ((n | 0) !== n || n < 0) throwInvalid("a node id is an int32 from 0 up", n);
  return n as NodeId;
}

/** Used instead of `assert`, which would build its message on every call. */
function throwInvalid(rule: string, n: number): never {
  throw new InvariantError(`${rule}, not ${n}`);
}

/** All zero bytes: no id. */
export const NO_UUID = "AAAAAAAAAAAAAAAAAAAAAA" as Uuid;

export function uuid(text: string): Uuid {
  assert(/^[A-Za-z0-9_-]{22}$/.test(text), `a uuid is 22 characters of URL-safe base64, not ${text}`);
  return text as Uuid;
}

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const DIGIT_CODES = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0));
const DIGIT_VALUES = Uint8Array.from({ length: 128 }, (_, code) =>
  Math.max(0, DIGITS.indexOf(String.fromCharCode(code))),
);

/** @param bytes 16 bytes, most significant half first */
export function uuidFromBytes(bytes: Uint8Array): Uuid {
  assert(bytes.length === 16, "a uuid is 16 bytes");
  return uuidAt(bytes, 0);
}

/** Decodes the 16 bytes at `at`. Avoids native calls, because it runs for every topic of every request. */
export function uuidAt(bytes: Uint8Array, at: number): Uuid {
  const codes = new Array<number>(22);
  for (let i = 0; i < 22; i++) {
    const from = (i * 6) >> 3;
    const pair = ((bytes[at + from] as number) << 8) | (from === 15 ? 0 : (bytes[at + from + 1] as number));
    codes[i] = DIGIT_CODES[(pair >> (10 - ((i * 6) & 7))) & 63] as number;
  }
  return String.fromCharCode(...codes) as Uuid;
}

export function uuidToBytes(id: Uuid): Uint8Array {
  const bytes = new Uint8Array(16);
  writeUuid(id, bytes, 0);
  return bytes;
}

/** Writes the UUID's 16 bytes at position `at`. */
export function writeUuid(id: Uuid, into: Uint8Array, at: number): void {
  let bits = 0;
  for (let i = 0; i < 22; i++) {
    bits = (bits << 6) | (DIGIT_VALUES[id.charCodeAt(i)] as number); // a uuid's characters are all below 128
    if ((i & 3) !== 0) into[at + ((i * 6) >> 3)] = bits >> (((i + 1) * 6) & 7);
  }
}
