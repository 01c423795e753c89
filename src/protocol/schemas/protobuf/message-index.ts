/**
 * The path to a record's message among the declarations: a count and that many indexes, all as zigzag varints.
 * A single 0 stands for the first message.
 *
 * Clients disagree on whether the entry message of a map field takes an index. In
 * `Event { map<..> tags; message Paid; message Refunded }`, the path [0, 1] is Paid for Confluent's Python client, and
 * Refunded for its JavaScript client. Its Java client counts the messages that the schema's text declares.
 */

import { type MapEntries, SCHEMA_LIMITS, SchemaError } from "../schema-format-interface.js";
import type { ProtobufSchema } from "./load-with-imports.js";
import { allMessages, type Container, type Message, type ProtoFile } from "./model.js";
import { unzigzag, type WireReader, WireWriter, zigzag } from "./wire.js";

/** Counts map entries. Empty if the message is not in the container. */
export function pathTo(wanted: Message, container: Container): number[] {
  for (const [index, message] of container.messages.entries()) {
    const rest = pathTo(wanted, message);
    if (message === wanted || rest.length > 0) return [index, ...rest];
  }
  return [];
}

/** A map entry is never the type of a record. */
export function messageAt(path: readonly number[], file: Container, entries: MapEntries): Message | undefined {
  let message: Message | undefined;
  for (const index of path) {
    const { messages }: Container = message ?? file;
    message = (entries === "counted" ? messages : messages.filter(({ isMapEntry }) => !isMapEntry))[index];
    if (message === undefined || message.isMapEntry) return undefined;
  }
  return message;
}

export function writePath(indexes: readonly number[]): Uint8Array {
  const writer = new WireWriter();
  for (const number of indexes.join() === "0" ? [0] : [indexes.length, ...indexes])
    writer.varint(zigzag(BigInt(number)));
  return writer.finish();
}

/** Empty if the bytes do not begin with a path. */
export function readPath(reader: WireReader): number[] {
  try {
    const next = () => Number(unzigzag(reader.varint()));
    const count = next();
    if (count > SCHEMA_LIMITS.depth) return [];
    const path = count === 0 ? [0] : [];
    while (path.length < count) path.push(next());
    return path;
  } catch (error) {
    if (error instanceof SchemaError) return [];
    throw error;
  }
}

/** The map entries that the text declares as messages, and whose removal would move another message's index. */
export function indexedEntries({ messages }: Container): Message[] {
  const last = messages.findLastIndex(({ isMapEntry }) => !isMapEntry);
  return messages.filter(({ isDeclaredEntry }, index) => isDeclaredEntry === true && index < last);
}

export function hasIndexedEntries(file: ProtoFile): boolean {
  return allMessages(file).some((message) => indexedEntries(message).length > 0);
}

/** A schema without messages stands for its only public import, and index paths refer to that file. */
export function fileOfRecords({ file, publicImports: [only, second] }: ProtobufSchema): ProtoFile {
  if (file.messages.length > 0 || only === undefined || second !== undefined) return file;
  const imported = fileOfRecords(only);
  return imported.messages.length > 0 ? imported : file;
}
