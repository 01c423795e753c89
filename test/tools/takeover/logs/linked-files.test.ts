/** Whatever a node does with a log that it has taken over, Kafka's files keep their bytes and their times. */
import { expect, test } from "vitest";
import type { PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { append, headersOf, readAll } from "../../../broker/log/world.js";
import { batches, checkpoint, flipped, logName, OURS, Stage, stoppedAt, type Files } from "./stage.js";

/** The first segment ends early, as after a compaction. */
const FILES = { ...stoppedAt(10), [logName(0)]: batches(0, 2), [logName(6)]: batches(6, 8) };
const WITHOUT_GAP = { ...FILES, [logName(0)]: batches(0, 2, 4) };

async function takenOver(files: Files, seed = 1) {
  const stage = new Stage(files, { seed });
  const before = stage.checksums();
  expect(await stage.takeOver()).toMatchObject({ copiedBytes: 0 });
  const mark = (name: string, text = "") => stage.machine.disk.replaceFile(`${OURS}/${name}`, Buffer.from(text));
  /** @returns the base offsets of the batches before the new one */
  const appendAndCheck = async (log: PartitionLog) => {
    const bases = log.isCorrupt ? [] : headersOf(readAll(log)).map(({ base }) => base);
    append(log, {}, 9);
    await stage.run(() => log.close());
    expect(stage.checksums()).toEqual(before);
    return bases;
  };
  return { stage, mark, appendAndCheck };
}

test.each([0, 1, 2, 4, 6, 7, 8, 10])(
  "truncating to offset %d and appending does not change Kafka's hard-linked files",
  async (to) => {
    const { stage, appendAndCheck } = await takenOver(WITHOUT_GAP);
    const { log } = await stage.open();
    await stage.run(() => log.truncateTo(offset(to)));
    expect(await appendAndCheck(log)).toEqual([0, 2, 4, 6, 8].filter((base) => base + 2 <= to));
  },
);

test("appending to a hard-linked segment after truncating to exactly its end does not change Kafka's files", async () => {
  const { stage, mark, appendAndCheck } = await takenOver(FILES);
  mark("t-0/compacted", "0");
  const { log } = await stage.open();
  await stage.run(() => log.truncateTo(offset(4)));
  expect(log.segments).toHaveLength(1);
  expect(await appendAndCheck(log)).toEqual([0, 2]);
});

test("a crash at any point of a truncation, followed by an append, does not change Kafka's files", async () => {
  for (let count = 1, hasEnded = false; !hasEnded; count++) {
    const { stage, appendAndCheck } = await takenOver(WITHOUT_GAP, count);
    const { log } = await stage.open();
    hasEnded = await stage.crashIn(count, count % 2 === 0 ? "kill" : "power", () => log.truncateTo(offset(4)));
    const bases = await appendAndCheck((await stage.open()).log);
    expect(bases).toEqual([0, 2, 4, 6, 8].slice(0, hasEnded ? 2 : Math.max(2, bases.length)));
  }
});

test("a truncation that has to wait for disk space does not change Kafka's files", async () => {
  const { stage, appendAndCheck } = await takenOver(WITHOUT_GAP);
  const { log } = await stage.open();
  stage.machine.disk.fault({ full: true });
  stage.sim.at(stage.sim.nowMs + 1000, () => stage.machine.disk.fault({ full: false }));
  await stage.run(() => log.truncateTo(offset(4)));
  expect(await appendAndCheck(log)).toEqual([0, 2]);
});

test("starting with a hard-linked newest segment and appending does not change Kafka's files", async () => {
  const { stage, appendAndCheck } = await takenOver(WITHOUT_GAP);
  await stage.run(() => stage.world.disk.unlink(`${OURS}/${logName(10)}`));
  expect(await appendAndCheck((await stage.open()).log)).toEqual([0, 2, 4, 6, 8]);
});

test("truncating a corrupt hard-linked segment at startup does not change Kafka's files", async () => {
  const { stage, mark, appendAndCheck } = await takenOver(WITHOUT_GAP);
  await stage.run(() => stage.world.disk.unlink(`${OURS}/${logName(10)}`));
  const file = stage.machine.disk.tree.findFile(`${OURS}/${logName(6)}`);
  const damage = () => file?.flip(batches(6).length + 70, 1);
  damage();
  mark("recovery-point-offset-checkpoint", checkpoint(0));
  const { log } = await stage.open();
  damage();
  expect(await appendAndCheck(log)).toEqual([0, 2, 4, 6]);
});

test.each([0, 10])(
  "recovery after a failed sync, with the recovery point at %d, does not change Kafka's files",
  async (point) => {
    const { stage, mark, appendAndCheck } = await takenOver(WITHOUT_GAP);
    for (const name of ["unsynced", "t-0/suspect"]) mark(name);
    mark("recovery-point-offset-checkpoint", checkpoint(point));
    expect(await appendAndCheck((await stage.open()).log)).toEqual([0, 2, 4, 6, 8]);
  },
);

test.each(["fetched again", "given up"])(
  "repairing a corrupt batch that is %s does not change Kafka's files",
  async (how) => {
    const damaged = Buffer.concat([batches(0), flipped(batches(2), 70), batches(4)]);
    const { stage, mark, appendAndCheck } = await takenOver({ ...FILES, [logName(0)]: damaged });
    mark("t-0/suspect");
    const { log } = await stage.open();
    expect(log.recovery.damagedAt).toBe(2);
    await stage.run(() => (how === "given up" ? log.repair.giveUp() : log.truncateTo(offset(2))));
    expect(await appendAndCheck(log)).toEqual(how === "given up" ? [0, 2, 4, 6, 8] : [0]);
  },
);
