/** Files in the middle of a stopped broker's log are removed or shortened, by an operator or by fsck. */
import { afterEach, describe, expect, test } from "vitest";
import { FIELD_AT, splitBatches } from "../../../src/protocol/records/batch.js";
import { giveUp } from "../../../src/tools/give-up/accept-partition-data-loss.js";
import { DamagedCluster } from "./damaged-cluster.js";

/** Two records fill a segment. */
const VALUE = "x".repeat(400);
const ALL = [0, 1, 2, 3, 4, 5, 6];
const SECOND = "/data/t-0/00000000000000000002";

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const offsets = async (...from: Parameters<DamagedCluster["read"]>) =>
  (await stage.read(...from)).map((record) => parseInt(record));

function removeSegment(id: number): void {
  const { tree } = stage.cluster.node(id).machine.disk;
  for (const path of stage.files(id, new RegExp(`^${SECOND}\\.`))) tree.unlink(path);
  tree.makeDurable();
}

function removeLastBatch(id: number): void {
  const { disk } = stage.cluster.node(id).machine;
  const bytes = disk.durable(`${SECOND}.log`) as Uint8Array;
  disk.replaceFile(`${SECOND}.log`, bytes.subarray(0, splitBatches(bytes).spans.at(-1)?.position));
}

function emptySegment(id: number): void {
  stage.cluster.node(id).machine.disk.replaceFile(`${SECOND}.log`, new Uint8Array(0));
}

/** @returns the plan that the operator confirmed */
async function discard(): Promise<string> {
  let plan = "";
  const ask = (text: string) => Promise.resolve((plan = text) !== "");
  await stage.run((client) => giveUp(client, [{ topic: "t", partition: 0 }], { firstOffset: null, ask }));
  return plan;
}

/** @returns the leader, which has restarted without the records */
async function withLoss(replicas: number, lose: (id: number) => void): Promise<number> {
  stage = await DamagedCluster.make(replicas === 1 ? 1 : 3);
  const [leader = 0] = await stage.create(replicas, [["internal.segment.bytes", "1024"]]);
  await stage.write(...ALL.map(() => VALUE));
  await stage.stopNode(leader, "clean");
  lose(leader);
  await stage.startNode(leader);
  await stage.inSync(replicas);
  await stage.until("it leads again", () => stage.partition().leader === leader);
  return leader;
}

describe.each([
  { what: "a missing segment", lose: removeSegment, from: 2 },
  { what: "an emptied segment", lose: emptySegment, from: 2 },
  { what: "a segment without its last batch", lose: removeLastBatch, from: 3 },
])("$what", ({ lose, from }) => {
  test("is read from another replica, and repaired", async () => {
    const leader = await withLoss(2, lose);
    const other = stage.partition().replicas.find((id) => id !== leader) ?? 0;
    expect(await offsets()).toEqual(ALL);
    await stage.until("it is repaired", () => stage.bytesOf(leader).equals(stage.bytesOf(other)));
    await stage.inSync(2);
    await stage.stopNode(other, "clean");
    expect(await offsets()).toEqual(ALL);
  });

  test("is not skipped by a consumer that starts in it", async () => {
    await withLoss(2, lose);
    expect(await offsets(3)).toEqual([3, 4, 5, 6]);
  });

  test("of the only copy stops consumers until its records are discarded", async () => {
    await withLoss(1, lose);
    await expect(offsets()).rejects.toThrow();
    expect(await offsets(4)).toEqual([4, 5, 6]);
    expect(await discard()).toContain(`Lost: the corrupt records at offsets ${from} to 3.`);
    const left = ALL.filter((offset) => offset < from || offset > 3);
    expect(await offsets()).toEqual(left);
    await stage.stopNode(1);
    await stage.startNode(1);
    expect(await offsets()).toEqual(left);
  });
});

test("a missing segment after a salvageable batch is reported as lost", async () => {
  await withLoss(1, (id) => {
    removeSegment(id);
    stage.flip(id, { batch: 1, byte: FIELD_AT.magic, bit: 0 });
  });
  await expect(offsets()).rejects.toThrow();
  expect(await discard()).toContain("Lost: the corrupt records at offsets 2 to 3.");
  expect(await offsets()).toEqual([0, 1, 4, 5, 6]);
});
