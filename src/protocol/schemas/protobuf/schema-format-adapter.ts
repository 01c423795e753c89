/**
 * Protobuf for the registry. Some clients send `.proto` text and others a descriptor. Both become one model, and what
 * is stored is printed from that, so that one schema has one id.
 *
 *     text ──── read-text ───────┐                    ┌─▶ print-text, write-descriptor
 *                                ├─▶ link ─▶ model ───┼─▶ compatibility
 *     base64 ── read-descriptor ─┘                    └─▶ codec
 */

import type { SchemaFormat } from "../schema-format-interface.js";
import { protobufCodec } from "./record-payload-codec.js";
import { incompatibilities } from "./compatibility.js";
import { loadSchema, type ProtobufSchema } from "./load-with-imports.js";
import { fileOfRecords, hasIndexedEntries } from "./message-index.js";
import { printText } from "./print-proto-source.js";
import { writeDescriptor } from "./write-descriptor.js";

export const PROTOBUF: SchemaFormat<ProtobufSchema> = {
  parse: loadSchema,
  print({ file, knownImports }, form) {
    if (form === "serialized") return writeDescriptor(file, knownImports).toString("base64");
    return printText(file, form === "normalized" ? "sorted" : "declared");
  },
  printFolded: ({ file }) => (hasIndexedEntries(file) ? printText(file, "folded") : undefined),
  incompatibilities: (reader, writer) => {
    const read = fileOfRecords(reader);
    // A file that only re-exports another may gain messages or more imports of its own.
    return incompatibilities(read, read === reader.file ? writer.file : fileOfRecords(writer));
  },
  codec: protobufCodec,
};
