/** A broker opens the logs of a large new topic, in virtual time. */
import { expect, onTestFinished, test } from "vitest";
import { HandCluster } from "./brokers.js";

test.each(["__consumer_offsets", "__transaction_state", "__share_group_state"])(
  "the log of %s does not wait for the logs that were assigned before it",
  async (name) => {
    const cluster = await HandCluster.make([1]);
    onTestFinished(() => cluster.end());
    const { manager } = cluster.broker(1);
    cluster.sim.machine("n1").disk.syncDelayMs = 20;
    cluster.topic("large", { replicas: [1], partitions: 400 });
    cluster.topic(name, { replicas: [1] });
    let heldCount = 0;
    manager.onLeadership(name, () => (heldCount ||= manager.heldCount));
    await cluster.until(() => heldCount > 0, "the coordinator's log is open");
    expect(heldCount).toBeLessThan(150);
  },
);
