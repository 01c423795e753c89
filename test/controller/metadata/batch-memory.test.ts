import { expect, test } from "vitest";
import { decodeBatch, encodeBatch } from "../../../src/controller/metadata/records.js";
import { uuid } from "../../../src/platform/base/branded-id-types.js";

test("a metadata batch retains only the bytes that the controller's limits count", () => {
  const records = [{ kind: "topic-deleted", topicId: uuid("topic0000000000000000w") }] as const;
  const batch = encodeBatch(records);
  expect(batch.buffer.byteLength).toBe(batch.length);
  expect(decodeBatch(batch)).toEqual(records);
});
