import { expect, test } from "vitest";
import { AVRO } from "../../../../src/protocol/schemas/avro/schema-format-adapter.js";
import { PRIMITIVES } from "../../../../src/protocol/schemas/avro/types.js";
import { array, doubling, enumOf, field, fixed, map, parse, record } from "./schemas.js";

const compare = (reader: unknown, writer: unknown) => AVRO.incompatibilities(parse(reader), parse(writer));
const found = (reader: unknown, writer: unknown) => compare(reader, writer).map(({ kind, path }) => `${kind} ${path}`);

const R = (...fields: unknown[]) => record("R", fields);
const [a, b] = [field("a", "int"), field("b", "int")];
const list = (type: string) => R(field("next", ["null", "R"]), field("value", type));

test("a primitive reads itself and what is promoted to it, and nothing else", () => {
  const pairs = PRIMITIVES.flatMap((reader) =>
    PRIMITIVES.filter((writer) => found(reader, writer).length === 0).map((writer) => `${reader}<${writer}`),
  );
  expect(pairs.join(" ")).toBe(
    "null<null boolean<boolean int<int long<int long<long float<int float<long float<float " +
      "double<int double<long double<float double<double bytes<bytes bytes<string string<bytes string<string",
  );
});

// prettier-ignore
test.each<[string, unknown, unknown, string[]]>([
  ["a type is narrowed", "int", "long", ["TYPE_MISMATCH /"]],
  ["logical types do not count", { type: "long", logicalType: "timestamp-micros" }, { type: "int", logicalType: "date" }, []],
  ["items are promoted", array("long"), array("int"), []],
  ["items are narrowed", array("int"), array("long"), ["TYPE_MISMATCH /items"]],
  ["values are promoted", map("long"), map("int"), []],
  ["values are narrowed", map("int"), map("long"), ["TYPE_MISMATCH /values"]],
  ["an array becomes a map", map("int"), array("int"), ["TYPE_MISMATCH /"]],
  ["a fixed becomes bytes", "bytes", fixed("F", 1), ["TYPE_MISMATCH /"]],
  ["an enum becomes a string", "string", enumOf("E", ["A"]), ["TYPE_MISMATCH /"]],
  ["a fixed changes its size", fixed("F", 2), fixed("F", 1), ["FIXED_SIZE_MISMATCH /size"]],
  ["a fixed is renamed", fixed("G", 1), fixed("F", 1), ["NAME_MISMATCH /name"]],
  ["an enum is renamed", enumOf("D", ["A"]), enumOf("E", ["A"]), ["NAME_MISMATCH /name"]],
  ["a record is renamed", record("S"), R(), ["NAME_MISMATCH /name"]],
  ["a namespace changes", record("x.R"), record("y.R"), []],
  ["the reader has an alias", record("x.S", [], { aliases: ["R"] }), record("x.R"), []],
  ["the alias is of another namespace", record("x.S", [], { aliases: ["R"] }), record("y.R"), ["NAME_MISMATCH /name"]],
  ["the writer has an alias", R(), record("S", [], { aliases: ["R"] }), ["NAME_MISMATCH /name"]],
  ["symbols are added and moved", enumOf("E", ["C", "B", "A"]), enumOf("E", ["A", "B"]), []],
  ["a symbol is removed", enumOf("E", ["A"]), enumOf("E", ["A", "B"]), ["MISSING_ENUM_SYMBOLS /symbols"]],
  ["a symbol is removed, with a default", enumOf("E", ["A"], { default: "A" }), enumOf("E", ["A", "B"]), []],
  ["a field is removed", R(a), R(a, b), []],
  ["fields are moved", R(b, a), R(a, b), []],
  ["a field is added", R(a, b), R(a), ["READER_FIELD_MISSING_DEFAULT_VALUE /fields/1"]],
  ["a field is added with a default", R(a, { ...b, default: 0 }), R(a), []],
  ["a field is added with the default null", R(field("n", ["null", "int"], { default: null })), R(), []],
  ["a nullable field is added", R(field("n", ["null", "int"])), R(), ["READER_FIELD_MISSING_DEFAULT_VALUE /fields/0"]],
  ["only the added field's enum has a default", R(field("e", enumOf("E", ["A"], { default: "A" }))), R(), ["TYPE_MISMATCH /fields/0/type"]],
  ["a field with a default changes its type", R(field("a", "string", { default: "" })), R(a), ["TYPE_MISMATCH /fields/0/type"]],
  ["a field is renamed with an alias", R({ ...b, aliases: ["a"] }), R(a), []],
  ["only the writer's field has the alias", R(a), R({ ...b, aliases: ["a"] }), ["READER_FIELD_MISSING_DEFAULT_VALUE /fields/0"]],
  ["a field matches two", R({ ...b, aliases: ["a"] }), R(a, b), ["AMBIGUOUS_FIELD /fields/0"]],
  ["a type becomes a union", ["null", "long"], "int", []],
  ["a type becomes a union without it", ["null", "string"], "int", ["MISSING_UNION_BRANCH /"]],
  ["a union becomes a type that reads all", "double", ["int", "float"], []],
  ["a union becomes one of its branches", "int", ["int", "null"], ["TYPE_MISMATCH /1"]],
  ["branches are added and moved", ["string", "int", "null"], ["null", "int"], []],
  ["a branch is removed", ["null", "int"], ["null", "int", "string"], ["MISSING_UNION_BRANCH /2"]],
  ["a branch is renamed with an alias", ["null", record("S", [], { aliases: ["R"] })], ["null", R()], []],
  ["the second branch of a name fits", [record("x.R", [b]), record("y.R", [a])], R(a), []],
  ["a record in a union breaks", ["null", R(a, b)], ["null", R(a)], ["MISSING_UNION_BRANCH /1"]],
  ["the writer's union is empty", "int", [], []],
  ["a recursive type is promoted", list("long"), list("int"), []],
  ["a recursive type is narrowed", list("int"), list("long"), ["TYPE_MISMATCH /fields/1/type"]],
  ["several things break", record("S", [field("a", "null"), b]), R(a), ["NAME_MISMATCH /name", "TYPE_MISMATCH /fields/0/type", "READER_FIELD_MISSING_DEFAULT_VALUE /fields/1"]],
])("%s", (_, reader, writer, expected) => expect(found(reader, writer)).toEqual(expected));

test("a message names the field, also inside unions", () => {
  const order = (...fields: unknown[]) =>
    record("Order", [field("buyer", ["null", R(field("home", ["null", record("Address", fields)]))])]);
  expect(compare(order(a, b), order(a)).map(({ message }) => message)).toEqual([
    "The field 'buyer' of Order in the reader's schema has no branch that can read record R of the writer's schema. " +
      "The field 'b' of Address in the reader's schema has no default value and is missing in the writer's schema",
  ]);
});

test("a type used in many places is compared once, and at most 100 differences are reported", () => {
  expect(found(doubling(60, "long"), doubling(60, "int"))).toEqual([]);
  expect(found(doubling(60, "int"), doubling(60, "long"))).toHaveLength(100);
});

test("a union of 5,000 records is compared by name", () => {
  const union = Array.from({ length: 5_000 }, (_, index) => record(`R${index}`, [a]));
  expect(found(union.toReversed(), union)).toEqual([]);
  const reader = [...union, "long", record("New", [], { aliases: ["Old"] })];
  expect(found(reader, ["int", record("Old"), record("x.R7", [a]), record("R8")])).toEqual(["MISSING_UNION_BRANCH /3"]);
});

test("a chain of names that is too long to follow is incompatible", () => {
  const chain = (prefix: string) =>
    R(
      ...Array.from({ length: 5_000 }, (_, index) =>
        field(`${prefix}${index}`, record(`C${index}`, index === 0 ? [] : [field("a", `C${index - 1}`)])),
      ),
      field("last", "C4999"),
    );
  expect(found(chain("r"), chain("w"))).toEqual(["TOO_COMPLEX /"]);
});
