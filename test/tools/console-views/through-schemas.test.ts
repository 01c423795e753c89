/** A search that decodes records with schemas, against a registry that is slow, unresponsive or has huge schemas. */
import { expect, test } from "vitest";
import type { RegistryTransport } from "../../../src/client/schemas/transport.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { registryError } from "../../../src/protocol/schemas/registry-request-types.js";
import { writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";
import type { Direction } from "../../../src/protocol/reports/record-view-types.js";
import { PartitionScan, type Step } from "../../../src/tools/console-views/records/partition-scan.js";
import { searchOf } from "../../../src/tools/console-views/records/search-filter.js";
import { SCHEMA_TIMES, BoundedSchemaDecoder } from "../../../src/tools/console-views/records/schema-decoder.js";
import { CodecCache } from "../../../src/tools/schemas/codec-cache.js";

const INT = { status: 200, body: JSON.stringify({ schema: '"int"' }) };
/** 42 in Avro. */
const BODY = Uint8Array.of(84);

/** A clock that advances by `stepMs` on each read, and fires any timer that is not cancelled immediately. */
function clockOf(stepMs: number): Clock {
  let nowMs = 0;
  const after = (ms: number, fire: () => void) => {
    const turn = setImmediate(() => ((nowMs += ms), fire()));
    return { cancel: () => clearImmediate(turn) };
  };
  return { nowMs: () => (nowMs += stepMs), after } as Clock; // the search uses no other Clock method
}

/** Searches one batch, whose records have these ids, for "42". */
async function search(ids: readonly number[], call: RegistryTransport["call"], direction: Direction, stepMs = 0) {
  const schemas = new BoundedSchemaDecoder({ name: "the registry", call }, clockOf(stepMs), new CodecCache());
  const matches = searchOf({ key: "", text: "42" }, schemas.jsonOf.bind(schemas));
  const step: Step = { direction, matches, schemas, maxRecords: 1_000, leftBytes: 1 << 20, leaveOut: () => undefined };
  const [at, stop] = direction === "newer" ? [0, ids.length] : [ids.length, 0];
  const scan = new PartitionScan(step, 0, { at, bound: -Infinity }, stop);
  const bytes = buildBatch(ids.map((id) => ({ key: null, value: writeFramed(id, BODY), timestamp: 1 })));
  const offsets: number[] = [];
  while (!scan.isDone) {
    scan.onResponse({ bytes, aborted: [], maxBytes: 1 << 20, isFirst: true });
    await schemas.arrived();
    for (let hit; (hit = scan.take()) !== undefined;) offsets.push(hit.offset);
  }
  return { offsets: offsets.sort((a, b) => a - b), notes: schemas.notes, endsStep: step.leftBytes === 0 };
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);

test.each(["older", "newer"] as const)(
  "a search towards %s records misses no record whose schema has to be fetched",
  async (way) => {
    const asked: string[] = [];
    const found = await search(
      upTo(200).map((i) => i % 40),
      ({ target }) => (asked.push(target), Promise.resolve(INT)),
      way,
    );
    expect(found).toEqual({ offsets: upTo(200), notes: [], endsStep: false });
    expect(asked).toHaveLength(40);
  },
);

test("searching binary records that have no schema causes few registry requests and no warning", async () => {
  let calls = 0;
  const found = await search(upTo(3_000), () => (calls++, Promise.resolve(registryError(40403, "none"))), "newer");
  expect(found.notes).toEqual([]);
  expect(calls).toBeLessThan(120);
});

test("the search ends with a note if the registry does not respond", async () => {
  const { offsets, notes } = await search([1, 1], () => new Promise(() => undefined), "newer");
  expect([offsets, notes]).toEqual([[], [expect.stringMatching(/only as bytes: .* did not respond in time/)]]);
});

test("the search ends with a note if decoding takes too long", async () => {
  const ids = upTo(SCHEMA_TIMES.allMs / 10).map(() => 1);
  const { offsets, notes, endsStep } = await search(ids, () => Promise.resolve(INT), "newer", 10);
  expect([offsets.length > 0, offsets.length < ids.length, endsStep]).toEqual([true, true, true]);
  expect(notes).toEqual([expect.stringMatching(/takes too long/)]);
});

test("the search stops fetching schema references that would exhaust memory", async () => {
  let calls = 0;
  const schema = " ".repeat(4 << 20);
  const call = () => {
    const references = [{ name: `n${++calls}`, subject: "s", version: calls }];
    return Promise.resolve({
      status: 200,
      body: JSON.stringify({ subject: "s", version: 1, id: 1, schema, references }),
    });
  };
  expect((await search([1], call, "newer")).notes).toEqual([expect.stringMatching(/more than 32.* MiB/)]);
  expect(calls).toBe(8);
});
