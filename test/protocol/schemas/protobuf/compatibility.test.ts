import { expect, test } from "vitest";
import { SCHEMA_LIMITS } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { PROTOBUF } from "../../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { CORPUS, corpus, parse, proto2, proto3 } from "./schemas.js";

const OTHERS = "message A {} message B {} enum E { E0 = 0; } enum F { F0 = 0; }";
const m2 = (body: string) => proto2(`message M { ${body} } ${OTHERS}`);
const m3 = (body: string) => proto3(`message M { ${body} } ${OTHERS}`);

function found(reader: ReturnType<typeof parse>, writer: ReturnType<typeof parse>): string {
  return PROTOBUF.incompatibilities(reader, writer)
    .map(({ kind, path }) => `${kind} ${path}`)
    .join(", ");
}

// prettier-ignore
const RULES: readonly (readonly [rule: string, writer: string, reader: string, expected: string])[] = [
  ["the package changes", "package a;", "package b;", "PACKAGE_CHANGED #/"],
  ["the syntax changes", m2("optional int32 a = 1;"), m3("int32 a = 1;"), ""],
  ["a message is added", "message A {}", "message A {} message B {}", ""],
  ["a message moves", "message A {} message B {}", "message B {} message A {}", ""],
  ["a message is removed", "message A {} message B {}", "message A {}", "MESSAGE_REMOVED #/B"],
  ["a nested message is removed", m3("message In {}"), m3(""), "MESSAGE_REMOVED #/M/In"],
  ["a nested message changes", m3("message In { bool a = 1; }"), m3("message In { A a = 1; }"), "FIELD_KIND_CHANGED #/M/In/1"],
  ["an enum is added", m3(""), m3("enum G { G0 = 0; }"), ""],
  ["an enum is removed", m3("enum G { G0 = 0; }"), m3(""), ""],
  ["an enum's value is added", "enum G { A = 0; }", "enum G { A = 0; B = 1; }", ""],
  ["an enum's value is renamed", "enum G { A = 0; }", "enum G { B = 0; }", ""],
  ["an enum's value is removed", "enum G { A = 0; B = 1; }", "enum G { A = 0; }", ""],
  ["a field is added", m3(""), m3("int32 a = 1;"), ""],
  ["a field is removed", m3("int32 a = 1;"), m3(""), ""],
  ["a field is renamed", m3("int32 a = 1;"), m3("int32 b = 1;"), ""],
  ["a field is reserved", m3("int32 a = 1;"), m3("reserved 1;"), ""],
  ["a required field is added", m2(""), m2("required int32 a = 1;"), "REQUIRED_FIELD_ADDED #/M/1"],
  ["a required field is removed", m2("required int32 a = 1;"), m2(""), "REQUIRED_FIELD_REMOVED #/M/1"],
  ["a scalar becomes a message", m3("bytes a = 1;"), m3("A a = 1;"), "FIELD_KIND_CHANGED #/M/1"],
  ["an enum becomes a message", m3("E a = 1;"), m3("A a = 1;"), "FIELD_KIND_CHANGED #/M/1"],
  ["a list becomes a map", m3("repeated A a = 1;"), m3("map<bool, A> a = 1;"), "FIELD_KIND_CHANGED #/M/1"],
  ["a group becomes a message", m2("optional group G = 1 {}"), m2("message G {} optional G g = 1;"), "FIELD_KIND_CHANGED #/M/1"],
  ["a field gets another message", m3("A a = 1;"), m3("B a = 1;"), "FIELD_NAMED_TYPE_CHANGED #/M/1"],
  ["a field gets another enum", m3("E a = 1;"), m3("F a = 1;"), ""],
  ["a type is written in full", m3("A a = 1;"), m3(".A a = 1;"), ""],
  ["a map is removed", m3("map<string, A> a = 1;"), m3(""), ""],
  ["a map is renamed and widened", m3("map<int32, A> a = 1;"), m3("map<int64, A> b = 1;"), ""],
  ["a map's keys change", m3("map<int32, A> a = 1;"), m3("map<string, A> a = 1;"), "FIELD_SCALAR_KIND_CHANGED #/M/1"],
  ["a map's values change", m3("map<bool, A> a = 1;"), m3("map<bool, B> a = 1;"), "FIELD_NAMED_TYPE_CHANGED #/M/1"],
  ["an optional number becomes repeated", m3("optional int32 a = 1;"), m3("repeated int32 a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED #/M/1"],
  ["an optional number becomes required", m2("optional E a = 1;"), m2("required E a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED #/M/1"],
  ["a repeated number loses its label", m3("repeated double a = 1;"), m3("double a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED #/M/1"],
  ["a number without a label becomes repeated", m3("double a = 1;"), m3("repeated double a = 1;"), ""],
  ["a number becomes optional", m3("int32 a = 1;"), m3("optional int32 a = 1;"), ""],
  ["a string's label changes", m2("repeated string a = 1;"), m2("optional bytes a = 1;"), ""],
  ["a message's label changes", m2("optional A a = 1;"), m2("repeated A a = 1;"), ""],
  ["a oneof is added", m3(""), m3("oneof o { A a = 1; B b = 2; }"), ""],
  ["a oneof is removed", m3("oneof o { A a = 1; B b = 2; }"), m3(""), ""],
  ["a oneof is renamed", m3("oneof o { A a = 1; B b = 2; }"), m3("oneof p { A a = 1; B b = 2; }"), ""],
  ["a oneof gets a new field", m3("oneof o { A a = 1; }"), m3("oneof o { A a = 1; B b = 2; }"), ""],
  ["a oneof loses a field", m3("oneof o { A a = 1; B b = 2; }"), m3("oneof o { A a = 1; }"), "ONEOF_FIELD_REMOVED #/M/o/2"],
  ["a field leaves a oneof", m3("oneof o { A a = 1; B b = 2; }"), m3("oneof o { A a = 1; } B b = 2;"), "ONEOF_FIELD_REMOVED #/M/o/2"],
  ["a oneof's field changes", m3("oneof o { A a = 1; }"), m3("oneof o { B a = 1; }"), "FIELD_NAMED_TYPE_CHANGED #/M/o/1"],
  ["one field moves into a new oneof", m3("A a = 1;"), m3("oneof o { A a = 1; B b = 2; }"), ""],
  ["it changes its type on the way", m3("A a = 1;"), m3("oneof o { bool a = 1; }"), "FIELD_KIND_CHANGED #/M/1"],
  ["two fields move into a oneof", m3("A a = 1; optional B b = 2;"), m3("oneof o { A a = 1; B b = 2; }"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o"],
  ["a field moves into an older oneof", m3("A a = 1; oneof o { B b = 2; }"), m3("oneof o { A a = 1; B b = 2; }"), "FIELD_MOVED_TO_EXISTING_ONEOF #/M/o"],
];

test.each(RULES)("%s", (_, writer, reader, expected) => {
  expect(found(parse(reader), parse(writer))).toBe(expected);
});

test("a scalar type may be replaced only by a wire-compatible scalar type", () => {
  const classes =
    "int32 int64 uint32 uint64 bool E,sint32 sint64,string bytes,fixed32 sfixed32,fixed64 sfixed64,float,double";
  const all = classes
    .split(",")
    .flatMap((types) => types.split(" ").map((type) => ({ type, types, schema: parse(m3(`${type} a = 1;`)) })));
  for (const reader of all)
    for (const writer of all)
      expect(found(reader.schema, writer.schema), `${reader.type} reads ${writer.type}`).toBe(
        reader.types === writer.types ? "" : "FIELD_SCALAR_KIND_CHANGED #/M/1",
      );
});

test("an imported message is compared by its fields, even if it is recursive", () => {
  const importing = (type: string) =>
    parse(proto3('import "c.proto"; message M { c.C c = 1; }'), {
      "c.proto": proto3(`package c; message C { C next = 1; ${type} id = 2; } message Unused { ${type} id = 1; }`),
    });
  expect(found(importing("int64"), importing("int32"))).toBe("");
  expect(found(importing("string"), importing("int32"))).toBe(
    "FIELD_SCALAR_KIND_CHANGED #/c.C/2, FIELD_NAMED_TYPE_CHANGED #/M/1",
  );
});

test("a reason names the field and both types", () => {
  expect(PROTOBUF.incompatibilities(parse(m3("string id = 7;")), parse(m3("int64 id = 7;")))[0]?.message).toBe(
    "The field M.id (7) is string in the reader's schema, and int64 in the writer's schema",
  );
});

test("the number of reasons has a limit", () => {
  const many = Array.from({ length: 150 }, (_, n) => `message M${n} {}`).join("");
  expect(PROTOBUF.incompatibilities(parse("message A {}"), parse(many))).toHaveLength(SCHEMA_LIMITS.differences);
});

test.each(CORPUS)("%s.proto and its descriptor are compatible in both directions", (name) => {
  const text = parse(corpus(name));
  const descriptor = parse(PROTOBUF.print(text, "serialized"));
  expect([found(text, descriptor), found(descriptor, text)]).toEqual(["", ""]);
});

test.each([
  ["proto3", "int32 a = 1; repeated int32 b = 2;", "int32 a = 1; repeated int32 b = 2;", []],
  ["proto2", "required int32 a = 1;", "int32 a = 1 [features.field_presence = LEGACY_REQUIRED];", []],
  ["proto2", "optional group G = 1 {}", "message G {} G g = 1 [features.message_encoding = DELIMITED];", []],
  ["proto3", "M m = 1;", "M m = 1 [features.message_encoding = DELIMITED];", ["FIELD_KIND_CHANGED"]],
  ["proto3", "", "int32 a = 1 [features.field_presence = LEGACY_REQUIRED];", ["REQUIRED_FIELD_ADDED"]],
])("%s with %s is compared with an edition by its features: %s", (syntax, written, read, kinds) => {
  const reader = parse(`edition = "2023"; message M { ${read} }`);
  const writer = parse(`syntax = "${syntax}"; message M { ${written} }`);
  expect(PROTOBUF.incompatibilities(reader, writer).map(({ kind }) => kind)).toEqual(kinds);
});

test("schemas that only have a public import are compared by its messages", () => {
  const wrapper = (type: string) => parse('import public "a";', { a: `message M { ${type} a = 1; }` });
  expect(PROTOBUF.incompatibilities(wrapper("int64"), wrapper("int32"))).toEqual([]);
  expect(PROTOBUF.incompatibilities(wrapper("string"), wrapper("int32"))).toHaveLength(1);
});
