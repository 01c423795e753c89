/**
 * Converts the arguments of `queue.send()` to a record. Bytes are copied, so the caller may reuse its buffer
 * immediately.
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { RecordToWrite } from "../producer/write-record.js";
import { isName, rejectUnknownOptions, whole, wrong } from "./options.js";
import type { SendOptions } from "./types.js";

/** Types that JSON.stringify would silently encode as `{}`. */
const WITHOUT_JSON: ReadonlySet<string> = new Set(["Promise", "Map", "Set", "Blob", "File"]);

const kindOf = (given: unknown) => Object.prototype.toString.call(given).slice("[object ".length, -1);

/** @throws QueueError "bad-option" */
export function newJob(topic: string, value: unknown, options: SendOptions): RecordToWrite {
  if (!isName(topic)) throw wrong('the topic is missing; example: send("mails", { to: "ada@example.org" })');
  rejectUnknownOptions("send()", options, "key headers partition timestamp");
  const { key = null, headers = {}, partition, timestamp } = options;
  if (timestamp !== undefined && !(Number.isSafeInteger(timestamp) && timestamp >= 0))
    throw wrong("timestamp must be whole milliseconds since 1970, as Date.now() returns them");
  return {
    key: bytesOf("key", key),
    value: valueOf(value),
    headers: entriesOf(headers).map(([name, text]) => ({ key: name, value: bytesOf(`the header ${name}`, text) })),
    partition: partition === undefined ? undefined : whole("partition", partition, 0, 2 ** 31 - 1),
    timestamp,
  };
}

function entriesOf(headers: NonNullable<SendOptions["headers"]>): readonly (readonly [string, unknown])[] {
  if (kindOf(headers) === "Object") return Object.entries(headers);
  const list: readonly ({ readonly key?: unknown; readonly value?: unknown } | null)[] = Array.isArray(headers)
    ? headers
    : [null];
  return list.map((header) => {
    if (typeof header?.key === "string") return [header.key, header.value];
    throw wrong('headers must be an object such as { trace: "7f" }, or a list of { key, value }');
  });
}

function bytesOf(what: string, given: unknown): Uint8Array | null {
  if (given === null) return null;
  if (typeof given === "string") return Buffer.from(given);
  if (ArrayBuffer.isView(given)) return Buffer.from(new Uint8Array(given.buffer, given.byteOffset, given.byteLength));
  throw wrong(`${what} must be a string, a Uint8Array or null`);
}

function valueOf(given: unknown): Uint8Array | null {
  const kind = kindOf(given);
  if (kind === "ArrayBuffer") return bytesOf("the value", new Uint8Array(given as ArrayBuffer)); // Works across realms.
  if (given === null || typeof given === "string" || ArrayBuffer.isView(given)) return bytesOf("the value", given);
  let text: string | undefined;
  try {
    text = WITHOUT_JSON.has(kind) ? undefined : JSON.stringify(given);
  } catch (cause) {
    throw wrong(`the value cannot be written as JSON: ${errorMessage(cause)}`);
  }
  if (text !== undefined) return Buffer.from(text);
  const found = given === undefined ? "missing" : `a ${kind}`;
  throw wrong(`the value is ${found}: send() accepts a string, bytes, null, or a JSON-serializable value`);
}
