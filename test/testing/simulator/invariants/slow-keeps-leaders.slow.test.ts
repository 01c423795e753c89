/**
 * A decision may be committed long after it was written. It is checked against what the broker had requested when it
 * was written.
 */
import { expect, test } from "vitest";
import { nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { encodeBatch } from "../../../../src/controller/metadata/records.js";
import type { MetadataRecord } from "../../../../src/controller/metadata/records.js";
import { slowKeepsLeaders } from "../../../../src/testing/simulator/invariants/controller.js";
import { id, Stage, VOTERS } from "./staging.js";

const REGISTERED: MetadataRecord = {
  kind: "broker-registered",
  id: nodeId(2),
  incarnation: uuid(id(102)),
  directories: [uuid(id(2))],
  rack: null,
  listeners: [],
  nodePort: { host: "n2", port: 9092 },
  features: { min: 1, max: 1 },
  secret: "",
};
const DRAINED: MetadataRecord = { kind: "broker-changed", id: nodeId(2), epoch: 2n, fenced: false, stopping: true };

/**
 * Controller 1 moves leadership away from node 2's broker although the node is responsive. The decision is committed
 * ten seconds later.
 */
async function violations(yields: { readonly written: boolean; readonly committed: boolean }): Promise<string[]> {
  const stage = new Stage(slowKeepsLeaders);
  const heartbeat = (yields: boolean) =>
    stage.probes.controllers.onHeartbeat.emit({ from: 2, applied: 2n, ends: [], yields });
  const entries = [
    VOTERS,
    ...[REGISTERED, DRAINED].map((record) => ({ term: 1, kind: "data", payload: encodeBatch([record]) }) as const),
  ];
  stage.metadata([REGISTERED]);
  for (const atMs of [1_250, 1_460]) {
    await stage.sim.run(atMs);
    stage.arrive(2, 1);
  }
  heartbeat(yields.written);
  await stage.sim.run(1_600);
  stage.log(1, entries);
  await stage.sim.run(11_600);
  heartbeat(yields.committed);
  stage.commit(entries);
  return stage.violations;
}

test("a broker that asked to yield leadership may have recovered when the decision is committed", async () => {
  expect(await violations({ written: true, committed: false })).toEqual([]);
});

test("a leadership move is a violation if the slow broker asked for it only after it was decided", async () => {
  expect(await violations({ written: false, committed: true })).toEqual([expect.stringContaining("at 1600 ms")]);
});
