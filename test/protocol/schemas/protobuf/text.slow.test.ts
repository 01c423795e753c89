/** Parsing and printing. test/harness/foreign/buf.sh verifies the descriptors with `buf`. */
import protobufjs from "protobufjs";
import { describe, expect, test } from "vitest";
import { SCHEMA_LIMITS, SchemaError } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { builtInImport, builtInPaths } from "../../../../src/protocol/schemas/protobuf/built-in-imports.js";
import { MAX_FULL_NAME_LENGTH } from "../../../../src/protocol/schemas/protobuf/link.js";
import { PROTOBUF } from "../../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { drawsFrom } from "../../../draws.js";
import { CORPUS, corpus, parse, proto2, proto3, type Imports } from "./schemas.js";

const stored = (text: string, imports?: Imports) => PROTOBUF.print(parse(text, imports), "stored");
const serialized = (text: string, imports?: Imports) => PROTOBUF.print(parse(text, imports), "serialized");
const oneLine = (text: string) => text.replace(/\s+/g, " ").trim();

describe("the stored form", () => {
  // Schema ids are tied to the stored text. If it changes, an already registered schema gets a second id.
  test.each(CORPUS)("of %s.proto does not change", async (name) => {
    await expect(stored(corpus(name))).toMatchFileSnapshot(`stored/${name}.txt`);
  });

  test.each(CORPUS)("of %s.proto is the same from text, from its descriptor and from itself", (name) => {
    expect(stored(serialized(corpus(name)))).toBe(stored(corpus(name)));
    for (const form of ["stored", "normalized", "serialized"] as const) {
      const printed = PROTOBUF.print(parse(corpus(name)), form);
      expect(PROTOBUF.print(parse(printed), form)).toBe(printed);
    }
  });

  test("is the same from a descriptor that buf made", () => {
    const text = proto3(`package p; import "confluent/meta.proto";
      message M { map<string, int64> by_name = 1; optional M next = 2 [(confluent.field_meta).doc = "d"]; }`);
    expect(
      stored(
        "CgdtLnByb3RvEgFwGhRjb25mbHVlbnQvbWV0YS5wcm90byKZAQoBTRIpCgdieV9uYW1lGAEgAygLMhAucC5NLkJ5TmFtZUVudHJ5UgZieU5hbWUSJQoEbmV4dBgCIAEoCzIELnAuTUIGgkQDCgFkSABSBG5leHSIAQEaOQoLQnlOYW1lRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKANSBXZhbHVlOgI4AUIHCgVfbmV4dGIGcHJvdG8z",
      ),
    ).toBe(stored(text));
  });

  test("is the same for a map that is written as its entry, as by the serializer for Java", () => {
    const entry = "message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; }";
    expect(stored(proto3(`message M { repeated .M.TagsEntry tags = 1; ${entry} }`))).toBe(
      stored(proto3("message M { map<string, int32> tags = 1; }")),
    );
  });

  test("keeps an explicit map entry message if the map syntax would change its name", () => {
    const entry = "message Pair { option map_entry = true; string key = 1; int32 value = 2; }";
    const text = proto3(`message M { repeated .M.Pair tags = 1; ${entry} }`);
    expect(oneLine(stored(text))).toBe(text);
  });

  test("is read by protobufjs, with a message as the first declaration", () => {
    const { root } = protobufjs.parse(stored(corpus("shop")));
    expect(root.lookup("shop.v1")?.toJSON().nested).toSatisfy((nested: object) => Object.keys(nested)[0] === "Order");
  });

  test("has no list of messages and no extension in braces, which protobufjs 7 cannot parse", () => {
    const rules = `import "google/protobuf/descriptor.proto"; message R { repeated R all = 1; R one = 2; int32 n = 3; }
      extend R { bool own = 9; } extend google.protobuf.FileOptions { R r = 50000; }`;
    const printed = (options: string) => oneLine(stored(`import "r"; ${options}`, { r: rules }));
    expect(printed("option (r).all = { n: 1 }; option (r).all = {};")).toContain("(r) = { all: { n: 1 }, all: {} };");
    expect(printed("option (r).n = 1; option (r).one.(own) = true;")).toContain(
      "(r).one.(own) = true; option (r).n = 1;",
    );
  });

  test("keeps an import and an option that nothing declares, which the descriptor leaves out", () => {
    const text = proto3(
      'import "validate.proto"; message M { string s = 1 [(validate.rules).string = { min_len: 1 }]; }',
    );
    expect(oneLine(stored(text))).toBe(text);
    expect(serialized(text)).toBe(serialized(proto3("message M { string s = 1; }")));
  });
});

test("the normalized form sorts, but leaves messages and an enum's default where they are", () => {
  const text = proto2(`import "google/type/money.proto"; import "google/type/date.proto";
    message Z { reserved 9, 7; map<int32, int32> b = 4; message In {} oneof o { int32 d = 3; int32 c = 1; } map<bool, bool> a = 2; }
    message A {} enum E { FIRST = 5; Y = 2; X = 1; }`);
  expect(oneLine(PROTOBUF.print(parse(text), "normalized"))).toBe(
    oneLine(`syntax = "proto2"; import "google/type/date.proto"; import "google/type/money.proto";
      message Z { reserved 7, 9; oneof o { int32 c = 1; int32 d = 3; } map<bool, bool> a = 2; message In { } map<int32, int32> b = 4; }
      message A { } enum E { FIRST = 5; X = 1; Y = 2; }`),
  );
});

describe("imports", () => {
  const user = proto3('import "a.proto"; message M { c.C c = 1; }');
  const inner = proto3("package c; message C {}");

  test("31 import paths are built in, and each is a valid schema", () => {
    expect(builtInPaths()).toHaveLength(31);
    for (const path of builtInPaths()) expect(() => parse(builtInImport(path) ?? ""), path).not.toThrow();
  });

  test("a reference takes precedence over a built-in import of the same name", () => {
    const text = proto3('import "google/type/date.proto"; message M { Own own = 1; }');
    expect(stored(text, { "google/type/date.proto": proto3("message Own {}") })).toContain(".Own own");
  });

  test("a transitive type is visible only through a public import, which may be a descriptor", () => {
    const through = (kind: string) => ({ "c.proto": serialized(inner), "a.proto": `import ${kind} "c.proto";` });
    expect(stored(user, through("public"))).toContain(".c.C c = 1;");
    expect(() => parse(user, through(""))).toThrow("c.C is declared in a file that is not imported");
  });

  test("a missing reference, an invalid reference and a cycle are reported by name", () => {
    expect(() => parse(user)).toThrow(
      "M.c: the type c.C is not declared; the schema has no reference for the import a.proto",
    );
    expect(() => parse(user, { "a.proto": "message {" })).toThrow("In the import a.proto: Invalid Protobuf at line 1");
    const nested = { "a.proto": 'import "b.proto";', "b.proto": "message {" };
    expect(() => parse(user, nested)).toThrow(/^In the import b.proto: Invalid Protobuf at line 1/);
    expect(() => parse(user, { "a.proto": 'import "a.proto";' })).toThrow("a.proto imports itself");
  });

  test("a chain may be as long as the limit", () => {
    const chain = (count: number) =>
      Object.fromEntries(Array.from({ length: count }, (_, n) => [`${n}.proto`, `import "${n - 1}.proto";`]));
    expect(() => parse('import "999.proto";', chain(SCHEMA_LIMITS.imports))).not.toThrow();
    expect(() => parse('import "999.proto";', chain(SCHEMA_LIMITS.imports + 1))).toThrow("at most 1000");
  });
});

describe("a schema is rejected", () => {
  test.each([
    ["", "the schema is empty"],
    ['edition = "2022";', "the edition must be"],
    ['edition = "2023"; message M { optional int32 a = 1; }', "editions use features"],
    [Buffer.from("\x62\x08editions").toString("base64"), "the edition must be"],
    ['syntax = "proto4";', 'must be "proto2" or "proto3"'],
    ["nonsense", "Invalid Protobuf descriptor"],
    ['{"type":"string"}', "line 1, column 1: expected a message"],
    ["message M {\n  int32 a = 1\n}", 'line 3, column 1: expected ";", found "}"'],
    ["message M {", 'expected "}", found the end of the text'],
    ["/* open", "a comment is not closed"],
    ['import "open;', "a string is not closed"],
    ['import "\\q";', "unknown escape"],
    ["message M { map<float, M> m = 1; }", "as the key of a map"],
    ["message M { repeated map<bool, M> m = 1; }", "a map field cannot have a label"],
    ["message M { oneof o { repeated M m = 1; } }", "a field in a oneof cannot have a label"],
    ["enum E { A = 2147483648; }", "expected a 32-bit integer"],
    [Buffer.from("\x22\x06\x0a\x04M {}").toString("base64"), '"M {}" is not a valid name'],
  ])("always: %s", (text, message) => {
    for (const how of ["strict", "lenient"] as const) expect(() => parse(text, {}, how)).toThrow(message);
  });

  test.each([
    [proto3("message M { Gone g = 1; }"), "M.g: the type Gone is not declared"],
    [proto3("package a; message M { message a {} a.M m = 1; }"), "the type a.M is not declared"],
    [proto3("message M { int32 a = 1; int32 b = 1; }"), "M.b: field number 1 is already used by a"],
    [proto3("message M { int32 a = 1; int32 a = 2; }"), "M.a: the name is declared twice"],
    [proto3("message M {} enum M { A = 0; }"), "M: the name is declared twice"],
    [proto3('package google.type; import "google/type/date.proto"; message Date {}'), "an import declares this name"],
    [proto3("message M { int32 a = 0; }"), "a field number must be from 1"],
    [proto3("message M { int32 a = 19000; }"), "a field number must be from 1"],
    [proto3("message M { int32 a = 536870912; }"), "a field number must be from 1"],
    [proto3("message M { reserved 9, 2 to 4; int32 a = 1; int32 b = 4; }"), "M.b: the number 4 is reserved"],
    [proto3('message M { reserved "a"; int32 a = 1; }'), "M.a: the name is reserved"],
    [proto3("message M { reserved 4 to 2; }"), "4 to 2 is not a range"],
    [proto3("message M { required int32 a = 1; }"), "proto3 does not allow required fields"],
    [proto3("message M { int32 a = 1 [default = 1]; }"), "proto3 does not allow default values"],
    [proto3("message M { optional group G = 1 {} }"), "proto3 does not allow groups"],
    [proto3("message M { oneof o {} }"), "a oneof must have at least one field"],
    ['edition = "2023"; message M { repeated int32 a = 1 [packed = false]; }', "instead of packed"],
    ['edition = "2023"; message M { option features.field_presence = IMPLICIT; }', "can be set only on a file"],
    [proto3("enum E {}"), "an enum must have at least one value"],
    [proto3("enum E { A = 0; } service S { rpc R(E) returns (E); }"), "S.R: E is not a message"],
    [proto3("option java_package = 5;"), "option java_package: 5 is not a valid string"],
    [proto2("message M { optional uint32 a = 1 [default = -1]; }"), "invalid default: -1 is not a valid uint32"],
    [proto2("enum E { A = 0; } message M { optional E e = 1 [default = B]; }"), "B is not a value of E"],
    [proto2("message M {} extend M { optional M a = 1; optional M b = 1; }"), "field number 1 is already used by a"],
  ])("unless it is stored already: %s", (text, message) => {
    expect(() => parse(text)).toThrow(message);
    const printed = PROTOBUF.print(parse(text, {}, "lenient"), "stored");
    expect(PROTOBUF.print(parse(printed, {}, "lenient"), "stored")).toBe(printed);
  });

  test("beyond the limits of depth, of names and of size", () => {
    const { depth } = SCHEMA_LIMITS;
    const messages = (count: number) => "message M {".repeat(count) + "}".repeat(count);
    expect(stored(serialized(messages(depth)))).toBe(stored(messages(depth)));
    expect(() => parse(messages(depth + 1))).toThrow("nested deeper than 200");
    expect(() => parse(`option (a) = ${"{ a ".repeat(100_000)}`)).toThrow("nested deeper than 200");
    expect(() => parse(`option a${".a".repeat(100_000)} = 1;`)).toThrow("nested deeper than 200");
    expect(() => parse(`message ${"M".repeat(MAX_FULL_NAME_LENGTH)} {}`)).not.toThrow();
    expect(() => parse(`message ${"M".repeat(MAX_FULL_NAME_LENGTH + 1)} {}`)).toThrow("at most 512 characters");
    const fields = Array.from({ length: 9000 }, (_, n) => `M f${n} = ${n + 1};`).join("");
    expect(() => stored(`package ${"p".repeat(490)}; message M { ${fields} }`)).toThrow("larger than 4194304 bytes");
  });
});

test.each(CORPUS)("%s.proto with one byte changed is rejected, or has a stable stored form", (name) => {
  const draw = drawsFrom(name.length);
  const forms = { latin1: Buffer.from(corpus(name)), base64: Buffer.from(serialized(corpus(name)), "base64") };
  for (let round = 0; round < 200; round++) {
    const encoding = round % 2 === 0 ? "latin1" : "base64";
    const bytes = Buffer.from(forms[encoding]);
    bytes[draw(bytes.length)] = draw(encoding === "base64" && draw(2) === 0 ? 20 : 128);
    let printed: string;
    try {
      printed = stored(bytes.toString(encoding));
    } catch (error) {
      expect(error).toBeInstanceOf(SchemaError);
      continue;
    }
    expect(stored(printed), `round ${round}`).toBe(printed);
  }
});
