import { describe, expect, test } from "vitest";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { adoptCluster, openDisk } from "../../../src/controller/raft/store/open-metadata-directory.js";
import { RaftStore, VoteLost, writeFirstVote, type Write } from "../../../src/controller/raft/store/raft-store.js";
import type { Entry, Snapshot } from "../../../src/controller/raft/types.js";
import { makeDirectoryDurably } from "../../../src/platform/world/atomic-file.js";
import { MemoryDisk, PowerLost } from "../../broker/log/memory-disk.js";
import { Incarnation } from "../../broker/log/world.js";
import { drawsFrom } from "../../draws.js";
import { member } from "./cluster.js";

const FOLDER = "q/log";
const MEMBERS = { voters: [member(1)], learners: [] };
const entry = (index: number, term = 1, bytes = 20): Entry => ({
  index,
  term,
  kind: "data",
  payload: Buffer.from(`${index}@${term} `.padEnd(bytes, "x")),
});
const entries = (from: number, to: number, term = 1): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, term));
const append = (...list: Entry[]): Write => ({ do: "append", entries: list });
const save = (term: number, votedFor: string | null = null): Write => ({ do: "save", state: { term, votedFor } });

async function open(disk: MemoryDisk, segmentBytes = 200) {
  const { world } = new Incarnation(disk);
  if (disk.node(FOLDER) === null) {
    await makeDirectoryDurably(world.disk, "q");
    await writeFirstVote(world, FOLDER, { term: 0, votedFor: null });
  }
  return RaftStore.open(world, { logDirectory: FOLDER, segmentBytes });
}

async function filled(list: readonly Entry[] = entries(1, 12), segmentBytes = 200): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { store } = await open(disk, segmentBytes);
  await store.write([save(1, "1/a")]);
  for (const one of list) await store.write([append(one)]);
  return disk;
}

async function held(disk: MemoryDisk): Promise<{ readonly text: string; readonly damaged: boolean }> {
  const { restored } = await open(disk);
  const { base, last } = restored.log;
  const texts = restored.log
    .slice(base.index + 1, last.index + 1)
    .map((one) => Buffer.from(one.payload).toString().trim().split(" ")[0]);
  return { text: texts.join(" "), damaged: restored.corrupt };
}

const texts = (from: number, to: number) =>
  entries(from, to)
    .map((one) => `${one.index}@1`)
    .join(" ");
const filesOf = (disk: MemoryDisk, ending: string) =>
  disk
    .names(FOLDER)
    .filter((name) => name.endsWith(ending))
    .map((name) => `${FOLDER}/${name}`);
const logFiles = (disk: MemoryDisk) => filesOf(disk, ".log");

describe("the log on disk", () => {
  test("is recovered from several files, with term and vote", async () => {
    const disk = await filled();
    expect(logFiles(disk).length).toBeGreaterThan(2);
    const { restored } = await open(disk);
    expect(restored.hard).toEqual({ term: 1, votedFor: "1/a" });
    expect(await held(disk)).toEqual({ text: texts(1, 12), damaged: false });
  });

  test("is truncated across files, and continues from there", async () => {
    const disk = await filled();
    const { store } = await open(disk);
    await store.write([save(2), { do: "truncate", from: 3, term: 1 }, append(entry(3, 2), entry(4, 2))]);
    expect(await held(disk)).toEqual({ text: "1@1 2@1 3@2 4@2", damaged: false });
    await store.write([{ do: "truncate", from: 1, term: 0 }, append(entry(1, 2))]);
    expect(await held(disk)).toEqual({ text: "1@2", damaged: false });
  });

  test("is truncated at any entry, even at the start of a file", async () => {
    for (let from = 1; from <= 12; from++) {
      const disk = await filled();
      const { store } = await open(disk);
      await store.write([save(2), { do: "truncate", from, term: from === 1 ? 0 : 1 }]);
      await store.write([append(entry(from, 2), entry(from + 1, 2))]);
      expect(await held(disk)).toEqual({
        text: `${texts(1, from - 1)} ${from}@2 ${from + 1}@2`.trim(),
        damaged: false,
      });
    }
  });

  test("drops files that a snapshot covers", async () => {
    const disk = await filled();
    const { store } = await open(disk);
    expect(await store.snapshots.write({ index: 9, term: 1 }, MEMBERS, [Buffer.from("state")].values())).toMatchObject({
      index: 9,
    });
    await store.write([{ do: "compact", to: { index: 9, term: 1 } }]);
    const { restored } = await open(disk);
    expect(restored.log.base.index).toBeGreaterThan(3);
    expect(restored.log.last.index).toBe(12);
    expect(restored.snapshot).toMatchObject({ index: 9, term: 1, members: MEMBERS });
  });

  test("a tail torn at any byte is truncated, and counts as corruption only if it was recorded as durable", async () => {
    const disk = await filled(entries(1, 4), 10_000);
    const [file] = logFiles(disk) as [string];
    const whole = disk.file(file);
    const four = whole.length - 49; // A record has 29 bytes of overhead and 20 bytes of payload.
    for (let end = four + 1; end < whole.length; end++) {
      const torn = disk.afterPowerLoss("everything");
      torn.put(file, whole.subarray(0, end));
      torn.remove(`${FOLDER}/durable`);
      expect(await held(torn), `cut at ${end}`).toEqual({ text: texts(1, 3), damaged: false });
      const acknowledged = disk.afterPowerLoss("nothing"); // the mark is synced before the acknowledgement
      acknowledged.put(file, whole.subarray(0, end));
      expect(await held(acknowledged), `cut at ${end}, acknowledged`).toEqual({ text: texts(1, 3), damaged: true });
    }
  });

  test("a bad byte before the last record is reported as corruption until repaired, and nothing is discarded", async () => {
    const disk = await filled(entries(1, 4), 10_000);
    const [file] = logFiles(disk) as [string];
    const whole = disk.file(file);
    for (let at = 0; at < whole.length; at++) {
      const hurt = disk.afterPowerLoss("everything");
      hurt.remove(`${FOLDER}/durable`);
      const bytes = Buffer.from(whole);
      bytes[at] = (bytes[at] ?? 0) ^ 0x10;
      hurt.put(file, bytes);
      const inLast = at >= whole.length - 49;
      const found = await held(hurt);
      expect(found.damaged, `byte ${at}`).toBe(!inLast);
      expect(texts(1, 4).startsWith(found.text), `byte ${at}: what is kept is a beginning`).toBe(true);
      if (inLast) continue;
      expect(filesOf(hurt, ".damaged").length > 0, `byte ${at}: set aside`).toBe(true);
      expect((await held(hurt)).damaged, `byte ${at}: still`).toBe(true);
      const { store } = await open(hurt);
      await store.repaired();
      expect((await held(hurt)).damaged, `byte ${at}: repaired`).toBe(false);
    }
  });

  test("a file that is missing, or swapped with another, is corruption", async () => {
    const disk = await filled();
    const files = logFiles(disk) as [string, string, string];
    const missing = disk.afterPowerLoss("everything");
    missing.remove(files[1]);
    expect((await held(missing)).damaged).toBe(true);
    const swapped = disk.afterPowerLoss("everything");
    swapped.put(files[1], disk.file(files[2]));
    swapped.put(files[2], disk.file(files[1]));
    expect((await held(swapped)).damaged).toBe(true);
  });

  test("a power loss in any write, truncation or roll keeps durable entries, and never looks like corruption", async () => {
    const script: Write[][] = [
      [save(1, "1/a")],
      [append(...entries(1, 5))],
      [append(...entries(6, 9))],
      [save(2), { do: "truncate", from: 4, term: 1 }, append(entry(4, 2), entry(5, 2))],
      [append(entry(6, 2))],
      [save(3), { do: "truncate", from: 2, term: 1 }, append(entry(2, 3))],
    ];
    for (const keep of ["nothing", "names", "everything", "half", "lengths"] as const) {
      for (let failAt = 0; ; failAt++) {
        const disk = new MemoryDisk();
        const { store } = await open(disk);
        disk.failAt = disk.steps + failAt;
        let done = 0;
        try {
          for (const writes of script) {
            await store.write(writes);
            done++;
          }
        } catch (error) {
          expect(error).toBeInstanceOf(PowerLost);
        }
        await Promise.resolve();
        const next = disk.afterPowerLoss(keep);
        const { restored } = await open(next);
        const at = `${keep}, step ${failAt}, ${done} groups done`;
        expect(restored.corrupt, at).toBe(false);
        expect(restored.hard.term, at).toBeGreaterThanOrEqual([0, 1, 1, 1, 2, 2, 3][done] ?? 0);
        const { last } = restored.log;
        // While a write group with a truncation is in progress, the truncated entries may already be gone.
        const least = [0, 0, 5, 3, 5, 1, 2][done] ?? 0;
        expect(last.index, at).toBeGreaterThanOrEqual(least);
        if (done === script.length) break;
        expect(failAt).toBeLessThan(500);
      }
    }
  });

  test.each([
    ["in one file", 10_000, false],
    ["across files", 400, false],
    ["after a snapshot", 10_000, true],
  ])("repeated power losses that drop any pages of a write %s never look like corruption", async (_, bytes, resets) => {
    for (let seed = 1; seed <= 100; seed++) {
      const draw = drawsFrom(seed);
      const disk = new MemoryDisk();
      let acknowledged = 0;
      for (let round = 0; round < 4; round++) {
        const { store, restored } = await open(disk, bytes);
        let last = restored.log.last.index;
        expect([restored.corrupt, last >= acknowledged], `seed ${seed}, round ${round}`).toEqual([false, true]);
        await store.write([save(1)]);
        if (resets) {
          const to = { index: (last += 5), term: 1 };
          await store.snapshots.write(to, MEMBERS, [Buffer.from("state")].values());
          await store.write([{ do: "reset", to }]);
        }
        acknowledged = last;
        disk.failAt = disk.steps + 1 + draw(10);
        try {
          await store.write([append(...entries(last + 1, last + 6))]);
          acknowledged += 6;
        } catch (error) {
          expect(error).toBeInstanceOf(PowerLost);
        }
        disk.failAt = Infinity;
        disk.powerLoss(draw);
      }
    }
  });

  describe("a hole after the durable index", () => {
    const DURABLE = `${FOLDER}/durable`;
    /** Entries 3 and 4 were synced, but the durable index is still 2. */
    async function interrupted(): Promise<MemoryDisk> {
      const disk = await filled(entries(1, 2), 10_000);
      const before = Buffer.from(disk.file(DURABLE));
      await (await open(disk, 10_000)).store.write([append(entry(3), entry(4))]);
      disk.put(DURABLE, before);
      return disk;
    }
    const dropThird = (disk: MemoryDisk) =>
      disk.damage(logFiles(disk)[0] as string, (bytes) => Buffer.from(bytes).fill(0, 32 + 2 * 49, 32 + 3 * 49));

    test.each<[string, boolean, (index: Buffer) => Buffer]>([
      ["is a torn write if the index is intact", false, (index) => index],
      ["is corruption if the first slot is corrupt", true, (index) => index.fill(7, 10, 11)],
      ["is corruption if the second slot is corrupt", true, (index) => index.fill(7, 522, 523)],
      ["is corruption if the second slot is missing", true, (index) => index.subarray(0, 512)],
      ["is corruption if 0.5.0 wrote the index", true, (index) => index.fill(0, 20, 512).subarray(0, 532)],
      ["is corruption if 0.5.0 overwrote the index", true, (index) => index.fill(7, 20, 24).fill(7, 532)],
    ])("%s", async (_, damaged, change) => {
      const disk = await interrupted();
      disk.damage(DURABLE, (index) => change(Buffer.from(index)));
      dropThird(disk);
      expect(await held(disk)).toEqual({ text: texts(1, 2), damaged });
    });

    test("is corruption once a restart has recovered the entries, because it acknowledges them", async () => {
      const disk = await interrupted();
      expect(await held(disk)).toEqual({ text: texts(1, 4), damaged: false });
      const next = disk.afterPowerLoss("nothing");
      dropThird(next);
      expect(await held(next)).toEqual({ text: texts(1, 2), damaged: true });
    });

    test("is corruption once a restart has read a later index from the page cache", async () => {
      const disk = await interrupted();
      const stale = Buffer.from(disk.file(DURABLE));
      await open(disk);
      Object.assign(disk.node(DURABLE) ?? {}, { durable: stale }); // the sync has failed
      await open(disk);
      const next = disk.afterPowerLoss("nothing");
      dropThird(next);
      expect(await held(next)).toEqual({ text: texts(1, 2), damaged: true });
    });
  });

  test("is not opened while a full disk prevents rewriting the durable index", async () => {
    const disk = await filled(entries(1, 2), 10_000);
    disk.full = true;
    await expect(open(disk)).rejects.toMatchObject({ code: "full" });
    disk.full = false;
    expect(await held(disk)).toEqual({ text: texts(1, 2), damaged: false });
  });

  test("a power loss at any step of recovery changes nothing", async () => {
    const disk = await filled(entries(1, 8));
    const files = logFiles(disk);
    const middle = files[1] as string;
    const bytes = Buffer.from(disk.file(middle));
    bytes[60] = (bytes[60] ?? 0) ^ 1;
    disk.put(middle, bytes);
    const expected = await held(disk.afterPowerLoss("everything"));
    expect(expected.damaged).toBe(true);
    for (let failAt = 1; failAt < 200; failAt++) {
      const first = disk.afterPowerLoss("everything");
      first.failAt = failAt;
      const finished = await open(first).then(
        () => true,
        () => false,
      );
      expect(await held(first.afterPowerLoss("nothing")), `step ${failAt}`).toEqual(expected);
      expect(await held(first.afterPowerLoss("everything")), `step ${failAt}`).toEqual(expected);
      if (finished) return;
    }
    expect.unreachable("recovery takes fewer steps");
  });
});

describe("term and vote", () => {
  test("a corrupt or missing record is reported, not mistaken for an old one", async () => {
    const disk = await filled();
    const bytes = Buffer.from(disk.file(`${FOLDER}/vote`));
    bytes[8] = (bytes[8] ?? 0) ^ 1;
    disk.put(`${FOLDER}/vote`, bytes);
    await expect(open(disk)).rejects.toBeInstanceOf(VoteLost);
    disk.remove(`${FOLDER}/vote`);
    await expect(open(disk)).rejects.toBeInstanceOf(VoteLost);
  });
});

describe("snapshots", () => {
  async function donor(): Promise<{ readonly bytes: Uint8Array; readonly snapshot: Snapshot }> {
    const { store } = await open(await filled(entries(1, 30)), 200);
    const snapshot = (await store.snapshots.write(
      { index: 30, term: 1 },
      MEMBERS,
      [Buffer.from("one"), Buffer.alloc(0), Buffer.from("three")].values(),
    )) as Snapshot;
    return { snapshot, bytes: (await store.snapshots.readChunk(snapshot, 0, snapshot.bytes)) as Uint8Array };
  }

  test("are transferred with all blocks unchanged", async () => {
    const { bytes, snapshot } = await donor();
    const { store } = await open(await filled(entries(1, 3)));
    for (let at = 0; at < bytes.length; at += 10)
      expect(store.snapshots.storeChunk(at, bytes.subarray(at, at + 10))).toBe(true);
    const installed = (await store.snapshots.install(snapshot, bytes.length)) as Snapshot;
    expect(installed).toEqual(snapshot);
    const blocks: string[] = [];
    for await (const block of store.snapshots.blocks(installed)) blocks.push(Buffer.from(block).toString());
    expect(blocks).toEqual(["one", "", "three"]);
  });

  test("that are corrupt or truncated at any byte are neither installed nor loaded as an empty state", async () => {
    const { bytes, snapshot } = await donor();
    for (let at = 0; at < bytes.length; at++) {
      const { store } = await open(await filled(entries(1, 3)));
      const bad = Buffer.from(bytes);
      bad[at] = (bad[at] ?? 0) ^ 4;
      store.snapshots.storeChunk(0, bad);
      expect(await store.snapshots.install(snapshot, bytes.length), `byte ${at}`).toBeNull();
      store.snapshots.storeChunk(0, bytes.subarray(0, at));
      expect(await store.snapshots.install(snapshot, at), `cut at ${at}`).toBeNull();
    }
    const disk = await filled(entries(1, 3));
    const { store } = await open(disk);
    store.snapshots.storeChunk(0, bytes);
    await store.snapshots.install(snapshot, bytes.length);
    await store.write([{ do: "reset", to: snapshot }, append(...entries(31, 33))]);
    const name = filesOf(disk, ".snapshot")[0] as string;
    const bad = Buffer.from(bytes);
    bad[40] = (bad[40] ?? 0) ^ 1;
    disk.put(name, bad);
    const { restored } = await open(disk);
    expect(restored).toMatchObject({ corrupt: true, snapshot: null });
    expect(restored.log.last.index).toBe(0);
    expect(filesOf(disk, ".damaged").length, "log and snapshot are kept for people").toBe(2);
  });

  test("a power loss at any step of an installation leaves the old log or the snapshot", async () => {
    const { bytes, snapshot } = await donor();
    for (const keep of ["nothing", "names", "everything"] as const) {
      for (let failAt = 0; ; failAt++) {
        expect(failAt).toBeLessThan(500);
        const disk = await filled(entries(1, 12));
        const { store } = await open(disk);
        disk.failAt = disk.steps + failAt;
        let finished = false;
        try {
          store.snapshots.storeChunk(0, bytes);
          await store.snapshots.install(snapshot, bytes.length);
          await store.write([{ do: "reset", to: snapshot }, append(...entries(31, 33))]);
          finished = true;
        } catch (error) {
          expect(error).toBeInstanceOf(PowerLost);
        }
        const { restored } = await open(disk.afterPowerLoss(keep));
        const { base, last } = restored.log;
        expect(restored.corrupt, `${keep}, step ${failAt}`).toBe(false);
        if (restored.snapshot === null) expect([base.index, last.index], `${keep}, step ${failAt}`).toEqual([0, 12]);
        else
          expect(base.index === 30 && last.index >= 30, `${keep}, step ${failAt}: ${base.index} to ${last.index}`).toBe(
            true,
          );
        if (finished) break;
      }
    }
  });

  test("replace a longer, divergent log without a report of corruption, even if recovery is interrupted", async () => {
    const disk = await filled();
    const { store } = await open(disk);
    await store.write([save(2)]);
    await store.snapshots.write({ index: 7, term: 2 }, MEMBERS, [Buffer.from("state")].values());
    for (let failAt = 1, finished = false; !finished; failAt++) {
      expect(failAt).toBeLessThan(200);
      const first = disk.afterPowerLoss("nothing");
      first.failAt = failAt;
      finished = await open(first).then(
        () => true,
        () => false,
      );
      const { corrupt, log } = (await open(first.afterPowerLoss("nothing"))).restored;
      expect([corrupt, log.last], `step ${failAt}`).toEqual([false, { index: 7, term: 2 }]);
    }
  });

  test("a full disk fails the snapshot without halting the node", async () => {
    const disk = await filled();
    const { store } = await open(disk);
    disk.full = true;
    expect(await store.snapshots.write({ index: 9, term: 1 }, MEMBERS, [Buffer.from("state")].values())).toBeNull();
    expect(store.snapshots.storeChunk(0, Buffer.from("x"))).toBe(false);
    disk.full = false;
    await store.write([append(entry(13))]);
    expect((await held(disk)).text).toBe(texts(1, 13));
  });
});

describe("disk identity", () => {
  const place = { directory: "q", nodeId: member(1).id, segmentBytes: 1000 };

  test("a power loss at any step of bootstrapping leaves the disk empty or fully bootstrapped", async () => {
    for (let failAt = 0; ; failAt++) {
      expect(failAt).toBeLessThan(200);
      const disk = new MemoryDisk();
      const { world } = new Incarnation(disk);
      await makeDirectoryDurably(world.disk, place.directory);
      const { identity } = await openDisk(world, place);
      disk.failAt = disk.steps + failAt;
      const finished = await adoptCluster(world, place, identity, "cluster", MEMBERS).then(
        () => true,
        () => false,
      );
      for (const keep of ["nothing", "everything"] as const) {
        const next = disk.afterPowerLoss(keep);
        const opened = await openDisk(new Incarnation(next).world, place);
        if (finished) expect(opened.identity.clusterId).toBe("cluster");
        if (opened.identity.clusterId === "") expect(opened.store).toBeNull();
        else expect(opened.store !== null && opened.restored.log.last).toEqual({ index: 1, term: 1 });
        expect(opened.identity.directoryId).toBe(uuid(identity.directoryId));
      }
      if (finished) break;
    }
  });
});
