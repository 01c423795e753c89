import { AVRO } from "./avro/avro.js";
import { SchemaError, type SchemaFormat, type SchemaType } from "./format.js";

const FORMATS: { readonly [type in SchemaType]?: SchemaFormat } = {
  AVRO,
};

export function formatOf(type: SchemaType): SchemaFormat {
  const format = FORMATS[type];
  if (format === undefined) throw new SchemaError(`Invalid schema type ${type}`);
  return format;
}
