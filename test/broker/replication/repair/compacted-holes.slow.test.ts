/** After a power loss, a hole in a compacted log looks like a torn write, but the batches after it are committed. */
import { afterEach, expect, test } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { COMPACTED } from "../../../../src/broker/log/files/file-names.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { DamagedCluster } from "../damaged-cluster.js";

const VALUES = ["a", "b", "c", "d", "e", "f", "g"].map((letter) => letter.repeat(200));
const SEGMENT = "/data/t-0/00000000000000000000.log";

interface Log {
  readonly holes?: readonly number[];
  readonly end?: number;
  readonly compactedTo?: number;
}

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const values = async () => (await stage.read()).map((record) => record.split(":")[1]);

/** Commits the values, and cuts the power before any checkpoint covers them. The first replica wins a tie. */
async function afterPowerLoss(...logs: readonly Log[]): Promise<void> {
  stage = await DamagedCluster.make(logs.length + 3);
  stage.keySeparator = "=";
  const ids = await stage.create(logs.length, [
    ["min.insync.replicas", "2"],
    ["cleanup.policy", "compact"],
  ]);
  await stage.write(...VALUES.map((value, key) => `${key}=${value}`));
  const spansOn = (id: number) => splitBatches(stage.bytesOf(id)).spans;
  await stage.until("all are synced", () => ids.every((id) => spansOn(id).length === VALUES.length));
  for (const id of ids) Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
  for (const [i, id] of ids.entries()) {
    const { holes = [], end = VALUES.length, compactedTo } = logs[i] ?? {};
    const { disk } = stage.cluster.node(id).machine;
    const [bytes, spans] = [stage.bytesOf(id), spansOn(id)];
    for (const { position } of spans.filter((_, at) => holes.includes(at)))
      bytes.fill(0, position + 80, position + 120);
    for (const path of stage.files(id, /\/(replication|recovery-point)-offset-checkpoint$/)) disk.tree.unlink(path);
    // The remains of a batch make recovery report the loss of the rest.
    disk.replaceFile(SEGMENT, bytes.subarray(0, (spans[end]?.position ?? Infinity) + 100));
    if (compactedTo !== undefined) disk.replaceFile(`/data/t-0/${COMPACTED}`, encodeMark(compactedTo));
    disk.tree.makeDurable();
  }
  for (const id of ids) stage.cluster.node(id).start();
  await stage.until("all are ready", () => ids.every((id) => stage.isReady(id)));
  await stage.sim.sleep(30_000);
}

test.each<[string, Log[], number?]>([
  ["the other log has a later hole", [{ holes: [1] }, { holes: [4], compactedTo: 3 }]],
  ["the other log has a later hole, and is shorter", [{ holes: [1] }, { holes: [3], end: 5, compactedTo: 2 }]],
  ["the other log has a later hole in its compacted part", [{ holes: [1] }, { holes: [2], compactedTo: 4 }]],
  ["the intact log is behind", [{ holes: [1] }, { end: 0 }, { end: 3, compactedTo: 2 }]],
  ["the intact log ends with the hole", [{ holes: [1] }, { end: 2, compactedTo: 2 }]],
  ["a later hole is on no replica", [{ holes: [1, 5] }, { end: 3, compactedTo: 2 }], 5],
  ["the end of the hole is on no replica", [{ holes: [1, 2, 3] }, { end: 3, compactedTo: 2 }], 3],
])("a compacted partition recovers by itself if %s", async (_, logs, end = VALUES.length) => {
  await afterPowerLoss(...logs);
  await stage.inSync(logs.length);
  expect(await values()).toEqual(VALUES.slice(0, end));
});

test("if every compacted part is corrupt, an operator discards only the leader's corrupt batch", async () => {
  await afterPowerLoss({ holes: [2] }, { holes: [1], compactedTo: 4 });
  const confirmed = { firstOffset: null, ask: () => Promise.resolve(true) };
  await stage.run((client) => giveUp(client, [{ topic: "t", partition: 0 }], confirmed));
  await stage.inSync(2);
  expect(await values()).toEqual(VALUES.toSpliced(2, 1));
});
