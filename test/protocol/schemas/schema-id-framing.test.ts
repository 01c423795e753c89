import { expect, test } from "vitest";
import { readFramed, writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";

const GUID = "89791762-2336-4186-9674-299b90a802e2";
const GUID_HEX = GUID.replaceAll("-", "");
const bytes = (hex: string) => Buffer.from(hex, "hex");
const header = (key: string, hex: string | null) => ({ key, value: hex === null ? null : bytes(hex) });

test("an id or a GUID is written before the body", () => {
  expect(writeFramed(258, bytes("aa"))).toEqual(bytes("0000000102aa"));
  expect(writeFramed(GUID, bytes("aa"))).toEqual(bytes(`01${GUID_HEX}aa`));
});

test.each([
  ["an id", "0000000102aa", [], 258, "aa"],
  ["an id without data", "0000000001", [], 1, ""],
  ["a GUID before the data", `01${GUID_HEX}aa`, [], GUID, "aa"],
  ["a GUID in the header", "0000000001", [header("__value_schema_id", `01${GUID_HEX}`)], GUID, "0000000001"],
  ["an index path in the header", "aa", [header("__value_schema_id", `01${GUID_HEX}0202`)], GUID, "0202aa"],
  ["the last header", "aa", [header("__value_schema_id", "00"), header("__value_schema_id", "0000000007")], 7, "aa"],
  ["the data if the header is null", "0000000001aa", [header("__value_schema_id", null)], 1, "aa"],
  ["not the key's header", "0000000001aa", [header("__key_schema_id", `01${GUID_HEX}`)], 1, "aa"],
])("a value's schema is named by %s", (_, data, headers, id, body) =>
  expect(readFramed("value", bytes(data), headers)).toEqual({ id, body: bytes(body) }),
);

test.each(["", "00000001", "7b7d202020", `01${GUID_HEX.slice(2)}`, `02${GUID_HEX}`])("%j names no schema", (hex) => {
  expect(readFramed("key", bytes(hex), [])).toBeNull();
  expect(readFramed("key", bytes("0000000001"), [header("__key_schema_id", hex)])).toBeNull();
});
