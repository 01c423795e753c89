/**
 * Avro for the registry and the tools. Confluent's registry calls Apache Avro for Java, so that library decides what
 * is valid, how it is printed and what is compatible: test/harness/foreign/avro.sh compares the two.
 *
 *   text ─ parse ─▶ types ─┬─ print ─────────▶ stored or normalized text
 *                          ├─ compatibility ─▶ reasons
 *                          └─ decode, encode ─ bytes ◀─▶ JSON
 */

import type { SchemaFormat } from "../schema-format-interface.js";
import { avroIncompatibilities } from "./compatibility.js";
import { decodeAvro } from "./decode.js";
import { avroEncoder } from "./encode.js";
import { parseAvro } from "./parse.js";
import { printAvro } from "./print.js";
import type { AvroSchema } from "./types.js";

export const AVRO: SchemaFormat<AvroSchema> = {
  parse: parseAvro,
  inlineReferences: (schema) =>
    schema.importedNames.size === 0 ? schema : { ...schema, importedRoots: new Set(), importedNames: new Set() },
  print: printAvro,
  incompatibilities: (reader, writer) => avroIncompatibilities(reader.root, writer.root),
  codec: ({ root }) => ({
    decode: (payload, options) => decodeAvro(root, payload, options),
    encode: avroEncoder(root),
  }),
};
