/**
 * A truncation marks any corruption that it encounters, regardless of when the corruption appeared, and never fails
 * because of it.
 */
import { afterEach, expect, test } from "vitest";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { replaceByCopy } from "../../../src/broker/log/files/hard-link-to-copy.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { epoch, nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, batch, NOW, openLog } from "./world.js";

const pathOf = (suffix: string) => `/data/t-0/${"0".repeat(20)}.${suffix}`;
const SEGMENT = pathOf("log");

let sim: LiveSimulation;
afterEach(() => sim.close());

async function setUp(write: (log: PartitionLog) => void) {
  sim = new LiveSimulation({ seed: 1 });
  const machine = sim.machine("n1");
  const start = async () => {
    const options = { path: "/data", nodeId: nodeId(1), clusterId: "c", journalBytes: () => 0 };
    return openLog(await openLogDirectory(machine.start().world({ role: "broker" }), options));
  };
  const log = await start();
  write(log);
  log.requestSync();
  await sim.until("it is synced", () => log.durableEnd === log.end);
  return { machine, start, log, parts: log.repair.parts };
}

function fourBatches(log: PartitionLog): void {
  for (let sequence = 0; sequence < 4; sequence++) append(log, { producer: { id: 1n, epoch: 0, sequence } });
}

/** Calls `damage` before the next call of the method. */
function before<K extends string>(owner: Record<K, (...args: never[]) => unknown>, method: K, damage: () => void) {
  const original = owner[method];
  owner[method] = (...args) => {
    owner[method] = original;
    damage();
    return original.apply(owner, args);
  };
}

/** Each affects the third batch, which begins at the given position. */
const DAMAGES = {
  shortened: (at: number) => ({ is: "shortened", size: at + 4 }) as const,
  unreadable: (at: number) => ({ is: "unreadable", from: at, end: at + 1 }) as const,
  "raised base offset": (at: number) => ({ is: "flipped", positions: [at + 7], bit: 4 }) as const,
  "lowered base offset": (at: number) => ({ is: "flipped", positions: [at + 7], bit: 1 }) as const,
  "wrong length": (at: number) => ({ is: "flipped", positions: [at + 10], bit: 4 }) as const,
};

test.each(Object.entries(DAMAGES))("corruption after the verification stops the truncation: %s", async (_, damage) => {
  const { machine, log, parts } = await setUp(fourBatches);
  const third = parts.state.active.written / 2;
  before(parts.services.checkpoints, "lowerRecoveryPoint", () => machine.disk.damage(SEGMENT, damage(third)));
  await log.truncateTo(offset(3));
  expect([log.end, log.repair.ranges.length]).toEqual([4, 1]);
});

test.each(Object.entries(DAMAGES))(
  "corruption after the truncation leaves the producer state incomplete: %s",
  async (_, damage) => {
    const { machine, log, parts } = await setUp(fourBatches);
    const third = parts.state.active.written / 2;
    before(parts.files, "saveAborted", () => machine.disk.damage(SEGMENT, damage(third)));
    await log.truncateTo(offset(3));
    expect([log.end, log.repair.ranges.length]).toEqual([3, 1]);
    expect(parts.state.corruption.unreplayedFrom).not.toBeNull();
  },
);

function threeAborts(log: PartitionLog): void {
  for (const id of [1n, 2n, 3n]) {
    const asked = { producerId: id, producerEpoch: 0, epochRises: false };
    const at = { epoch: epoch(1), nowMs: NOW };
    const records = batch({ producer: { id, epoch: 0, sequence: 0 }, transactional: true });
    log.appendAsLeader(records, { ...at, origin: "client", guard: log.producers.beginVerification(asked) });
    log.appendEnd({ ...asked, commit: false, coordinatorEpoch: 0 }, at);
  }
}

test.each(["repair", "restart"])("a corrupt transaction index is truncated, and rebuilt by a %s", async (how) => {
  const { machine, start, parts, ...first } = await setUp(threeAborts);
  let { log } = first;
  await parts.files.saveAborted(parts.state);
  machine.disk.damage(pathOf("txnindex"), { is: "flipped", positions: [5], bit: 1 });
  await log.truncateTo(offset(4));
  expect([log.end, log.repair.ranges.length]).toEqual([4, 1]);
  expect(() => log.producers.abortedIn(log.start, log.end)).toThrow();
  if (how === "repair") {
    await log.repair.locate();
    await log.repair.replay(log.start);
  } else {
    await log.close();
    expect([...(machine.disk.cached(pathOf("txnsum")) ?? [])]).toEqual([255, 255, 255, 255]);
    machine.crash();
    log = await start();
  }
  expect(log.producers.abortedIn(log.start, log.end).map(({ firstOffset }) => Number(firstOffset))).toEqual([0, 2]);
});

test.each([{ is: "removed" }, { is: "unreadable", from: 0, end: 1 }] as const)(
  "a hard-linked segment is replaced by a copy even if it is $is",
  async (damage) => {
    const { machine, parts } = await setUp(fourBatches);
    const { file } = parts.state.active;
    file.isLinked = true;
    machine.disk.damage(SEGMENT, damage);
    await replaceByCopy(parts.services, file);
    expect(file.isLinked).toBe(false);
  },
);
