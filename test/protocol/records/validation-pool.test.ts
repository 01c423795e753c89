import { createHash } from "node:crypto";
import { beforeAll, expect, test, vi } from "vitest";
import { quotaCores } from "../../../src/platform/host/process/cpu-quota.js";
import { spareThreads } from "../../../src/platform/host/threads/worker-job-pool.js";
import { zstdDecoder } from "../../../src/platform/host/zstd-decoder.js";
import { MemoryBudget } from "../../../src/platform/world/memory-budget.js";
import { TurnPass } from "../../../src/platform/world/pass.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import type { OffloadParameters, OwnWorker } from "../../../src/platform/world/world.js";
import type { CodecName } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { validateGroupJob } from "../../../src/protocol/records/multi-batch-validation-job.js";
import { requestValidator, validateJob } from "../../../src/protocol/records/validation-worker-job.js";
import {
  type ProduceRules,
  type Validated,
  validateProduce,
} from "../../../src/protocol/records/validate-produced-batch.js";
import {
  BATCH_MIN_BYTES,
  GROUP_MAX_BYTES,
  RESTART_DELAY_MS,
  TURN_INLINE_BYTES,
  ValidationPool,
} from "../../../src/protocol/records/validation-pool.js";

beforeAll(initCodecs);

const GIB = 2 ** 30;
const RULES: ProduceRules = {
  maxMessageBytes: 2 ** 20,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: Infinity,
  timestampAfterMaxMs: Infinity,
  nowMs: 0,
  compression: "producer",
  zstd: true,
  transactional: false,
};

function batchOf(codec: CodecName, bytes: number, zeros = 0): Uint8Array {
  const noise = createHash("shake128", { outputLength: bytes }).digest();
  return buildBatch([{ key: null, value: Buffer.concat([noise], bytes + zeros), timestamp: 5 }], { codec });
}

const BATCH = batchOf("lz4", 16_000);
const INLINE_BATCHES = Math.floor(TURN_INLINE_BYTES / BATCH.length);
const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));

function setUp(threads: number) {
  const state = { nowMs: 0, live: 0, jobBytes: [] as number[], fails: false };
  const clock = { nowMs: () => state.nowMs, yield: nextTurn };
  const run: OwnWorker["run"] = async (_, input, parameters) => {
    if (input.length > 0) state.jobBytes.push(input.length);
    await nextTurn();
    if (state.fails) throw new Error("the worker thread has ended");
    return validateGroupJob(zstdDecoder)(input, parameters, new Map());
  };
  const world = {
    clock,
    zstdDecoder,
    spareThreads: threads,
    pass: new TurnPass((fn) => void setImmediate(fn)),
    slices: new TimeSlices(clock, () => undefined),
    memoryBudget: new MemoryBudget({ processBytes: GIB, heapBytes: GIB / 2 }),
    logger: { warn: vi.fn() },
    own: () => undefined,
    offload: (_: string, input: Uint8Array, parameters: OffloadParameters) => validateJob(input, parameters),
    worker: () => (state.live++, { run, end: () => void state.live-- }),
  };
  const pool = new ValidationPool(world);
  const offer = (count: number, batch = BATCH) =>
    Array.from({ length: count }, () => pool.offer(batch, RULES)).filter((verdict) => verdict !== null);
  const turn = async (count: number, batch = BATCH) => {
    const verdicts = await Promise.all(offer(count, batch));
    await nextTurn().then(nextTurn);
    return verdicts;
  };
  return { state, world, pool, offer, turn };
}

async function warm(threads: number) {
  const all = setUp(threads);
  for (let i = 0; i <= threads; i++) await all.turn(30);
  expect(all.state.live).toBe(threads);
  all.state.jobBytes = [];
  return all;
}

test("no thread starts at low load, for tiny batches or without spare cores, and no batch waits for a start", async () => {
  await warm(0);
  const { state, turn } = setUp(2);
  for (let i = 0; i < 3; i++) await turn(INLINE_BATCHES);
  await turn(500, new Uint8Array(BATCH_MIN_BYTES - 1));
  expect(state.live).toBe(0);
  expect(await turn(INLINE_BATCHES + 1)).toEqual([]);
  expect(state.live).toBe(1);
});

test("the batches of one event loop turn are divided among the threads, in one job per thread", async () => {
  const { state, turn } = await warm(2);
  expect((await turn(INLINE_BATCHES + 20)).filter((verdict) => verdict?.ok)).toHaveLength(20);
  expect(state.jobBytes).toEqual([10 * BATCH.length, 10 * BATCH.length]);
});

test("a full pool declines further batches, so the calling thread validates them", async () => {
  const { turn } = await warm(2);
  expect(await turn(300)).toHaveLength(Math.floor((2 * GROUP_MAX_BYTES) / BATCH.length));
  expect(await turn(1, batchOf("lz4", GROUP_MAX_BYTES))).toEqual([]);
});

test.each([false, true])("each batch gets the same result as without a pool (threads fail: %s)", async (fails) => {
  const { state, world, pool, offer } = await warm(2);
  state.fails = fails;
  const batches = (["zstd", "lz4", "snappy", "gzip"] as const).map((codec) => batchOf(codec, 3000));
  batches.push(Buffer.from(BATCH).fill(0, 99, 120), BATCH.subarray(0, -1), batchOf("zstd", 3000, 2 ** 20));
  const changes: Partial<ProduceRules>[] = [
    {},
    { valueNeedsSchema: true },
    { compacted: true },
    { logAppendTime: true, nowMs: 77 },
    { timestampAfterMaxMs: 4 },
    { zstd: false },
    { maxMessageBytes: 3000 },
    { compression: "zstd" },
  ];
  const cases = batches.flatMap((bytes) => changes.map((change) => ({ bytes, rules: { ...RULES, ...change } })));
  expect(offer(INLINE_BATCHES)).toEqual([]);
  const validate = requestValidator(world, pool);
  const results = await Promise.all(cases.map(async ({ bytes, rules }) => validate(Buffer.from(bytes), rules)));
  const brief = (one: Validated) => (one.ok ? { ...one, batch: Buffer.from(one.batch).toString("hex") } : one);
  expect(results.map(brief)).toEqual(
    cases.map(({ bytes, rules }) => brief(validateProduce(Buffer.from(bytes), rules))),
  );
  expect(state.jobBytes).toHaveLength(2);
});

test("a failed thread returns its batches and those that wait, and is replaced after a delay", async () => {
  const { state, world, offer, turn } = await warm(1);
  state.fails = true;
  const running = offer(INLINE_BATCHES + 1);
  await nextTurn();
  expect(await Promise.all([...running, ...offer(INLINE_BATCHES + 1)])).toEqual([null, null]);
  expect(world.logger.warn).toHaveBeenCalledOnce();
  Object.assign(state, { fails: false, nowMs: RESTART_DELAY_MS - 1 });
  await turn(30);
  expect(state.live).toBe(0);
  state.nowMs++;
  await turn(30);
  expect(await turn(INLINE_BATCHES + 1)).toMatchObject([{ ok: true }]);
});

test("closing settles every batch and ends the threads", async () => {
  const { state, pool, offer, turn } = await warm(2);
  const running = offer(INLINE_BATCHES + 1);
  await nextTurn();
  const waiting = offer(INLINE_BATCHES + 1);
  pool.close();
  expect(await Promise.all([...running, ...waiting])).toMatchObject([{ ok: true }, null]);
  expect([await turn(30), state.live]).toEqual([[], 0]);
});

test("the death of the thread that validates a large batch is a retriable error", async () => {
  const offload = () => Promise.reject(Object.assign(new Error("ended"), { code: "worker-ended" }));
  const validate = requestValidator({ ...setUp(0).world, offload });
  expect(await validate(batchOf("lz4", 70_000), RULES)).toMatchObject({ error: "REQUEST_TIMED_OUT" });
});

test("the pool is limited by cores and by memory", () => {
  expect([0.5, 2, 2.9, 3, 6, 64].map((cores) => spareThreads(cores, 4 * GIB))).toEqual([0, 0, 0, 1, 4, 4]);
  expect([0.5, 0.99, 1, 2, 2.5].map((gib) => spareThreads(64, gib * GIB))).toEqual([0, 0, 1, 3, 4]);
});

test.each<[string, Record<string, string>, number]>([
  ["", {}, Infinity],
  ["0::/", { "cpu.max": "max 100000\n" }, Infinity],
  ["0::/", { "cpu.max": "250000 100000\n" }, 2.5],
  ["0::/a/b", { "a/cpu.max": "300000 100000\n", "a/b/cpu.max": "800000 100000\n" }, 3],
  ["4:cpu,cpuacct:/docker/x", { "cpu/cpu.cfs_quota_us": "50000\n", "cpu/cpu.cfs_period_us": "100000\n" }, 0.5],
  ["4:cpu:/a", { "cpu/a/cpu.cfs_quota_us": "-1\n", "cpu/a/cpu.cfs_period_us": "100000\n" }, Infinity],
])("the cgroup %j with %j allows %d cores", (cgroup, files, cores) => {
  const read = (path: string) =>
    path === "/proc/self/cgroup" ? `5:cpuset:/\n${cgroup}\n` : (files[path.replace("/sys/fs/cgroup/", "")] ?? "");
  expect(quotaCores(read)).toBe(cores);
});
