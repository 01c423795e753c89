/**
 * Protobuf for the registry. Some clients send `.proto` text and others a descriptor. Both become one model, and what
 * is stored is printed from that, so that one schema has one id.
 *
 *     text ──── read-text ───────┐                    ┌─▶ print-text, write-descriptor
 *                                ├─▶ link ─▶ model ───┼─▶ compatibility
 *     base64 ── read-descriptor ─┘                    └─▶ codec
 */

import type { SchemaFormat } from "../format.js";
import { protobufCodec } from "./codec.js";
import { incompatibilities } from "./compatibility.js";
import { loadSchema, type ProtobufSchema } from "./load.js";
import { printText } from "./print-text.js";
import { writeDescriptor } from "./write-descriptor.js";

export const PROTOBUF: SchemaFormat<ProtobufSchema> = {
  parse: loadSchema,
  print({ file, knownImports }, form) {
    if (form === "serialized") return writeDescriptor(file, knownImports).toString("base64");
    return printText(file, form === "normalized" ? "sorted" : "declared");
  },
  incompatibilities: (reader, writer) => incompatibilities(reader.file, writer.file),
  codec: protobufCodec,
};
