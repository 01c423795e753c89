/** With the most extreme settings that Kafka accepts, replication continues, and does not busy-loop when idle. */
import { afterEach, expect, test } from "vitest";
import { HandCluster } from "./brokers.js";

const LONG_MAX = "9223372036854775807";
const TIMES = [
  "replica.fetch.wait.max.ms",
  "replica.lag.time.max.ms",
  "replica.high.watermark.checkpoint.interval.ms",
  "log.retention.check.interval.ms",
];
const LEAST_WAIT_MS = 20; // the minimum wait of a follower's fetch

let cluster: HandCluster;
afterEach(() => cluster.end());

test.each([
  [
    "replication works with minimum settings",
    -1,
    {
      "flush.ms": "0",
      "flush.messages": "1",
      "segment.ms": "1",
      "segment.index.bytes": "4",
      "index.interval.bytes": "0",
      "file.delete.delay.ms": "0",
      "retention.ms": "-1",
      "retention.bytes": "-9",
    },
  ],
  ["zero", 0, { "flush.ms": "0", "retention.bytes": "-1", "message.timestamp.after.max.ms": "3600000" }],
  [
    "replication works with maximum settings",
    Number(LONG_MAX),
    {
      "flush.ms": LONG_MAX,
      "flush.messages": LONG_MAX,
      "segment.ms": LONG_MAX,
      "file.delete.delay.ms": LONG_MAX,
      "retention.ms": LONG_MAX,
      "retention.bytes": LONG_MAX,
      "message.timestamp.after.max.ms": LONG_MAX,
    },
  ],
])("%s", async (_, time, settings) => {
  cluster = await HandCluster.make([1, 2]);
  for (const name of TIMES)
    cluster.settings.set(name, name === "replica.fetch.wait.max.ms" ? Math.min(time, 0x7fffffff) : time);
  const id = cluster.topic("t", { replicas: [1, 2], settings: { ...settings, "min.insync.replicas": "2" } });
  await cluster.until(() => cluster.state(1).role === "leader" && cluster.state(2).role === "follower", "roles");
  for (let i = 0; i < 50; i++) expect((await cluster.produce(1, id, [`value ${i}`])).error).toBe("NONE");
  expect(await cluster.consume(1, id)).toHaveLength(50);
  expect(cluster.partition(id).isr).toEqual([1, 2]);

  const { fetches, world } = cluster.broker(1);
  let rounds = 0;
  const fetch = fetches.fetch.bind(fetches);
  fetches.fetch = (...asked) => (rounds++, fetch(...asked));
  const fromMs = world.clock.nowMs();
  await world.clock.sleep(200);
  expect(rounds).toBeLessThanOrEqual((world.clock.nowMs() - fromMs) / LEAST_WAIT_MS + 1);
});
