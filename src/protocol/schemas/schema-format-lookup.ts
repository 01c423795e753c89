import { AVRO } from "./avro/schema-format-adapter.js";
import { SchemaError, type SchemaFormat, type SchemaType } from "./schema-format-interface.js";
import { JSON_SCHEMA } from "./json/json-schema.js";
import { PROTOBUF } from "./protobuf/schema-format-adapter.js";

const FORMATS: { readonly [type in SchemaType]?: SchemaFormat } = {
  AVRO,
  PROTOBUF,
  JSON: JSON_SCHEMA,
};

export function formatOf(type: SchemaType): SchemaFormat {
  const format = FORMATS[type];
  if (format === undefined) throw new SchemaError(`Invalid schema type ${type}`);
  return format;
}
