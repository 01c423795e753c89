/** The codec for the payload after a record's schema id: the message index path, followed by the message. */

import { SCHEMA_LIMITS, SchemaError, type DecodeOptions, type RecordCodec } from "../schema-format-interface.js";
import { parseJson, printJson } from "../parse-json.js";
import { fromJson } from "./from-json.js";
import type { ProtobufSchema } from "./load-with-imports.js";
import { fileOfRecords, hasIndexedEntries, messageAt, pathTo, readPath, writePath } from "./message-index.js";
import { allMessages, type Message, type ProtoFile } from "./model.js";
import { toJson } from "./to-json.js";
import { readMessage, writeMessage } from "./message-value.js";
import { WireReader } from "./wire.js";

export function protobufCodec(schema: ProtobufSchema, name?: string): RecordCodec {
  const { symbols } = schema;
  const file = fileOfRecords(schema);
  const [first] = file.messages;
  if (first === undefined) {
    const more =
      schema.publicImports.length > 1
        ? ", and a record cannot identify which of the schema's public imports it uses"
        : "";
    throw new SchemaError(`The schema declares no message${more}`);
  }
  const written = name === undefined ? first : messageNamed(file, name);
  const writtenPath = pathTo(written, file);
  const prefix = writePath(writtenPath);
  const isPortable = messageAt(writtenPath, file, "skipped") === written;
  const names = new Set(allMessages(file).flatMap(({ isMapEntry, fullName }) => (isMapEntry ? [] : fullName)));
  const declaresEntries = hasIndexedEntries(file);
  return {
    messages: { written: written.fullName, all: names },
    decode(payload, options = {}) {
      const reader = new WireReader(payload);
      const path = readPath(reader);
      const counted = options.mapEntries === "skipped" ? undefined : messageAt(path, file, "counted");
      const skipped = options.mapEntries === "counted" ? undefined : messageAt(path, file, "skipped");
      const named = counted ?? skipped;
      if (named === undefined) {
        // The kafkajs registry client writes no index path. A message's first byte is at least 8, which as a path
        // length would be negative or at least 4, so a message is rarely mistaken for a path.
        if ((payload[0] ?? 8) < 8)
          throw new SchemaError("The record's message index does not match any message in the schema");
        return show(first, payload, options);
      }
      const body = reader.rest();
      const isClear = skipped === undefined || skipped === named || named === written;
      const type = isClear ? named : choose(named, skipped, body, options);
      if (names.size > 1) options.onMessage?.(type.fullName);
      return show(type, body, options);
    },
    encode(text, options = {}) {
      // A message in a list takes two levels of JSON.
      const json = parseJson(text, { maxDepth: 2 * SCHEMA_LIMITS.depth, uniqueKeys: true });
      if (!isPortable)
        options.warn?.(
          `the index of ${written.fullName} counts map entries, so clients that skip them read another message or fail: declare nested messages before map fields`,
        );
      return explained(`The JSON is not a ${written.fullName}`, () =>
        Buffer.concat([prefix, writeMessage(fromJson(written, json, symbols, options))]),
      );
    },
  };

  function show(type: Message, body: Uint8Array, options: DecodeOptions): string {
    return explained(`The record is not a ${type.fullName}`, () =>
      printJson(toJson(readMessage(type, body, symbols.extensionOf), symbols, options)),
    );
  }

  /** Decides between the two messages that an index path can name, by the record's fields or by the schema's text. */
  function choose(counted: Message, skipped: Message, body: Uint8Array, { warn }: DecodeOptions): Message {
    const fitsCounted = fits(counted, body);
    if (fitsCounted !== fits(skipped, body)) return fitsCounted ? counted : skipped;
    const doubt = `is a ${counted.fullName} if its producer counts map entries in the message index, as Confluent's Python client and Kontiki do, and a ${skipped.fullName} if it skips them, as Confluent's JavaScript client does: run "kontiki consume" with --map-entries counted or skipped`;
    if (!declaresEntries) throw new SchemaError(`The record ${doubt}`);
    warn?.(`map entries were counted, because the schema declares them. The record ${doubt}`);
    return counted;
  }

  function fits(type: Message, body: Uint8Array): boolean {
    let isComplete = true;
    try {
      show(type, body, { onIncomplete: () => (isComplete = false) });
      return isComplete;
    } catch (error) {
      if (error instanceof SchemaError) return false;
      throw error;
    }
  }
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

function explained<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof SchemaError ? new SchemaError(`${what}: ${error.message}`) : error;
  }
}
