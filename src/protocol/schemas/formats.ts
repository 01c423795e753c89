import { SchemaError, type SchemaFormat, type SchemaType } from "./format.js";

const FORMATS: { readonly [type in SchemaType]?: SchemaFormat } = {};

export function formatOf(type: SchemaType): SchemaFormat {
  const format = FORMATS[type];
  if (format === undefined) throw new SchemaError(`Invalid schema type ${type}`);
  return format;
}
