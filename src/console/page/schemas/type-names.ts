/** The display names of the schema types. */
import type { SchemaTypeName } from "../../../protocol/reports/schema-subject-view-types.js";

export const TYPE_NAMES: { readonly [type in SchemaTypeName]: string } = {
  AVRO: "Avro",
  PROTOBUF: "Protobuf",
  JSON: "JSON Schema",
};
