import { AVRO } from "./avro/avro.js";
import { SchemaError, type SchemaFormat, type SchemaType } from "./format.js";
import { JSON_SCHEMA } from "./json/json-schema.js";
import { PROTOBUF } from "./protobuf/protobuf.js";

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
