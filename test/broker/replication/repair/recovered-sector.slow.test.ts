/**
 * A bad sector hid the last batches of a segment, so the log reused their offsets in the next segment. When the sector
 * becomes readable again, the two files overlap. The tests create that state by appending to a sealed file.
 */
import { expect, onTestFinished, test } from "vitest";
import { FIELD_AT } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import type { FileContent } from "../../../../src/testing/sim-host/file-content.js";
import { DamagedCluster } from "../damaged-cluster.js";

const SEGMENT = "/data/t-0/00000000000000000000.log";
/** Two batches fill a segment. */
const VALUES = ["a", "b", "c", "d"].map((fill) => fill.repeat(10_000));

function hiddenBatch(offset: number): Buffer {
  const batch = Buffer.from(buildBatch([{ key: null, value: Buffer.from("hidden"), timestamp: 0 }]));
  batch.writeBigInt64BE(BigInt(offset));
  batch.writeInt32BE(0, FIELD_AT.epoch);
  return batch;
}

test.each([
  { replicas: 3, how: "clean", hidden: [2], returns: "before startup" },
  { replicas: 3, how: "kill", hidden: [2, 3, 4, 5], returns: "before startup" },
  { replicas: 1, how: "kill", hidden: [2], returns: "before startup" },
  { replicas: 3, how: "kill", hidden: [2], returns: "while running" },
  { replicas: 1, how: "clean", hidden: [2, 3, 4, 5], returns: "while running" },
] as const)("batches that overlap the next segment are quarantined: %j", async ({ replicas, how, hidden, returns }) => {
  const stage = await DamagedCluster.make(7, { "kontiki.log.scrub.interval.ms": "2000" });
  onTestFinished(() => stage.end());
  const ids = await stage.create(replicas, [["internal.segment.bytes", "25000"]]);
  const [damaged = 0, ...peers] = ids;
  const { disk } = stage.cluster.node(damaged).machine;
  await stage.write(...VALUES);
  expect(stage.files(damaged, /t-0\/\d+\.log$/)).toHaveLength(2);
  for (const id of peers) await stage.stopNode(id, "clean");
  await stage.stopNode(damaged, how);
  const intact = stage.bytesOf(damaged);
  const file = disk.tree.findFile(SEGMENT) as FileContent;
  const extra = Buffer.concat(hidden.map(hiddenBatch));
  file.write(file.size, [extra]);
  file.completeSync(file.beginSync());
  const bytes = file.bytes();
  disk.damage(SEGMENT, { is: "unreadable", from: 0, end: file.size });
  await stage.startNode(damaged);
  await stage.until("it has found the bad sector", () => stage.files(damaged, /t-0\/suspect$/).length > 0);

  if (returns === "before startup") await stage.stopNode(damaged, how);
  else await stage.sim.sleep(30_000);
  file.write(0, [bytes]);
  file.completeSync(file.beginSync());
  if (returns === "before startup") await stage.startNode(damaged);
  else await stage.sim.sleep(30_000); // the segment is scanned again after a minute
  await stage.until("the log is intact", () => stage.bytesOf(damaged).equals(intact));
  for (const id of peers) await stage.startNode(id);
  await stage.inSync(replicas);
  await stage.write("e");

  expect(await stage.read()).toEqual([...VALUES, "e"].map((value, offset) => `${offset}:${value}`));
  await stage.until("the logs are equal", () => peers.every((id) => stage.bytesOf(id).equals(stage.bytesOf(damaged))));
  const quarantined = stage.files(damaged, /\.damaged/).map((path) => Buffer.from(disk.durable(path) ?? []));
  expect(quarantined).toEqual([extra]);
  expect(stage.files(damaged, /t-0\/suspect$/)).toEqual([]);
  expect(stage.faults).toEqual([]);
});
