import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Lease, MemoryPool } from "../../../src/platform/world/memory-backpressure-pool.js";
import { MemoryShare } from "../../../src/platform/world/memory-budget.js";

const LIMIT = 1_000;
const newPool = () => new MemoryPool({ own: () => undefined }, new MemoryShare("requests", LIMIT));

test("one allocation may take at most half of the pool's free memory", () => {
  const pool = newPool();
  pool.lease().resize(200);
  expect([399, 400, 401].map((bytes) => pool.admits(pool.lease(), bytes))).toEqual([true, true, false]);
});

test("one waiter at a time may exceed the limit, and smaller requests overtake waiting ones", async () => {
  const pool = newPool();
  const first = await pool.take(3 * LIMIT);
  const granted: number[] = [];
  const take = async (bytes: number) => granted.push((await pool.take(bytes)).bytes);
  const large = take(2 * LIMIT);
  await take(LIMIT / 2);
  expect(granted).toEqual([LIMIT / 2]);
  first.release();
  await large;
  expect(granted).toEqual([LIMIT / 2, 2 * LIMIT]);
});

test("allocations that grow in steps all finish, and at most one of them exceeds the pool's limit", async () => {
  const holders = fc.array(
    fc.record({ size: fc.integer({ min: 1, max: 2 * LIMIT }), step: fc.integer({ min: 20, max: 400 }) }),
    { maxLength: 30 },
  );
  await fc.assert(
    fc.property(holders, fc.iterator(fc.nat(), { minLength: Infinity }), async (wanted, draws) => {
      const pool = newPool();
      const running: { lease: Lease; size: number; step: number }[] = wanted.map((one) => ({
        ...one,
        lease: pool.lease(),
      }));
      let finished = 0;
      while (running.length > 0) {
        for (const holder of running.splice(Number(draws.next().value) % running.length, 1)) {
          const { lease, size, step } = holder;
          const wantedBytes = () => size - lease.bytes;
          const grow = () => {
            lease.resize(Math.min(size, lease.bytes + step));
            running.push(holder);
          };
          if (wantedBytes() === 0) {
            lease.release();
            finished++;
          } else if (pool.admits(lease, wantedBytes())) grow();
          else pool.wait({ lease, wantedBytes, resume: grow });
        }
        await Promise.resolve();
      }
      expect([finished, pool.share.usedBytes]).toEqual([wanted.length, 0]);
      expect(pool.share.peakBytes).toBeLessThanOrEqual(LIMIT + Math.max(0, ...wanted.map(({ size }) => size)));
    }),
    { seed: 1, numRuns: 200 },
  );
});
