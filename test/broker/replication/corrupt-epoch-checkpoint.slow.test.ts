/** Followers truncate by the leader's epoch checkpoint, so a wrong digit there must not go unnoticed. */
import { expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { range, T0, TieredStage } from "../tier/tiered-stage.js";

const PATH = "/data/t-0/leader-epoch-checkpoint";
const ACKS_1 = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

test.each([1, 8])("a flipped bit in the leader's checkpoint loses none of its epoch's %i records", async (count) => {
  const stage = await TieredStage.make({ "remote.storage.enable": "false" }, [1, 2]);
  await stage.write(2);
  const former = stage.cluster.node(1);
  former.machine.links(["n2", "n3"], { state: "black-hole" });
  const records = buildBatch([{ key: null, value: Buffer.from("-1"), timestamp: stage.wallMs }]);
  await stage.services(1).replicas.produce([{ ref: T0, records }], ACKS_1).done;
  stage.down(1);
  await stage.leads(2);
  await stage.inSync(1);
  await stage.write(count);

  const leader = stage.cluster.node(2);
  leader.stop();
  await stage.until("it has stopped", () => !leader.isUp);
  const { disk } = leader.machine;
  const startAt = Buffer.from(disk.durable(PATH) ?? []).indexOf(" 2\n") + 1;
  expect(startAt > 0 && disk.flipBit(PATH, startAt, 0), "its epoch now begins at offset 3").toBe(true);
  leader.start();
  await stage.leads(2);

  former.machine.links(["n2", "n3"], { state: "up" });
  former.start();
  await stage.moveTo(1);
  expect(await stage.read()).toEqual(range(0, 2 + count));
});
