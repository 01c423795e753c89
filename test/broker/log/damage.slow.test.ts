/**
 * Corruption in the middle of a log: nothing is truncated until the data is found on another replica, and all intact
 * batches are served.
 */
import { describe, expect, test } from "vitest";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import { LogError, type PartitionLog } from "../../../src/broker/log/partition-log.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, batch, drawsFrom, headersOf, Incarnation, NOW, openLog, readAll, synced, turns } from "./world.js";

const SETTINGS = { segmentBytes: 1500, indexIntervalBytes: 200 };

interface Written {
  readonly base: number;
  readonly last: number;
  readonly bytes: Buffer;
  readonly path: string;
  readonly position: number;
}

/** Creates a log of `count` batches, and returns the location of each batch. */
async function prepared(
  disk: MemoryDisk,
  count: number,
  draw: (end: number) => number,
  checkpointAt: number,
): Promise<readonly Written[]> {
  const life = new Incarnation(disk);
  const directory = await life.open();
  const log = await openLog(directory, SETTINGS);
  for (let i = 0; i < count; i++) {
    append(
      log,
      {
        count: 1 + draw(3),
        valueBytes: 1 + draw(150),
        fill: String.fromCharCode(97 + (i % 26)),
        timestamp: NOW + i * 1000,
      },
      1 + Math.floor(i / 10),
    );
    await synced(log);
    if (i === checkpointAt) await directory.checkpoint();
  }
  life.kill();
  return disk
    .names("data/t-0")
    .filter((name) => name.endsWith(".log"))
    .flatMap((name) => {
      const path = `data/t-0/${name}`;
      const content = disk.file(path);
      const headers = headersOf(content);
      return splitBatches(content).spans.map(({ position, bytes }, i) => ({
        base: headers[i]?.base ?? -1,
        last: headers[i]?.last ?? -1,
        bytes: Buffer.from(content.subarray(position, position + bytes)),
        path,
        position,
      }));
    });
}

async function reopened(disk: MemoryDisk): Promise<{ readonly log: PartitionLog; readonly life: Incarnation }> {
  const life = new Incarnation(disk);
  return { log: await openLog(await life.open(), SETTINGS), life };
}

/**
 * Corrupts one to three byte ranges, but never the last batch, which could be mistaken for a torn tail.
 * @returns the batches that changed
 */
function damage(disk: MemoryDisk, all: readonly Written[], draw: (end: number) => number): ReadonlySet<Written> {
  for (let i = draw(3); i >= 0; i--) {
    const one = all[draw(all.length - 1)] as Written;
    const at = draw(2) === 0 ? draw(61) : draw(one.bytes.length); // favours headers, which are small
    const bytes = draw(3) === 0 ? 1 + draw(one.bytes.length - at) : 1;
    disk.damage(one.path, (content) => content.fill(draw(256), one.position + at, one.position + at + bytes));
  }
  // a reader would create this marker; without it, recovery may skip checkpointed batches
  disk.put("data/t-0/suspect", new Uint8Array());
  return new Set(
    all.filter(
      (one) =>
        !disk
          .file(one.path)
          .subarray(one.position, one.position + one.bytes.length)
          .equals(one.bytes),
    ),
  );
}

function readAt(log: PartitionLog, from: number): Buffer | "corrupt-batch" {
  try {
    const lent = log.readNow(log.plan(offset(from), { maxBytes: 1, upTo: log.writtenEnd, wholeFirstBatch: true }));
    const bytes = Buffer.concat(lent.parts);
    lent.release();
    return bytes;
  } catch (error) {
    if (error instanceof LogError && error.code === "corrupt-batch") return error.code;
    throw error;
  }
}

/** Reads from the first batch on, like a consumer. @returns the offset at which corruption is reported */
function readUntilDamage(log: PartitionLog): number | null {
  for (let from = log.start; from < log.end;) {
    try {
      const plan = log.plan(from, { maxBytes: 1000, upTo: log.writtenEnd, wholeFirstBatch: true });
      log.readNow(plan).release();
      from = plan.next;
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      return error.at ?? from;
    }
  }
  return null;
}

/** Checks that every batch is either served unchanged or reported as corrupt, and that no intact batch is reported. */
function checkServed(log: PartitionLog, all: readonly Written[], hurt: ReadonlySet<Written>): void {
  for (const one of all) {
    for (const from of [one.base, one.last]) {
      const read = readAt(log, from);
      if (hurt.has(one)) expect(read, `offset ${from} is damaged`).toBe("corrupt-batch");
      else expect(read === "corrupt-batch" ? read : read.equals(one.bytes), `offset ${from}`).toBe(true);
    }
  }
}

const SEEDS = Array.from({ length: Number(process.env["KONTIKI_LOG_SEEDS"] ?? 60) }, (_, i) => i + 1);

describe("a corrupt log is not truncated", () => {
  test.each(SEEDS)(
    "all intact batches are served across restarts, and appends continue at the log end, seed %i",
    async (seed) => {
      const draw = drawsFrom(seed);
      const disk = new MemoryDisk();
      const all = [...(await prepared(disk, 30, draw, draw(30)))];
      const end = (all.at(-1)?.last ?? 0) + 1;
      const hurt = damage(disk, all, draw);
      const before = disk
        .names("data/t-0")
        .filter((name) => name.endsWith(".log"))
        .map((name) => [name, Buffer.from(disk.file(`data/t-0/${name}`))] as const);

      for (let life = 0; life < 3; life++) {
        const { log, life: incarnation } = await reopened(disk);
        expect(Number(log.end)).toBe(end + life);
        if (hurt.size > 0)
          expect(log.recovery).toMatchObject({
            cutBytes: 0,
            lostBelowDurable: true,
            damagedAt: Math.min(...[...hurt].map((one) => one.base)),
          });
        checkServed(log, all, hurt);
        for (const [name, content] of before)
          expect(disk.file(`data/t-0/${name}`).subarray(0, content.length).equals(content), name).toBe(true);
        append(log, {}, 9);
        await synced(log);
        expect(readAt(log, end + life)).not.toBe("corrupt-batch");
        incarnation.kill();
      }
    },
  );

  test.each(SEEDS)(
    "is restored by truncating and refetching, despite crashes during the repair, seed %i",
    async (seed) => {
      const draw = drawsFrom(seed);
      const disk = new MemoryDisk();
      const all = await prepared(disk, 30, draw, draw(30));
      damage(disk, all, draw);
      for (let crashes = draw(4); crashes > 0; crashes--) {
        const { log, life } = await reopened(disk);
        void log.truncateTo(log.intact.end).catch(() => undefined);
        await turns(draw(25));
        life.kill();
        if (draw(2) === 0) disk.powerLoss(draw);
      }
      const { log, life } = await reopened(disk);
      await log.truncateTo(log.intact.end);
      // Only the metadata shows that an epoch is impossible. A follower then truncates like this
      // (fetch-response-rules.ts).
      if (log.lastEpoch > 9) await log.truncateTo(offset(log.endOfEpoch(epoch(9)).end));
      expect([log.intact.end, log.inspect().corruptRanges]).toEqual([log.end, []]);
      log.appendAsFollower(Buffer.concat(all.filter((one) => one.base >= log.end).map((one) => one.bytes)), {
        fetchEpoch: epoch(9),
        nowMs: NOW,
      });
      await synced(log);
      expect(readAll(log).equals(Buffer.concat(all.map((one) => one.bytes)))).toBe(true);
      life.kill();
      const next = await reopened(disk);
      next.log.forgetLoss();
      await next.log.saveForCheckpoint(); // queued after it
      next.life.kill();
      expect((await reopened(disk)).log.recovery).toMatchObject({ damagedAt: null, lostBelowDurable: false });
    },
  );

  test.each(SEEDS)(
    "corruption anywhere in a batch is truncated and refetched without a restart, seed %i",
    async (seed) => {
      const draw = drawsFrom(seed);
      const disk = new MemoryDisk();
      const all = await prepared(disk, 30, draw, 29);
      const hurt = all[draw(29)] as Written;
      // either one byte outside the checksum, or the whole header
      const [at, bytes] = draw(2) === 0 ? [draw(21), 1] : [0, 61];
      disk.damage(hurt.path, (content) => {
        for (let i = hurt.position + at; i < hurt.position + at + bytes; i++)
          content.fill((content[i] ?? 0) ^ (1 + draw(255)), i, i + 1);
        return content;
      });
      const { log } = await reopened(disk);
      const found = readUntilDamage(log);
      if (found === null) return; // only the leader epoch or base offset changed
      expect(found).toBeLessThanOrEqual(hurt.last);
      void log.markCorrupt(offset(found));
      await log.truncateTo(log.intact.end);
      expect(log.inspect().corruptRanges).toEqual([]);
      log.appendAsFollower(Buffer.concat(all.filter((one) => one.base >= log.end).map((one) => one.bytes)), {
        fetchEpoch: epoch(9),
        nowMs: NOW,
      });
      await synced(log);
      expect(readAll(log).equals(Buffer.concat(all.map((one) => one.bytes)))).toBe(true);
    },
  );
});

test("a read of several MiB is verified even if a batch header spans two chunks", async () => {
  const disk = new MemoryDisk();
  const log = await openLog(await new Incarnation(disk).open(), { segmentBytes: 1 << 24 });
  const sizeOf = (valueBytes: number) => batch({ valueBytes }).length;
  const valueBytes = 2 ** 20 - 10 - (sizeOf(1_000_000) - 1_000_000);
  for (const bytes of [valueBytes, 100, 100]) append(log, { valueBytes: bytes });
  await synced(log);
  log.parts.state.expireChecksBelow(log.end);
  const path = "data/t-0/00000000000000000000.log";
  expect(splitBatches(disk.file(path)).spans[1]?.position).toBe(2 ** 20 - 10);
  expect(readAll(log, 0, 1 << 22).equals(disk.file(path))).toBe(true);
  disk.damage(path, (content) => content.fill(9, 2 ** 20 + 5, 2 ** 20 + 6)); // corrupts the leader epoch
  expect(() => readAll(log, 0, 1 << 22)).toThrow("corrupt batch at 1");
});
