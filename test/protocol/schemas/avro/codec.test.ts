import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { AVRO } from "../../../../src/protocol/schemas/avro/schema-format-adapter.js";
import { SchemaError } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { type Draw, drawsFrom } from "../../../draws.js";
import { array, doubling, enumOf, field, fixed, map, parse, record } from "./schemas.js";

const codecOf = (schema: unknown) => AVRO.codec(parse(schema, "lenient"));
const encode = (schema: unknown, json: string) => Buffer.from(codecOf(schema).encode(json)).toString("hex");
const decode = (schema: unknown, hex: string) => codecOf(schema).decode(Buffer.from(hex, "hex"));

const logical = (type: string, logicalType: string) => ({ type, logicalType });
const MONEY = { type: "bytes", logicalType: "decimal", precision: 4, scale: 2 };
const PRICE = [MONEY];
const TIMESTAMP = logical("long", "timestamp-millis");
const [A, B] = [record("n.A", [field("a", "int")]), record("n.B", [field("b", "int")])];
const LIST = record("List", [field("next", ["null", "List"])]);

test.each([
  ["long", "9223372036854775807", "feffffffffffffffff01"],
  ["long", "-9223372036854775808", "ffffffffffffffffff01"],
  ["float", "0.1", "cdcccc3d"],
  ["float", "-0.0", "00000080"],
  ["double", '"-Infinity"', "000000000000f0ff"],
  ["bytes", '"ab"', "6162"],
  [["bytes"], '"\\u0000\\u009bÿ"', "0006009bff"],
  [map("int"), '{"__proto__":1,"1":2}', "04125f5f70726f746f5f5f0202310400"],
  [["null", "long"], "null", "00"],
  [["null", "long"], "5", "020a"],
  [["int", "long"], '{"long":5}', "020a"],
  [["null", A, B], '{"n.B":{"b":1}}', "0402"],
  [["null", map("int")], '{"a":1}', "020202610200"],
  [["null", map("int")], '{"map":{"map":1}}', "0202066d61700200"],
  [["null", map("int")], '{"map":1,"a":1}', "0204066d61700202610200"],
  [PRICE, "-0.05", "0002fb"],
  [PRICE, "1.28", "00040080"],
  [fixed("F", 2, { ...MONEY, type: "fixed" }), "-0.01", "ffff"],
  [
    fixed("F", 16, { logicalType: "uuid" }),
    '"00010203-0405-0607-0809-0a0b0c0d0e0f"',
    "000102030405060708090a0b0c0d0e0f",
  ],
  [logical("int", "date"), '"1969-12-31"', "01"],
  [logical("int", "time-millis"), '"00:00:00.001"', "02"],
  [logical("bytes", "big-decimal"), "12.30", "0404ce04"],
  [TIMESTAMP, '"1969-12-31T23:59:59.999Z"', "01"],
  [TIMESTAMP, "9223372036854775807", "feffffffffffffffff01"],
  [logical("long", "timestamp-nanos"), '"2262-04-11T23:47:16.854775807Z"', "feffffffffffffffff01"],
  [logical("long", "local-timestamp-micros"), '"1970-01-01T00:00:00.000001"', "02"],
  [logical("int", "timestamp-millis"), "1", "02"],
])("%j encodes to and decodes from %s", (schema, json, hex) => {
  expect(decode(schema, hex)).toBe(json);
  expect(encode(schema, json)).toBe(hex);
});

test.each([
  [["null", "long"], '{"long":5}', "5"],
  [["int", "long"], "4294967296", '{"long":4294967296}'],
  [[enumOf("E", ["A"]), "string"], '"B"', '{"string":"B"}'],
  [[A, B], '{"b":1}', '{"n.B":{"b":1}}'],
  [TIMESTAMP, "1", '"1970-01-01T00:00:00.001Z"'],
  [TIMESTAMP, '"1970-01-01T02:00:00+02:00"', '"1970-01-01T00:00:00.000Z"'],
  [PRICE, '"\\u0001"', "0.01"],
  [["float", "long"], "16777217", '{"long":16777217}'],
  [["float", "double"], "0.123456789012", '{"double":0.123456789012}'],
  [[MONEY, "string"], '"N/A"', '{"string":"N/A"}'],
  [["null", MONEY], '{"bytes":"9.99"}', "9.99"],
  [PRICE, "1.500e1", "15.00"],
  [record("R", [field("a", ["null", "int"], { default: null })]), "{}", '{"a":null}'],
  [record("R", [field("a", [map("int"), "int"], { default: { int: 1 } })]), "{}", '{"a":{"map":{"int":1}}}'],
])("%j also accepts %s", (schema, json, same) => expect(decode(schema, encode(schema, json))).toBe(same));

test.each([
  [PRICE, '"\\u007fÿ"', "00047fff", "327.67"],
  [fixed("F", 2, { ...MONEY, type: "fixed" }), "327.67", "7fff", "327.67"],
  [logical("long", "time-micros"), "-1", "01", "-1"],
])("%j accepts the invalid %s only as a raw value, and shows it with a warning", (schema, json, hex, shown) => {
  const [codec, warnings] = [codecOf(schema), new Array<string>()];
  expect(() => codec.encode(json)).toThrow("--raw-values");
  const bytes = Buffer.from(codec.encode(json, { rawValues: true }));
  expect(bytes.toString("hex")).toBe(hex);
  expect(codec.decode(bytes, { warn: (text) => warnings.push(text) })).toBe(shown);
  expect(warnings).toHaveLength(1);
});

test("a quoted number for a decimal is rejected as ambiguous after an earlier value was given as bytes", () => {
  const [codec, warnings] = [codecOf(PRICE), new Array<string>()];
  codec.encode('"\\u0001"', { warn: (text) => warnings.push(text) });
  expect(warnings.join()).toContain("read as the decimal 0.01");
  expect(() => codec.encode('"5"')).toThrow("ambiguous");
  expect(codec.decode(codec.encode('"5"', { rawValues: true }))).toBe("0.53");
});

test("bytes of Avro's JSON encoding that look like a number are not read as that number silently", () => {
  expect(() => encode(PRICE, '{"bytes":"2"}')).toThrow("as a byte string it means 0.50");
  expect(() => encode({ ...MONEY, precision: 9 }, '"09"')).toThrow("as a byte string it means 123.45");
  const [codec, warnings] = [codecOf(PRICE), new Array<string>()];
  for (const json of ['"2"', '"2.00"', "2"])
    expect(codec.decode(codec.encode(json, { warn: (text) => warnings.push(text) }))).toBe("2.00");
  expect(warnings).toEqual([expect.stringContaining("as a byte string it means 0.50")]);
});

test("allowing raw values does not silently encode a quoted decimal such as 9.99 as bytes", () => {
  const [codec, warnings] = [codecOf({ ...MONEY, precision: 12 }), new Array<string>()];
  const raw = (json: string) => codec.encode(json, { rawValues: true, warn: (text) => warnings.push(text) });
  expect(() => raw('"9.99"')).toThrow("means 9593306.17");
  raw('"5"');
  raw('"N/A"');
  for (const text of ["9,99", "$9.99", "1,000", "9.99"]) expect(() => raw(`"${text}"`)).toThrow("without quotes");
  raw('"\\u0001"');
  raw('"d"');
  expect(codec.decode(raw('"9.99"'))).toBe("9593306.17");
  expect(warnings.join().match(/"[^"]+"/g)).toEqual(['"5"', '"N/A"', '"9.99"']);
});

test("a block may have a size prefix", () => expect(decode(array("int"), "03040204020600")).toBe("[1,2,3]"));

test.each([
  ["int", "2147483648", "At $: expected int, found 2147483648"],
  ["long", "1.5", "expected long"],
  ["float", "1e39", "expected float"],
  ["bytes", '"€"', "characters up to \\u00ff"],
  [fixed("F", 2), '"a"', "a string of 2 characters"],
  [enumOf("E", ["A"]), '"B"', "a symbol of E"],
  [["int", "string"], "true", "one of [int, string]"],
  [array(A), '[{"a":1},{"a":"x"}]', 'At $[1].a: expected int, found "x"'],
  [A, "{}", 'the field "a" is missing'],
  [A, '{"a":1,"b":2}', 'n.A has no field "b"'],
  [PRICE, "0.001", "at most 4 digits, 2 of them after the point"],
  [[MONEY, "string"], '"9.99"', "matches bytes and string: specify the union branch"],
  [[logical("int", "date"), "long"], "5", "matches int and long"],
  [[A, { ...A, name: "n.C" }], '{"a":1}', "matches n.A and n.C"],
  ["string", '"\\ud83d"', "unpaired surrogate"],
  [{ ...MONEY, precision: "4" }, '"9.99"', "no valid precision"],
  [record("R", [field("a", "bytes", MONEY)]), '{"a":"9.99"}', "logicalType is outside its type"],
  [{ type: "bytes", "connect.name": "org.apache.kafka.connect.data.Decimal" }, '"9.99"', "holds plain bytes"],
  [record("io.debezium.data.VariableScaleDecimal", [field("value", "bytes")]), '{"value":"999"}', "unscaled number"],
  [record("R", [field("a", MONEY, { default: "0" })]), "{}", "a byte string that means 0.48"],
  [PRICE, "100", "at most 4 digits"],
  [PRICE, "1e999999999", "at most 4 digits"],
  [TIMESTAMP, '"2023-02-30T00:00:00Z"', 'such as "1970-01-01T00:00:00.000Z"'],
  [TIMESTAMP, '"2023-02-01T00:00:00.0001Z"', "expected long or a timestamp"],
  [logical("long", "timestamp-nanos"), '"2263-01-01T00:00:00Z"', "expected long or a timestamp"],
])("%j rejects %s", (schema, json, message) => expect(() => encode(schema, json)).toThrow(message));

describe("hostile records", () => {
  const HUGE = "feffffffffffffff7f";
  const LONG_NAME = array(record("R", [field("a".repeat(100_000), "null")]));

  test.each([
    ["a huge string", "string", HUGE, "with 0 bytes remaining"],
    ["a negative length", "string", "01", "invalid length of -1 bytes"],
    ["a huge fixed", fixed("F", 2 ** 31 - 1), "00", "bytes expected"],
    ["a huge count of nulls", array("null"), HUGE, "more than 100036 values"],
    ["many blocks of empty records", array(record("R")), "c09a0c".repeat(1_000), "values, the limit"],
    ["records that double without a byte", doubling(60, "null"), "", "values, the limit"],
    ["a long name, many times", LONG_NAME, "d00f00", "characters as JSON"],
    ["a record that is its own field", record("R", [field("a", "R")]), "", "nested deeper than 200"],
    ["an endless varint", "long", "ff".repeat(11), "longer than ten bytes"],
    ["an int of 33 bits", "int", "8080808010", "2147483648 is not an int"],
    ["a boolean of 2", "boolean", "02", "2 is not a boolean"],
    ["an unknown branch", ["null"], "02", "index 1 is out of range for 1 union branches"],
    ["an unknown symbol", enumOf("E", ["A"]), "01", "index -1 is out of range for 1 enum symbols"],
    ["bytes after the value", "int", "0000", "1 unexpected bytes after the end"],
  ])("%s is rejected", (_, schema, hex, message) => expect(() => decode(schema, hex)).toThrow(message));

  test("nesting is accepted up to the limit, in encoding and decoding", () => {
    const json = (depth: number) => `${'{"next":'.repeat(depth)}null${"}".repeat(depth)}`;
    expect(decode(LIST, encode(LIST, json(200)))).toBe(json(200));
    expect(() => encode(LIST, json(201))).toThrow("nested deeper than 200");
    expect(() => decode(LIST, `${"02".repeat(200)}00`)).toThrow("nested deeper than 200");
  });

  test("defaults that double with each level are rejected", () => {
    expect(() => encode(doubling(60, "null", { default: {} }), "{}")).toThrow("too large");
  });
});

/** Returns a random schema and a generator of its values in avsc's representation. */
function drawType(draw: Draw, depth: number, name: string): { schema: unknown; name: string; value: () => unknown } {
  const some = <Item>(make: (index: number) => Item) => Array.from({ length: draw(4) }, (_, index) => make(index));
  const plain = (kind: string, value: () => unknown) => ({ schema: kind, name: kind, value });
  const inner = (index: number) => drawType(draw, depth - 1, `${name}_${index}`);
  const makers = [
    () => plain("null", () => null),
    () => plain("boolean", () => draw(2) === 1),
    () => plain("int", () => draw(2 ** 32) - 2 ** 31),
    () => plain("long", () => (draw(2 ** 32) - 2 ** 31) * (1 + draw(2 ** 20))),
    () => plain("float", () => Math.fround(draw(1e6) / 7)),
    () => plain("double", () => draw(1e9) / -7),
    () => plain("string", () => String.fromCodePoint(...some(() => [draw(128), 0x20ac, 0x1f600][draw(3)] ?? 0))),
    () => plain("bytes", () => Buffer.from(some(() => draw(256)))),
    () => ({ schema: fixed(name, 2), name, value: () => Buffer.from([draw(256), draw(256)]) }),
    () => ({ schema: enumOf(name, ["A", "B"]), name, value: () => "AB"[draw(2)] }),
  ];
  const nested = [
    (item = inner(0)) => ({ schema: array(item.schema), name: "array", value: () => some(item.value) }),
    (item = inner(0)) => {
      const value = () => Object.fromEntries(some((index) => [["map", "int", "x"][index], item.value()]));
      return { schema: map(item.schema), name: "map", value };
    },
    (fields = some(inner)) => ({
      schema: record(
        name,
        fields.map(({ schema }, index) => field(`f${index}`, schema)),
      ),
      name,
      value: () => Object.fromEntries(fields.map(({ value }, index) => [`f${index}`, value()])),
    }),
    () => {
      const all = [plain("null", () => null), ...some(inner)].filter((branch) => branch.name !== "union");
      const branches = [...new Map(all.map((branch) => [branch.name, branch])).values()];
      const value = (branch = branches[draw(branches.length)]) =>
        branch === undefined || branch.name === "null" ? null : { [branch.name]: branch.value() };
      return { schema: branches.map(({ schema }) => schema), name: "union", value: () => value() };
    },
  ];
  const choices = depth > 0 && draw(4) > 0 ? nested : makers;
  return choices[draw(choices.length)]?.() ?? plain("null", () => null);
}

test("random records agree with avsc, and corrupt records are decoded or rejected", () => {
  for (let seed = 0; seed < 300; seed++) {
    const draw = drawsFrom(seed);
    const { schema: type, value } = drawType(draw, 4, "T");
    const schema = record("R", [field("a", type)]);
    const theirs = avsc.Type.forSchema(schema as avsc.Schema, { wrapUnions: true });
    const ours = codecOf(schema);
    const datum = { a: value() };
    const bytes = theirs.toBuffer(datum);
    expect(Buffer.from(ours.encode(theirs.toString(datum))), `seed ${seed}`).toEqual(bytes);
    expect(Buffer.from(ours.encode(ours.decode(bytes))), `seed ${seed}`).toEqual(bytes);
    if (bytes.length === 0) continue;

    expect(() => ours.decode(bytes.subarray(0, draw(bytes.length))), `seed ${seed}`).toThrow(SchemaError);
    bytes[draw(bytes.length)] = draw(256);
    const read = () => {
      try {
        return ours.decode(bytes);
      } catch (error) {
        if (error instanceof SchemaError) return undefined;
        throw error;
      }
    };
    const json = read();
    if (json !== undefined) expect(ours.decode(ours.encode(json)), `seed ${seed}`).toBe(json);
  }
});
