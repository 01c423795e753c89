/** The only eligible replica of a partition is on a failed disk, because the last leader has reported a loss. */
import { expect, onTestFinished, test } from "vitest";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { DiskCluster } from "./stage.js";

test("a lost disk with the only eligible replica is replaced once the loss is accepted", async () => {
  const stage = await DiskCluster.make(3, { "min.insync.replicas": "2", "cordoned.log.dirs": "/a" });
  onTestFinished(() => stage.end());
  await stage.create("t", 1, 3);
  await stage.write();
  await stage.inSync();
  const state = () => stage.partitions().map(({ leader, isr, elr }) => ({ leader, isr, elr }));
  let putBack = (): void => undefined;
  await stage.restart(3, () => (putBack = stage.unmount(3, "/b")));
  await stage.restart(1, () => stage.unmount(1, "/b"));
  await stage.restart(2, () => stage.cluster.node(2).machine.disk.wipe());
  await stage.restart(3, putBack);
  await stage.sim.sleep(5_000);
  expect(state()).toEqual([{ leader: null, isr: [], elr: [1] }]);
  expect(await stage.replicas(1).replaceDirectory("/b")).toMatchObject({ ok: false });

  const options = { firstOffset: null, ask: () => Promise.resolve(true) };
  await stage.withClient(1, (client) => giveUp(client, [{ topic: "t", partition: 0 }], options));
  await stage.until("the complete replica leads", () => state()[0]?.leader === 3);
  await stage.sim.sleep(1_000);
  expect(await stage.replicas(1).replaceDirectory("/b")).toMatchObject({ ok: true });
  await stage.inSync();
  await stage.expectAllRecords();
  expect(stage.faults).toEqual([]);
});
