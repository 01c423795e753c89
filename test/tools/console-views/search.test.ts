/** A search finds JSON as the console displays it, however the producer formatted it. */
import { expect, test } from "vitest";
import { HEADER_BYTES } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { RecordCursor } from "../../../src/protocol/records/record-reader.js";
import { searchOf } from "../../../src/tools/console-views/records/search-filter.js";

function recordWith(content: string, part: "key" | "value" | "header"): RecordCursor {
  const bytes = (of: string) => (of === part ? Buffer.from(content) : null);
  const headers = [{ key: "h", value: bytes("header") }];
  const batch = buildBatch([{ key: bytes("key"), value: bytes("value"), headers, timestamp: 1 }]);
  const record = new RecordCursor(batch.subarray(HEADER_BYTES), 1);
  record.next();
  return record;
}

test.each([
  ['  "status": "FAILED"', '{"id":1,"status":"FAILED"}', true],
  ['"a": [\n  1,\n  2\n]', '{"a":[1,2]}', true],
  ['"a":1', '{ "a" : 1 }', true],
  ['"city": "zürich"', '{"city":"Z\\u00fcrich"}', true],
  ["Z\\u00fcrich", '{"city":"Z\\u00fcrich"}', true],
  ["a/😀", '"a\\/\\ud83d\\ude00"', true],
  ["ü", '["\\\\u00fc"]', false],
  ["new york", '{"city":"newyork"}', false],
  [" id", '{"a":"valid"}', false],
  ["a, b", "a,b", false],
])("the text %j matches %j: %s", (text, content, isFound) => {
  for (const part of ["key", "value", "header"] as const)
    expect(searchOf({ key: "", text })?.(recordWith(content, part))).toBe(isFound);
  expect(searchOf({ key: "", text }, () => content)?.(recordWith("", "value"))).toBe(isFound);
});

test("a JSON key matches with any indentation, but only with the same strings", () => {
  const matches = searchOf({ key: '{\n  "name": "a, b"\n}', text: "" });
  expect(matches?.(recordWith('{"name":"a, b"}', "key"))).toBe(true);
  expect(matches?.(recordWith('{"name":"a,b"}', "key"))).toBe(false);
});
