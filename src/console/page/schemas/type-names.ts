/** The display names of the schema types. */
import type { SchemaTypeName } from "../../../protocol/reports/subjects.js";

export const TYPE_NAMES: { readonly [type in SchemaTypeName]: string } = {
  AVRO: "Avro",
  PROTOBUF: "Protobuf",
  JSON: "JSON Schema",
};
