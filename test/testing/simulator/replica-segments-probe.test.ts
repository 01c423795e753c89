import { expect, test } from "vitest";
import { encodeCheckpoint, LOG_STARTS } from "../../../src/broker/log/directory/checkpoint-file.js";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { FileTree } from "../../../src/testing/sim-host/file-tree.js";
import type { MachineDisk } from "../../../src/testing/sim-host/machine-disk.js";
import { PartitionBatches } from "../../../src/testing/simulator/probes/partition-batches.js";
import { LogEvents, LogReplica } from "../../../src/testing/simulator/probes/replica-segments-probe.js";

const batchAt = (baseOffset: number) =>
  buildBatch([{ key: null, value: Buffer.from("v"), timestamp: 1 }], { baseOffset, leaderEpoch: 0 });

/** A power loss has torn offsets 1 and 2 of 4. The log start offset is saved afterwards, and then offset 4 is written. */
test.each([
  { start: 2, end: 1, added: [] },
  { start: 3, end: 4, added: ["4 after 3"] },
  { start: 4, end: 4, added: ["4 after 3"] },
])("a log with a torn write ends at $end once its start is raised to $start", ({ start, end, added }) => {
  const tree = new FileTree("journal", Infinity);
  const save = (path: string, parts: readonly Uint8Array[]) => {
    const file = tree.createFile(path);
    file.write(0, parts);
    file.completeSync(file.beginSync());
    tree.makeDurable();
    return file;
  };
  tree.makeDirectory("/data/t-0");
  const segment = save(`/data/t-0/${"0".repeat(20)}.log`, [batchAt(0), Buffer.alloc(100), batchAt(3)]);
  const events = new LogEvents();
  const seen: string[] = [];
  events.onAdded.on(({ fact, before }) => void seen.push(`${fact.base} after ${before?.last}`));
  const facts = new PartitionBatches("id" as Uuid, "t", 0);
  const disk = { tree } as MachineDisk;
  const replica = new LogReplica(1, "/data/t-0", facts, disk, new Map(), events, { redosOf: () => [] });
  expect(replica.end).toBe(1);

  save(`/data/${LOG_STARTS}`, [encodeCheckpoint(new Map([["t-0", start]]))]);
  replica.namesSynced();
  expect([replica.end, replica.durableEnd]).toEqual([end, end]);

  const { size } = segment;
  segment.write(size, [batchAt(4)]);
  replica.wrote(segment, size);
  expect(seen).toEqual(added);
});
