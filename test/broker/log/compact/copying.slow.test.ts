/** Followers of a compacted log copy batches with offset gaps, and their logs must reopen after any crash. */
import { beforeAll, expect, test } from "vitest";
import { epoch, offset } from "../../../../src/platform/base/branded-id-types.js";
import type { LogSettings, PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { MemoryDisk } from "../memory-disk.js";
import { Incarnation, NOW, drawsFrom, headersOf, openLog, readAll, synced, turns } from "../world.js";
import { contentsOf, History, type Written } from "./history.js";

beforeAll(() => initCodecs());

const SMALL: Partial<LogSettings> = { segmentBytes: 4096, indexIntervalBytes: 256, cleanupCompact: true };
const TOOLS = { keysMaxBytes: 1 << 22, pace: () => Promise.resolve(true) };

function copySome(leader: PartitionLog, follower: PartitionLog, maxBytes: number): void {
  const plan = leader.plan(follower.end, { maxBytes, upTo: leader.writtenEnd, wholeFirstBatch: true });
  const lent = leader.readNow(plan);
  const highWatermark = leader.end;
  follower.appendAsFollower(Buffer.concat(lent.parts), { fetchEpoch: epoch(1_000_000), highWatermark, nowMs: NOW });
  lent.release();
}

function lastOf(log: PartitionLog, history: History): Map<string, Written> {
  const last = new Map<string, Written>();
  for (const one of contentsOf(readAll(log)).records) if (!history.aborted.has(one.offset)) last.set(one.key, one);
  return last;
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "a follower converges with a compacting leader despite repeated power losses, seed %i",
  async (seed) => {
    const draw = drawsFrom(seed);
    const history = new History(draw, 12);
    const leading = new Incarnation(new MemoryDisk());
    const leader = await openLog(await leading.open(), SMALL);
    const disk = new MemoryDisk();
    let life = new Incarnation(disk);
    let follower = await openLog(await life.open(), SMALL);
    let written = 0;
    for (let round = 0; round < 12 || follower.end < leader.end; round++) {
      if (round < 12) {
        for (let i = 0; i < 60; i++) history.step();
        if (round === 11) history.settle();
        for (; written < history.batches.length; written++)
          leader.appendAsFollower(history.batches[written]!, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
      }
      await synced(leader);
      await turns(100);
      const upTo = leader.producers.unstableFrom(leader.end) ?? leader.end;
      const pass =
        draw(3) === 0 ? null : leader.compaction.run({ nowMs: NOW, upTo, forgetBelow: follower.durableEnd }, TOOLS);
      for (let i = draw(8); i >= 0 && follower.end < leader.end; i--) {
        copySome(leader, follower, 1 + draw(6000));
        if (draw(2) === 0) await synced(follower);
        else await turns(draw(5));
      }
      expect((await pass)?.ended ?? null).toBeNull();
      if (draw(3) > 0) continue;
      const durable = follower.durableEnd;
      // Recovery does not trust the offset of a last batch after a gap, and leaves it to be fetched again.
      const [before, last] = [null, ...headersOf(readAll(follower)).filter(({ base }) => base < durable)].slice(-2);
      const confirmed = last != null && last.base > (before?.last ?? -1) + 1 ? (before?.last ?? -1) + 1 : durable;
      life.kill();
      if (draw(2) === 0) disk.powerLoss(draw);
      life = new Incarnation(disk);
      follower = await openLog(await life.open(), SMALL);
      expect(follower.end).toBeGreaterThanOrEqual(confirmed);
      expect(follower.inspect().corruptRanges).toEqual([]);
    }
    await synced(follower);
    expect(follower.end).toBe(history.end);
    expect(lastOf(leader, history)).toEqual(history.last());
    expect(lastOf(follower, history)).toEqual(history.last());
    expect(follower.inspect().epochs).toEqual(leader.inspect().epochs);
    expect([...leading.failures, ...life.failures, ...disk.violations]).toEqual([]);
  },
);

test("a follower that is truncated below the compacted offset fetches the whole log again", async () => {
  const history = new History(drawsFrom(3), 12);
  for (let i = 0; i < 200; i++) history.step();
  history.settle();
  const leading = new Incarnation(new MemoryDisk());
  const leader = await openLog(await leading.open(), SMALL);
  for (const batch of history.batches) leader.appendAsFollower(batch, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
  await synced(leader);
  await turns(100);
  await leader.compaction.run({ nowMs: NOW, upTo: leader.end, forgetBelow: leader.end }, TOOLS);
  const disk = new MemoryDisk();
  const first = new Incarnation(disk);
  const before = await openLog(await first.open(), SMALL);
  while (before.end < leader.end) copySome(leader, before, 3000);
  await synced(before);
  first.kill();
  const life = new Incarnation(disk);
  const follower = await openLog(await life.open(), SMALL); // the compacted offset survives a restart
  await follower.truncateTo(offset(follower.end - 1));
  expect([follower.start, follower.end]).toEqual([0, 0]);
  while (follower.end < leader.end) copySome(leader, follower, 3000);
  await synced(follower);
  expect(lastOf(follower, history)).toEqual(history.last());
});

test.each([1, 2, 3, 4])(
  "a corrupt follower does not resurrect a key whose tombstone the other replicas have removed, seed %i",
  async (seed) => {
    const history = new History(drawsFrom(seed), 40);
    for (let i = 0; i < 200; i++) history.step();
    history.settle();
    const lives = [new Incarnation(new MemoryDisk()), new Incarnation(new MemoryDisk())] as const;
    const [leader, follower] = await Promise.all(lives.map(async (life) => openLog(await life.open(), SMALL)));
    if (leader === undefined || follower === undefined) throw new Error("two logs were opened");
    for (const log of [leader, follower]) {
      for (const batch of history.batches) log.appendAsFollower(batch, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
      await synced(log);
      await turns(100);
    }
    for (const nowMs of [NOW, NOW + 2 * 86_400_000])
      await leader.compaction.run({ nowMs, upTo: leader.end, forgetBelow: follower.end }, TOOLS);
    await follower.markCorrupt(offset(history.end >> 1));
    await follower.truncateTo(follower.intact.end);
    while (follower.end < leader.end) copySome(leader, follower, 3000);
    await synced(follower);
    const there = (log: PartitionLog) => [...lastOf(log, history)].filter(([, { value }]) => value !== null).sort();
    expect(there(follower)).toEqual(there(leader));
    expect([...lives[0].failures, ...lives[1].failures]).toEqual([]);
  },
);
