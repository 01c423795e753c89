/** A random record of a parsed schema, in Avro's JSON encoding. */

const LONGS = [
  "0",
  "-1",
  "63",
  "86399999",
  "1700000000123",
  "-62135596800001",
  "9223372036854775807",
  "-9223372036854775808",
];
const MAX_DEPTH = 8;

/** Undefined if it gets too deep: some recursive types have no value. */
export function recordOf(root, { pick, between }) {
  const bytes = (length) =>
    JSON.stringify(String.fromCharCode(...Array.from({ length }, () => pick([0, 255, between(0, 255)]))));
  const value = (type, depth) => {
    if (depth > MAX_DEPTH || (type.branches ?? type.symbols)?.length === 0) throw new RangeError("no value");
    const items = () => Array.from({ length: between(0, 2) }, () => value(type.element, depth + 1));
    const float = () => pick(["0.1", "-0.0", "3.4e38", '"NaN"', '"-Infinity"', `${between(-1e6, 1e6)}e-3`]);
    const values = {
      null: () => "null",
      boolean: () => pick(["true", "false"]),
      int: () => String(pick([between(0, 20_000), between(-(2 ** 31), 2 ** 31 - 1)])),
      long: () => pick(LONGS),
      float,
      double: float,
      bytes: () => bytes(between(0, 5)),
      fixed: () => bytes(type.size),
      string: () => JSON.stringify(pick(["", "plain", "é€😀\n"])),
      enum: () => JSON.stringify(pick(type.symbols)),
      array: () => `[${items()}]`,
      map: () => `{${items().map((item, index) => `"${["map", "1"][index]}":${item}`)}}`,
      record: () => `{${[...type.fields.values()].map((field) => `"${field.name}":${value(field.type, depth + 1)}`)}}`,
      union: (branch = pick(type.branches)) =>
        branch.kind === "null" ? "null" : `{"${branch.name?.full ?? branch.kind}":${value(branch, depth + 1)}}`,
    };
    return values[type.kind]();
  };
  try {
    return value(root, 0);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
