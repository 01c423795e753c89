/**
 * JSON Schema, drafts 4 to 2020-12.
 *
 *   text ─▶ meta-schema.ts ─▶ references.ts ─▶ shape-normalizer.ts
 *        ─▶ recursive-compatibility-check.ts (using compatibility-rules.ts)
 *
 * Records are JSON already, and are not validated against their schema.
 */
import { SCHEMA_LIMITS, SchemaError, type RecordCodec, type SchemaFormat } from "../schema-format-interface.js";
import { describeJson, isJsonObject, parseJson, printJson, sortJsonKeys, type Json } from "../parse-json.js";
import { compareShapes } from "./recursive-compatibility-check.js";
import { checkMetaSchema } from "./meta-schema.js";
import { References } from "./references.js";
import { ShapeNormalizer } from "./shape-normalizer.js";

export interface JsonSchema {
  readonly root: Json;
  readonly references: References;
}

const CODEC: RecordCodec = {
  decode: (payload) => printJson(parseJson(textOf(payload))),
  encode: (json) => Buffer.from(printJson(parseJson(json))),
};

export const JSON_SCHEMA: SchemaFormat<JsonSchema> = {
  parse({ text, imports }, how) {
    const root = parseDocument(text);
    if (how === "strict") checkMetaSchema(root);
    const references = new References(
      root,
      imports.map(({ name, text }) => ({ name, root: parseDocument(text) })),
    );
    if (how === "strict") references.check(root);
    return { root, references };
  },
  print: ({ root }, form) => printJson(form === "normalized" ? sortJsonKeys(root) : root),
  incompatibilities: (reader, writer) =>
    compareShapes(
      new ShapeNormalizer(reader.references).of(reader.root),
      new ShapeNormalizer(writer.references).of(writer.root),
    ),
  codec: () => CODEC,
};

function parseDocument(text: string): Json {
  if (Buffer.byteLength(text) > SCHEMA_LIMITS.textBytes)
    throw new SchemaError(`The schema has more than ${SCHEMA_LIMITS.textBytes} bytes`);
  const root = parseJson(text);
  if (isJsonObject(root) || typeof root === "boolean") return root;
  throw new SchemaError(`A JSON Schema is an object, true or false, not ${describeJson(root)}`);
}

function textOf(payload: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(payload);
  } catch {
    throw new SchemaError("Invalid JSON: the bytes are not UTF-8");
  }
}
