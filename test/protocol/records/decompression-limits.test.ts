/** Limits on the event loop time and memory that compressed batches may consume. */
import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { commonJobs } from "../../../src/node/shared-worker-thread-jobs.js";
import { MemoryBudget } from "../../../src/platform/world/memory-budget.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import type { OffloadParameters } from "../../../src/platform/world/world.js";
import { type CodecName, HEADER_BYTES, readBatchHeader } from "../../../src/protocol/records/batch.js";
import { assembleBatch, buildBatch } from "../../../src/protocol/records/build-batch.js";
import {
  CodecError,
  compress,
  decompress,
  initCodecs,
  withDecompressed,
} from "../../../src/protocol/records/compression-codecs.js";
import { findTimestamp } from "../../../src/protocol/records/find-timestamp.js";
import { RecordCursor } from "../../../src/protocol/records/record-reader.js";
import { validateCopied } from "../../../src/protocol/records/validate-mirrored-batches.js";
import { requestValidator } from "../../../src/protocol/records/validation-worker-job.js";
import { OFFLOAD_FROM_BYTES, type ProduceRules } from "../../../src/protocol/records/validate-produced-batch.js";

beforeAll(initCodecs);

const MIB = 2 ** 20;
const RULES: ProduceRules = {
  maxMessageBytes: MIB,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: Infinity,
  timestampAfterMaxMs: Infinity,
  nowMs: 0,
  compression: "producer",
  zstd: true,
  transactional: false,
};

function countingWorld(processBytes = 512 * MIB) {
  const counts = { jobs: 0, queued: 0, queuedMax: 0, turns: 0 };
  const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));
  const clock = { nowMs: () => 0, yield: () => nextTurn().then(() => void counts.turns++) };
  return {
    counts,
    clock,
    slices: new TimeSlices(clock, () => undefined),
    memoryBudget: new MemoryBudget({ processBytes, heapBytes: processBytes / 2 }),
    async offload(name: string, input: Uint8Array, parameters: OffloadParameters) {
      counts.jobs++;
      counts.queuedMax = Math.max(counts.queuedMax, ++counts.queued);
      await nextTurn();
      counts.queued--;
      const job = commonJobs[name];
      if (job === undefined) throw new Error(`unknown job ${name}`);
      return job(input, parameters, new Map());
    },
  };
}

/** Four records with the timestamps 0, 10, 20 and 30. */
const zeros = (codec: CodecName, bytes: number) =>
  buildBatch(
    [0, 10, 20, 30].map((timestamp) => ({ key: null, value: Buffer.alloc(bytes / 4), timestamp })),
    { codec },
  );

describe.each(["gzip", "snappy", "lz4", "zstd"] as const)("with %s", (codec) => {
  test.each([
    [MIB - 100, 0],
    [MIB + 100, 1],
  ])(
    "a small batch that expands to %i bytes takes %i worker thread jobs to validate or search",
    async (bytes, jobs) => {
      const [world, batch] = [countingWorld(), zeros(codec, bytes)];
      expect(batch.length).toBeLessThan(OFFLOAD_FROM_BYTES);
      expect(await requestValidator(world)(batch, RULES)).toMatchObject({ ok: true });
      expect(world.counts.jobs).toBe(jobs);
      expect(await findTimestamp(world, batch, { timestamp: 5, offset: 0 })).toEqual({ timestamp: 10, offset: 1 });
      expect(await findTimestamp(world, batch, { timestamp: 5, offset: 3 })).toEqual({ timestamp: 30, offset: 3 });
      expect(await findTimestamp(world, batch, { timestamp: 31, offset: 0 })).toBeNull();
      expect(world.counts.jobs).toBe(4 * jobs);
    },
  );

  test("a batch may expand to a quarter of the node's memory, whether produced or copied", async () => {
    const world = countingWorld(8 * MIB);
    const [below, above] = [zeros(codec, 2 * MIB - 100), zeros(codec, 2 * MIB)];
    expect(await requestValidator(world)(below, RULES)).toMatchObject({ ok: true });
    expect(await requestValidator(world)(above, RULES)).toMatchObject({ error: "MESSAGE_TOO_LARGE" });
    expect(await validateCopied(world, below, MIB)).toBeNull();
    expect(await validateCopied(world, above, MIB)).toMatchObject({ error: "INVALID_RECORD" });
    expect(world.counts.jobs).toBe(4);
  });

  test.each([0, 100, 200_000, 6 * MIB])(
    "a borrowed buffer of %i bytes has the right content, and is reused or freed afterwards",
    (bytes) => {
      const plain = Buffer.alloc(bytes, "a text of 19 bytes.");
      const packed = compress(codec, plain);
      const lend = () =>
        withDecompressed(codec, packed, 64 * MIB, (lent) => {
          expect(plain.equals(lent)).toBe(true);
          return lent.buffer;
        });
      const [first, second] = [lend(), lend()];
      if (bytes > 0 && "transfer" in ArrayBuffer.prototype)
        expect(first === second || first.byteLength === 0).toBe(true);
    },
  );

  test("withDecompressed matches decompress, even for concatenated, corrupt and oversized streams", async () => {
    const outcome = (read: () => Uint8Array) => {
      try {
        return Buffer.from(read()).toString("base64");
      } catch (error) {
        if (error instanceof CodecError) return error.code;
        throw error;
      }
    };
    const part = fc.tuple(
      fc.oneof(fc.nat(50), fc.nat(150_000)),
      fc.uint8Array({ minLength: 1, maxLength: 80, size: "max" }),
    );
    const parts = fc.array(part, { minLength: 1, maxLength: 3 });
    const property = fc.property(parts, fc.option(fc.nat(), { freq: 2 }), fc.nat(400_000), (all, flipAt, limit) => {
      // A stream that is both corrupt and too large may fail with either error.
      const maxBytes = flipAt === null ? limit : 64 * MIB;
      const packed = Buffer.concat(all.map(([bytes, fill]) => compress(codec, Buffer.alloc(bytes, fill))));
      if (flipAt !== null) packed.writeUInt8(packed.readUInt8(flipAt % packed.length) ^ 4, flipAt % packed.length);
      const lent = outcome(() => withDecompressed(codec, packed, maxBytes, (plain) => Buffer.from(plain)));
      expect(lent).toBe(outcome(() => decompress(codec, packed, { maxBytes })));
    });
    await fc.assert(property, { numRuns: 100, seed: 1 });
  });
});

test("validating many small batches of one request yields to the event loop", async () => {
  const [world, batch] = [countingWorld(), zeros("lz4", 40)];
  const validate = requestValidator(world);
  await Promise.all(Array.from({ length: 1100 }, async () => validate(batch, RULES)));
  expect(world.counts).toMatchObject({ turns: 4, jobs: 0 }); // the first 200 need no slice
});

test.each([
  [200, 0, 200],
  [201, 0, 200],
  [10, 1, 4],
])("of %i small batches that take %i ms each, %i do not wait for background work", async (count, ms, immediate) => {
  let [nowMs, done] = [0, 0];
  const world = { ...countingWorld(), clock: { nowMs: () => (nowMs += ms) } };
  expect(world.slices.task("coordinator loading").isOver(Infinity)).toBe(true);
  const [validate, batch] = [requestValidator(world), zeros("gzip", 40)];
  const validating = Array.from({ length: count }, () => Promise.resolve(validate(batch, RULES)).then(() => done++));
  await validating[immediate - 1];
  expect([done, world.counts.turns]).toEqual([immediate, 0]);
  await Promise.all(validating);
  expect(world.counts.turns).toBe(count > immediate ? 1 : 0);
});

test("a request's small batches wait for the worker threads one at a time", async () => {
  const [world, batch] = [countingWorld(), zeros("zstd", 2 * MIB)];
  const validate = requestValidator(world);
  await Promise.all(Array.from({ length: 5 }, async () => validate(batch, RULES)));
  expect(world.counts).toMatchObject({ jobs: 5, queuedMax: 1 });
});

test.each([
  [16, 0],
  [17, 1],
])("validating a batch of %i zstd frames takes %i worker thread jobs", async (frames, jobs) => {
  const [world, batch] = [countingWorld(), zeros("zstd", 40)];
  const empty = Array.from({ length: frames - 1 }, () => compress("zstd", Buffer.alloc(0)));
  const joined = assembleBatch(Buffer.concat([batch.subarray(HEADER_BYTES), ...empty]), readBatchHeader(batch));
  expect(await requestValidator(world)(joined, RULES)).toMatchObject({ ok: true });
  expect(world.counts.jobs).toBe(jobs);
});

test("a full queue of the worker threads is a retriable error", async () => {
  const offload = () => Promise.reject(Object.assign(new Error("full"), { code: "queue-full" }));
  const [world, batch] = [{ ...countingWorld(), offload }, zeros("zstd", 2 * MIB)];
  expect(await requestValidator(world)(batch, RULES)).toMatchObject({ error: "REQUEST_TIMED_OUT" });
  expect(await validateCopied(world, batch, MIB)).toMatchObject({ error: "REQUEST_TIMED_OUT" });
});

test("re-encoding may grow a request by at most a sixteenth of the node's memory plus one batch", async () => {
  const [validate, batch] = [requestValidator(countingWorld(16 * MIB)), zeros("zstd", 400_000)];
  const results = await Promise.all([1, 2, 3, 4].map(async () => validate(batch, { ...RULES, compression: "none" })));
  expect(results.map((result) => result.ok || result.error)).toEqual([true, true, true, "REQUEST_TIMED_OUT"]);
});

test("a record header is looked up by key, and its last value is returned", () => {
  const [one, two] = [Buffer.of(1), Buffer.of(2)];
  const headers = [one, one, two, null].map((value, i) => ({ key: i % 2 === 0 ? "a" : "b", value }));
  const cursor = new RecordCursor(
    buildBatch([{ key: null, value: null, timestamp: 0, headers }]).subarray(HEADER_BYTES),
    1,
  );
  cursor.next();
  expect(["a", "b", "ab"].map((key) => cursor.lastHeader(Buffer.from(key)))).toEqual([two, null, null]);
  expect(cursor.next()).toBe(false);
});
