/**
 * What follows the schema's id in a record: the path to the message among the declarations, and then the message.
 * The path is a count and that many indexes, all as zigzag varints. A single 0 stands for the first message.
 */

import { SCHEMA_LIMITS, SchemaError, type RecordCodec } from "../format.js";
import { parseJson, printJson } from "../json-text.js";
import { fromJson } from "./from-json.js";
import type { ProtobufSchema } from "./load.js";
import { allMessages, type Container, type Message, type ProtoFile } from "./model.js";
import { toJson } from "./to-json.js";
import { readMessage, writeMessage } from "./values.js";
import { unzigzag, WireReader, WireWriter, zigzag } from "./wire.js";

export function protobufCodec({ file, symbols }: ProtobufSchema, name?: string): RecordCodec {
  const [first] = file.messages;
  if (first === undefined) throw new SchemaError("The schema declares no message");
  const written = name === undefined ? first : messageNamed(file, name);
  const path = writePath(pathTo(written, file));
  return {
    decode(payload) {
      const reader = new WireReader(payload);
      // kafkajs' client writes no path. A message begins with a byte of 8 or more, which as a path would be a count
      // that is negative or at least 4, so it is hardly ever taken for one.
      const named = readPath(reader, file);
      if (named === null && (payload[0] ?? 8) < 8)
        throw new SchemaError("The record's index path names no message of the schema");
      const type = named ?? first;
      return explained(`The record is not a ${type.fullName}`, () =>
        printJson(toJson(readMessage(type, named === null ? payload : reader.rest(), symbols.extensionOf), symbols)),
      );
    },
    encode(text) {
      // A message in a list takes two levels of JSON.
      const json = parseJson(text, { maxDepth: 2 * SCHEMA_LIMITS.depth });
      return explained(`The JSON is not a ${written.fullName}`, () =>
        Buffer.concat([path, writeMessage(fromJson(written, json, symbols))]),
      );
    },
  };
}

/** @param name with or without the package */
function messageNamed(file: ProtoFile, name: string): Message {
  const messages = allMessages(file).filter(({ isMapEntry }) => !isMapEntry);
  const found =
    messages.find(({ fullName }) => fullName === name.replace(/^\./, "")) ??
    messages.find(({ localName }) => localName === name);
  if (found !== undefined) return found;
  const names = messages.slice(0, 20).map(({ fullName }) => fullName);
  throw new SchemaError(
    `The schema has no message ${name}. It has ${names.join(", ")}${messages.length > 20 ? ", …" : ""}`,
  );
}

/** Empty if the message is not in the container. */
function pathTo(wanted: Message, container: Container): number[] {
  for (const [index, message] of container.messages.entries()) {
    const rest = pathTo(wanted, message);
    if (message === wanted || rest.length > 0) return [index, ...rest];
  }
  return [];
}

function writePath(indexes: readonly number[]): Uint8Array {
  const writer = new WireWriter();
  for (const number of indexes.join() === "0" ? [0] : [indexes.length, ...indexes])
    writer.varint(zigzag(BigInt(number)));
  return writer.finish();
}

/** Null if the bytes are no path to a message of the file. */
function readPath(reader: WireReader, file: ProtoFile): Message | null {
  try {
    const next = () => Number(unzigzag(reader.varint()));
    const count = next();
    if (count < 0) return null;
    let message = file.messages[count === 0 ? 0 : next()];
    for (let level = 1; level < count && message !== undefined; level++) message = message.messages[next()];
    return message ?? null;
  } catch (error) {
    if (error instanceof SchemaError) return null;
    throw error;
  }
}

function explained<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof SchemaError ? new SchemaError(`${what}: ${error.message}`) : error;
  }
}
