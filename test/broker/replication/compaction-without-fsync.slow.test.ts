import { expect, test } from "vitest";
import { TieredStage } from "../tier/tiered-stage.js";

test("followers of a non-durable compacted topic sync a record long before a tombstone could be removed", async () => {
  const stage = await TieredStage.make({
    "remote.storage.enable": "false",
    "cleanup.policy": "compact",
    "kontiki.acks.durable": "false",
    "delete.retention.ms": "0",
  });
  const synced = () => [2, 3].map((id) => stage.replica(id).log.durableEnd);
  await stage.sim.sleep(1_000); // the sync of a new segment could include the record
  await stage.write(1);
  expect(synced()).toEqual([0, 0]);
  await stage.sim.sleep(11_000);
  expect(synced()).toEqual([1, 1]);
  expect(stage.replica().rules.log.deleteRetentionMs).toBe(60_000);
});
