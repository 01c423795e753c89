/** Protobuf record encoding. test/harness/foreign/buf.sh compares random records with @bufbuild/protobuf. */
import protobufjs from "protobufjs";
import { describe, expect, test } from "vitest";
import { SCHEMA_LIMITS, SchemaError } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { PROTOBUF } from "../../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { drawsFrom } from "../../../draws.js";
import { corpus, parse, proto2, proto3 } from "./schemas.js";

const WELL_KNOWN = ["any", "duration", "field_mask", "struct", "timestamp", "wrappers"];
const IMPORTS = WELL_KNOWN.map((name) => `import "google/protobuf/${name}.proto";`).join("");

/** Returns the codec for a message with these fields, declared in the package of the well-known types. */
const codecOf = (fields: string, syntax = proto3) =>
  PROTOBUF.codec(parse(syntax(`package google.protobuf; ${IMPORTS} message M { ${fields} } enum E { A = 0; B = 1; }`)));
const bytes = (hex: string) => Buffer.from(hex.replaceAll(" ", ""), "hex");
const hexOf = (payload: Uint8Array) => Buffer.from(payload).toString("hex");

describe("JSON and bytes", () => {
  test.each([
    ["int32 a = 1;", '{"a":-1}', "08 ffffffffffffffffff01"],
    ["int64 a = 1;", '{"a":"9007199254740993"}', "08 8180808080808010"],
    ["uint64 a = 1;", '{"a":"18446744073709551615"}', "08 ffffffffffffffffff01"],
    ["sint32 a = 1;", '{"a":-2147483648}', "08 ffffffff0f"],
    ["sint64 a = 1;", '{"a":"-2"}', "08 03"],
    ["fixed32 a = 1;", '{"a":4294967295}', "0d ffffffff"],
    ["sfixed64 a = 1;", '{"a":"-2"}', "09 feffffffffffffff"],
    ["float a = 1;", '{"a":0.1}', "0d cdcccc3d"],
    ["double a = 1;", '{"a":"-Infinity"}', "09 000000000000f0ff"],
    ["double a = 1;", '{"a":-0}', "09 0000000000000080"],
    ["bool a = 1;", '{"a":true}', "08 01"],
    ["string full_name = 1;", '{"fullName":"é\\n"}', "0a 03 c3a90a"],
    ['bytes a = 1 [json_name = "raw"];', '{"raw":"AP8="}', "0a 02 00ff"],
    ["repeated E a = 1;", '{"a":["B",7]}', "0a 02 0107"],
    ["repeated int32 a = 1 [packed = false];", '{"a":[1,0]}', "08 01 08 00"],
    ["optional int32 a = 1;", '{"a":0}', "08 00"],
    ["oneof o { int32 a = 1; M b = 2; }", '{"b":{}}', "12 00"],
    ["map<bool, string> a = 1;", '{"a":{"false":""}}', "0a 04 0800 1200"],
    ["Timestamp a = 1;", '{"a":"1970-01-01T00:00:01.500Z"}', "0a 08 0801 1080cab5ee01"],
    ["Duration a = 1;", '{"a":"-0.000000001s"}', "0a 0b 10ffffffffffffffffff01"],
    ["FieldMask a = 1;", '{"a":"aB,c"}', "0a 08 0a03615f62 0a0163"],
    ["Int64Value a = 1;", '{"a":"0"}', "0a 00"],
    ["Value a = 1;", '{"a":null}', "0a 02 0800"],
    ["Struct a = 1;", '{"a":{"k":[true]}}', "0a 0d 0a0b 0a016b 1206 3204 0a02 2001"],
    [
      "Any a = 1;",
      '{"a":{"@type":"/google.type.Date","day":1}}',
      `0a 17 0a11${hexOf(Buffer.from("/google.type.Date"))} 12021801`,
    ],
    ["Any a = 1;", '{"a":{"typeUrl":"/X","value":"AQ=="}}', "0a 07 0a022f58 120101"],
  ])("%s %s", (fields, json, hex) => {
    const codec = codecOf(fields);
    expect(hexOf(codec.encode(json))).toBe(hexOf(bytes(`00 ${hex}`)));
    expect(codec.decode(bytes(`00 ${hex}`))).toBe(json);
  });

  test("an invalid timestamp is written only as a raw value, and shown with a warning", () => {
    const [codec, json] = [codecOf("Timestamp a = 1;"), '{"a":{"seconds":"281474976710656"}}'];
    const [payload, warnings] = [bytes("00 0a08 0880808080808040"), new Array<string>()];
    expect(() => codec.encode(json)).toThrow("--raw-values");
    expect(codec.encode(json, { rawValues: true })).toEqual(payload);
    expect(codec.decode(payload, { warn: (text) => warnings.push(text) })).toBe(json);
    expect(warnings).toHaveLength(1);
  });

  test("the base64 value of a Confluent decimal is never mistaken for digits or rounded", () => {
    const codec = PROTOBUF.codec(parse('import public "confluent/type/decimal.proto";'));
    const json = '{"value":"1230","scale":2}';
    expect(() => codec.encode(json)).toThrow("encodes the decimal -26588.28");
    expect(codec.decode(codec.encode(json, { rawValues: true }))).toBe('{"value":"/9dt9A==","scale":2}');
    expect(() => codec.encode('{"value":"BM4=","precision":3}')).toThrow("readers round");
  });

  test("proto2 supports groups, extensions and explicitly set default values", () => {
    const codec = PROTOBUF.codec(parse(corpus("proto2")), "Search");
    const json = '{"result":[{"url":""}],"[old.labels]":["x"]}';
    expect(hexOf(codec.encode(json))).toBe(hexOf(bytes("0202 0b 1200 0c a206 0178")));
    expect(codec.decode(codec.encode(json))).toBe(json);
  });

  test("protobufjs reads what is written", () => {
    const text = proto3("message M { repeated sint64 a = 1; map<string, M> b = 2; float c = 3; }");
    const type = protobufjs.parse(text).root.lookupType("M");
    const value = { a: ["-9223372036854775808", "1"], b: { k: { c: 1.5 } } };
    const payload = PROTOBUF.codec(parse(text)).encode(JSON.stringify(value));
    expect(type.toObject(type.decode(payload.subarray(1)), { longs: String })).toEqual(value);
  });
});

describe("decoding", () => {
  test.each([
    ["skips unknown fields and groups", "int32 a = 1;", "10 05 1b 0801 1c 0807", '{"a":7}'],
    ["skips a field of another shape", "int32 a = 1;", "0d 00000000", "{}"],
    ["leaves out a zero without presence", "int32 a = 1;", "0807 0800", "{}"],
    ["takes lists packed and not", "repeated int32 a = 1;", "0801 0a020203", '{"a":[1,2,3]}'],
    [
      "merges a message that occurs twice",
      "M m = 1; bool a = 2; bool b = 3;",
      "0a021001 0a021801",
      '{"m":{"a":true,"b":true}}',
    ],
    ["keeps the last field of a oneof", "oneof o { int32 a = 1; int32 b = 2; }", "1002 0801", '{"a":1}'],
    ["keeps the last entry of a key", "map<int32, int32> a = 1;", "0a021001 0a021002", '{"a":{"0":2}}'],
    ["cuts a wider integer", "int32 a = 1;", "08 8180808010", '{"a":1}'],
  ])("%s", (_, fields, hex, json) => expect(codecOf(fields).decode(bytes(`00 ${hex}`))).toBe(json));

  test.each([
    ["00 0a05 00", "unexpected end of data inside a field"],
    ["00 08", "unexpected end of data inside a field"],
    ["00 08 ffffffffffffffffffff01", "a varint is longer than 10 bytes"],
    ["00 00", "0 is not a field number"],
    ["00 0c", "group 1 has an end tag without a start tag"],
    ["00 0f", "unknown wire type 7"],
    ["02 0a", "message index does not match any message"],
  ])("rejects %s", (hex, message) => expect(() => codecOf("M m = 1;").decode(bytes(hex))).toThrow(message));

  test.each([
    ["M a = 1;", "0a02 1005", "field 2 is omitted"],
    ["int32 a = 1;", "0d 00000000", "its type does not match"],
    ["int32 a = 1;", "08 8180808010", "truncated"],
    ["string a = 1;", "0a01 ff", "not valid UTF-8"],
  ])("reports what the JSON of %s %s lacks", (fields, hex, reason) => {
    const reasons: string[] = [];
    codecOf(fields).decode(bytes(`00 ${hex}`), { onIncomplete: (text) => reasons.push(text) });
    expect(reasons.join()).toContain(reason);
  });

  test("a record with one byte changed is rejected, or decodes to JSON that can be encoded again", () => {
    const codec = PROTOBUF.codec(parse(corpus("shop")));
    const record = codec.encode(`{ "orderId": 5, "items": { "a": { "SKU": "x", "price": { "units": 3 } } }, "card": "",
      "history": { "1": "PAID" }, "deltas": [-1, 2], "at": "2026-01-01T00:00:00.1+01:00" }`);
    const draw = drawsFrom(1);
    for (let round = 0; round < 1000; round++) {
      const changed = Buffer.from(record);
      changed[1 + draw(changed.length - 1)] = draw(256);
      let json: string;
      try {
        json = codec.decode(changed);
      } catch (error) {
        expect(error).toBeInstanceOf(SchemaError);
        continue;
      }
      expect(JSON.parse(codec.decode(codec.encode(json)))).toEqual(JSON.parse(json));
    }
  });
});

describe("encoding", () => {
  test.each([
    ["int64 a_b = 1;", '{"a_b":9007199254740993}', '{"aB":"9007199254740993"}'],
    ["int32 a = 1;", '{"a":"1.5e1"}', '{"a":15}'],
    ["E a = 1; M b = 2;", '{"a":1,"b":null}', '{"a":"B"}'],
    ["bytes a = 1;", '{"a":"-_8"}', '{"a":"+/8="}'],
    ["Timestamp a = 1;", '{"a":"2026-01-01T01:00:00+01:00"}', '{"a":"2026-01-01T00:00:00Z"}'],
  ])("%s also accepts %s", (fields, json, shown) => {
    expect(codecOf(fields).decode(codecOf(fields).encode(json))).toBe(shown);
  });

  test.each([
    ["repeated M m = 1;", '{"m":[{},{"x":1}]}', "m[1].x: google.protobuf.M has no such field"],
    ["int32 a = 1;", '{"a":2147483648}', "a: 2147483648 is not a valid int32"],
    ["uint64 a = 1;", '{"a":-1}', "is not a valid uint64"],
    ["int64 a = 1;", '{"a":1.5}', "is not a valid int64"],
    ["int64 a = 1;", '{"a":1e999999999}', "is not a valid int64"],
    ["float a = 1;", '{"a":1e39}', "is not a valid float"],
    ["string a = 1;", '{"a":1}', "is not a valid string"],
    ["bytes a = 1;", '{"a":"no base64"}', "is not a valid bytes"],
    ["E a = 1;", '{"a":"C"}', "is not a valid google.protobuf.E"],
    ["repeated E a = 1;", '{"a":"A"}', "is not an array"],
    ["oneof o { E a = 1; E b = 2; }", '{"a":0,"b":0}', "b: a is already set"],
    ["Timestamp a = 1;", '{"a":"2026-02-30T00:00:00Z"}', "is not a google.protobuf.Timestamp"],
    ["Any a = 1;", '{"a":{"@type":"/X"}}', 'does not declare the type "/X"'],
    ["Any a = 1;", '{"a":{"@type":"/google.protobuf.Duration","value":"1s","nanos":1}}', "exactly the keys"],
    ["map<int32, E> a = 1;", '{"a":{"1":0,"01":1}}', 'duplicate key "01"'],
    ["int32 a_b = 1;", '{"a_b":1,"aB":null}', "a_b is already set"],
    ["string a = 1;", '{"a":"\\ud83d"}', "unpaired surrogate"],
    ["bytes a = 1;", '{"a":"secret"}', "is not a valid bytes"],
    ["", "[]", "an array is not a google.protobuf.M"],
  ])("%s rejects %s", (fields, json, message) => expect(() => codecOf(fields).encode(json)).toThrow(message));

  test("a required field must be present", () => {
    expect(() => codecOf("required E a = 1;", proto2).encode("{}")).toThrow("the required field a is missing");
  });
});

describe("the index path", () => {
  const schema = parse(
    proto3("package p; message A { int32 a = 1; } message B { map<bool, A> m = 1; message C { int32 c = 1; } }"),
  );

  test("is one zero for the first message, and counts the entries of maps", () => {
    expect(hexOf(PROTOBUF.codec(schema).encode("{}"))).toBe("00");
    expect(hexOf(PROTOBUF.codec(schema, "p.B").encode("{}"))).toBe("0202");
    expect(hexOf(PROTOBUF.codec(schema, "B.C").encode("{}"))).toBe("040202");
    expect(PROTOBUF.codec(schema).decode(bytes("040202 0801"))).toBe('{"c":1}');
    expect(PROTOBUF.codec(schema).decode(bytes("0200 0801"))).toBe('{"a":1}');
  });

  test("is not guessed if clients disagree on whether map entries count", () => {
    const nested = "message Paid { int32 paid = 1; } message Refunded { int32 refunded = 1; bool all = 2; }";
    const codec = PROTOBUF.codec(parse(proto3(`message Event { map<bool, bool> tags = 1; ${nested} }`)));
    expect(() => codec.decode(bytes("040002 0807"))).toThrow(/Event.Paid if .* Event.Refunded if .*--map-entries/);
    expect(codec.decode(bytes("040002 0807"), { mapEntries: "counted" })).toBe('{"paid":7}');
    expect(codec.decode(bytes("040002 0807"), { mapEntries: "skipped" })).toBe('{"refunded":7}');
    expect(codec.decode(bytes("040002 0807 1001"))).toBe('{"refunded":7,"all":true}');
    expect(codec.decode(bytes("040000 0807"))).toBe('{"paid":7}');
    expect(codec.decode(bytes("040004 0807"))).toBe('{"refunded":7}');
  });

  test("refers to the public import of a schema that has no message", () => {
    const imports = {
      a: proto3("message A {} message B { int32 b = 1; }"),
      b: 'import public "a";',
      c: "message C {}",
    };
    const codec = PROTOBUF.codec(parse('import public "b";', imports), "B");
    expect(hexOf(codec.encode('{"b":1}'))).toBe("02020801");
    expect(codec.decode(bytes("02020801"))).toBe('{"b":1}');
    expect(() => PROTOBUF.codec(parse('import public "a"; import public "c";', imports))).toThrow(
      "which of the schema's public",
    );
  });

  test("may be missing, as in the records of kafkajs' client", () => {
    expect(PROTOBUF.codec(schema).decode(bytes("0801"))).toBe('{"a":1}');
    expect(PROTOBUF.codec(schema).decode(bytes(""))).toBe("{}");
  });

  test("needs a message that the schema has", () => {
    expect(() => PROTOBUF.codec(schema, "C")).toThrow("no message C. It has p.A, p.B, p.B.C");
    expect(() => PROTOBUF.codec(parse("package p;"))).toThrow("declares no message");
  });
});

test("messages are nested as deep as the limit, and no deeper", () => {
  const codec = codecOf("repeated M m = 1;");
  const nested = (levels: number) => `${'{"m":['.repeat(levels - 1)}{}${"]}".repeat(levels - 1)}`;
  const deepest = codec.encode(nested(SCHEMA_LIMITS.depth));
  expect(codec.decode(deepest)).toBe(nested(SCHEMA_LIMITS.depth));
  expect(() => codec.encode(nested(SCHEMA_LIMITS.depth + 1))).toThrow("nested deeper");
  const deeper = protobufjs.Writer.create().uint32(0).uint32(0x0a).bytes(deepest.subarray(1)).finish();
  expect(() => codec.decode(deeper)).toThrow("nested deeper than 200");
  expect(() => codec.decode(Buffer.alloc(100_000, 0x13).fill(0, 0, 1))).toThrow("nested deeper than 200");
});

test("a long name cannot expand a small record into huge JSON", () => {
  const codec = codecOf(`repeated M m = 1; bool b = 2 [json_name = "${"n".repeat(100_000)}"];`);
  expect(() => codec.decode(bytes(`00${"0a021001".repeat(1000)}`))).toThrow("its JSON is too large");
});

describe("the features of an edition", () => {
  const codec = PROTOBUF.codec(parse(corpus("edition2023")));

  test.each([
    ['{"explicit":0}', "1000"],
    ['{"packed":[1,2],"expanded":[1,2]}', "1a020102 2001 2002"],
    ['{"delimited":{"id":0},"prefixed":{"id":0}}', "2b 0800 2c 3202 0800"],
    ['{"items":{"":{"id":1}}}', "3a06 0a00 12020801"],
    ['{"card":"","[e23.bonus]":0}', "4a00 a00600"],
  ])("determine the encoding of %s", (json, hex) => {
    expect(codec.encode(json)).toEqual(bytes(`00 ${hex}`));
    expect(codec.decode(bytes(`00 ${hex}`))).toBe(json);
  });

  test("determine field presence and whether an enum is closed", () => {
    expect(hexOf(codec.encode('{"implicit":0}'))).toBe("00");
    expect(() => codec.encode('{"prefixed":{}}')).toThrow("required field id");
    expect(() => codec.encode('{"state":5}')).toThrow("closed enum");
  });
});
