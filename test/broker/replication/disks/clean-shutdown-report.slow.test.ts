import { expect, onTestFinished, test, vi } from "vitest";
import { BrokerSessionClient } from "../../../../src/controller/coordination/broker-session-client.js";
import { DiskCluster } from "./stage.js";

test("only a broker's first registration reports its clean shutdown, which a later one would mistake for an old copy", async () => {
  const stage = await DiskCluster.make(3, { "log.dirs": "/a" });
  onTestFinished(() => stage.end());
  const start = vi.spyOn(BrokerSessionClient.prototype, "start");
  onTestFinished(() => start.mockRestore());
  const reported = () => start.mock.lastCall?.[0].cleanShutdowns;

  const restarted = stage.restart(1);
  await stage.until("it reports its clean shutdown", () => reported()?.length === 1);
  await restarted;
  expect(reported()).toEqual([]);
});
