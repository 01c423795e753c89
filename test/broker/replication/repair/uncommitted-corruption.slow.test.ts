/** A leader whose ISR is below min.insync.replicas has a corrupt batch that no other replica supplies. */
import { afterEach, expect, test } from "vitest";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { DamagedCluster } from "../damaged-cluster.js";

const SEGMENT = "/data/t-0/00000000000000000000.log";
const OPTIONS = { timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const replicasOn = (id: number) => stage.cluster.node(id).current?.broker?.services.replicas;
const replicaOn = (id: number) => replicasOn(id)?.replica(stage.partition().topicId, 0);
const batch = () => buildBatch([{ key: null, value: Buffer.from("uncommitted"), timestamp: 0 }]);

async function produce(id: number, acks: 0 | 1): Promise<string | undefined> {
  const items = [{ ref: { topic: "t", partition: 0 }, records: batch() }];
  return (await replicasOn(id)?.produce(items, { ...OPTIONS, acks }).done)?.[0]?.error;
}

/** Offsets 0 and 1 are committed, and only the leader has the others. The follower is down. */
async function withCorruptBatch(offset: number, end = 3): Promise<readonly [leader: number, follower: number]> {
  stage = await DamagedCluster.make(5, { "kontiki.log.scrub.interval.ms": "2000" });
  const [a = 0, b = 0] = await stage.create(2, [["min.insync.replicas", "2"]]);
  await stage.write("a", "b");
  await stage.stopNode(b);
  await stage.inSync(1);
  for (let next = 2; next < end; next++) expect(await produce(a, 1)).toBe("NONE");
  // To rejoin the ISR, the follower must fetch up to the start of the new leader epoch.
  await stage.stopNode(a, "clean");
  await stage.startNode(a);
  await stage.until("it leads again", () => replicaOn(a)?.role.name === "leader");
  stage.flip(a, { batch: offset, byte: 65, bit: 1 });
  await stage.until("the scrub finds the batch", () => replicaOn(a)?.log.repair.ranges.length === 1);
  return [a, b];
}

/** Recovery discards the torn write, so the replica is no longer known to have all committed records. */
async function startWithTornWrite(id: number): Promise<void> {
  const { disk } = stage.cluster.node(id).machine;
  disk.replaceFile(SEGMENT, Buffer.concat([disk.cached(SEGMENT) ?? Buffer.alloc(0), batch().subarray(0, 30)]));
  await stage.startNode(id);
}

test("a leader appends nothing after an uncommitted corrupt batch, so a crashed follower can take over", async () => {
  const [a, b] = await withCorruptBatch(2);
  const errors = [await produce(a, 0), await produce(a, 1)];
  await startWithTornWrite(b);
  await stage.inSync(2);
  expect(errors).toEqual(["NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS"]);
  await stage.write("c");
  expect(await stage.read()).toEqual(["0:a", "1:b", "2:c"]);
});

test("a leader accepts acks=1 if its corrupt batch ends at the high watermark", async () => {
  const [a] = await withCorruptBatch(1);
  expect(await produce(a, 1)).toBe("NONE");
});

test("intact batches that already follow the corrupt one are kept until an operator discards it", async () => {
  const [a, b] = await withCorruptBatch(2, 4);
  await startWithTornWrite(b);
  await stage.sim.sleep(30_000);
  expect(stage.partition().isr).toEqual([a]);
  const ask = () => Promise.resolve(true);
  await stage.run((client) => giveUp(client, [{ topic: "t", partition: 0 }], { firstOffset: null, ask }));
  await stage.inSync(2);
  await stage.write("c");
  expect(await stage.read()).toEqual(["0:a", "1:b", "3:uncommitted", "4:c"]);
});
