/** Shorthands for Avro schemas in tests. */
import { AVRO } from "../../../../src/protocol/schemas/avro/schema-format-adapter.js";

export const field = (name: string, type: unknown, more: object = {}) => ({ name, type, ...more });
export const record = (name: string, fields: readonly unknown[] = [], more: object = {}) => ({
  type: "record",
  name,
  fields,
  ...more,
});
export const enumOf = (name: string, symbols: readonly unknown[], more: object = {}) => ({
  type: "enum",
  name,
  symbols,
  ...more,
});
export const fixed = (name: string, size: unknown, more: object = {}) => ({ type: "fixed", name, size, ...more });
export const array = (items: unknown) => ({ type: "array", items });
export const map = (values: unknown) => ({ type: "map", values });

export function parse(schema: unknown, how: "strict" | "lenient" = "strict") {
  return AVRO.parse({ text: JSON.stringify(schema), imports: [] }, how);
}

/** A record that has `last` at the end of 2^levels paths. */
export function doubling(levels: number, last: unknown, more: object = {}): unknown {
  let type: unknown = record("L0", [field("a", last, last === "null" ? { default: null } : {})]);
  for (let level = 1; level <= levels; level++)
    type = record(`L${level}`, [field("a", type, more), field("b", `L${level - 1}`, more)]);
  return type;
}
