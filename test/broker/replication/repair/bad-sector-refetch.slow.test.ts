/** A follower cannot replace the uncommitted end of a segment that has a bad sector and other corruption before it. */
import { expect, onTestFinished, test, vi } from "vitest";
import { PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { DamagedCluster } from "../damaged-cluster.js";

/** Larger than a sector. */
const VALUE = "x".repeat(10_000);
const SEGMENT = "/data/t-0/00000000000000000000.log";
const ACKS_1 = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

test.each([
  ["has not committed", true],
  ["lacks", false],
])("a follower keeps its committed batches if the leader %s its unreadable last one", async (_, isReplicated) => {
  const stage = await DamagedCluster.make(7, { "kontiki.log.scrub.interval.ms": "2000" });
  onTestFinished(() => stage.end());
  const ids = await stage.create(3, [["min.insync.replicas", "3"]]);
  const [a = 0, b = 0, c = 0] = ids;
  const batchesOf = (id: number) => splitBatches(stage.bytesOf(id)).spans;
  await stage.write(VALUE, VALUE, VALUE, VALUE);
  await stage.stopNode(c, "clean");
  if (!isReplicated) await stage.stopNode(b, "clean");
  const records = buildBatch([{ key: null, value: Buffer.from(VALUE), timestamp: 0 }]);
  const leader = stage.cluster.node(a).current?.broker?.services.replicas;
  await leader?.produce([{ ref: { topic: "t", partition: 0 }, records }], ACKS_1).done;
  const damaged = isReplicated ? b : a;
  await stage.until("it has the uncommitted batch", () => batchesOf(damaged).length === 5);
  await stage.stopNode(damaged, "clean");
  if (!isReplicated) await stage.startNode(b);
  await stage.until("another replica leads", () => stage.partition().leader === (isReplicated ? a : b));

  const { disk } = stage.cluster.node(damaged).machine;
  const sector = Math.ceil((batchesOf(damaged)[4]?.position ?? 0) / 4096) * 4096;
  stage.flip(damaged, { batch: 1, byte: 100, bit: 1 });
  disk.damage(SEGMENT, { is: "unreadable", from: sector, end: sector + 4096 });
  const truncateTo = vi.spyOn(PartitionLog.prototype, "truncateTo");
  onTestFinished(() => truncateTo.mockRestore());
  await stage.startNode(damaged);
  await stage.until("it has truncated its log", () => truncateTo.mock.calls.length > 0);
  await stage.startNode(c);
  await stage.inSync(3);
  await stage.until("the replicas are equal", () => ids.every((id) => stage.bytesOf(id).equals(stage.bytesOf(c))));

  expect(truncateTo.mock.calls.map(([to]) => to)).toEqual([4]);
  expect(await stage.read()).toHaveLength(isReplicated ? 5 : 4);
  expect(stage.faults).toEqual([]);
});
