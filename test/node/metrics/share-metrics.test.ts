import { expect, test } from "vitest";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { observeShareLag } from "../../../src/node/metrics/share-lag.js";
import { observeShare } from "../../../src/node/metrics/share-metrics.js";
import type { Meter } from "../../../src/platform/world/metrics-interface.js";
import { ShareCluster } from "../../broker/share/leader.js";
import { scrapeOf } from "./prometheus.js";

async function lines(observe: (meter: Meter) => void): Promise<readonly string[]> {
  return (await scrapeOf(observe)).map(({ name, labels, value }) => [name, ...Object.values(labels), value].join(" "));
}

test("a leader reports what is in flight, held, acknowledged and expired", async () => {
  const cluster = await ShareCluster.make({ partitions: 2 });
  const member = cluster.member("a");
  await cluster.produce(10);
  await cluster.produce(4, { partition: 1 });
  await member.fetch({ maxRecords: 0 });
  for (let held = 0; held < 2;) held += (await member.fetch()).split("×").length - 1;
  await cluster.hand.sim.sleep(20_000);
  await member.acknowledge([
    [0, 2, "accept"],
    [3, 4, "renew"],
    [5, 5, "reject"],
  ]);
  await cluster.hand.sim.sleep(20_000);
  await cluster.hand.end(); // Stop the simulation, because simulated time would advance during a scrape.
  const scrape = (each: boolean) =>
    lines((meter) => observeShare(meter, { share: cluster.share(), byPartition: () => each }));
  expect(await scrape(true)).toEqual(
    expect.arrayContaining([
      "kafka_server_sharesessioncache_sharesessionscount 1",
      "kafka_server_sharesessioncache_sharepartitionscount 2",
      "kafka_server_sharegroupmetrics_recordacknowledgements_total Accept 3",
      "kafka_server_sharegroupmetrics_recordacknowledgements_total Reject 1",
      "kafka_server_sharepartitionmetrics_inflightmessagecount g t 0 7",
      "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total g t 0 4",
      "kontiki_share_records_held g t 0 2",
    ]),
  );
  expect(await scrape(false)).toContain("kafka_server_sharepartitionmetrics_inflightmessagecount g t 11");
});

test("lag excludes completed and deleted records, and is omitted if the end offset is unknown", async () => {
  const topicId = uuid("ZeXe46VvwiynJppx4Dodeg");
  const batch = (firstOffset: number, lastOffset: number, deliveryState: number) => ({
    firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount: 1,
  });
  const state = (partition: number, startOffset: number, ...stateBatches: ReturnType<typeof batch>[]) => ({
    groupId: "g",
    topicId,
    partition,
    stateEpoch: 1,
    startOffset,
    stateBatches,
  });
  const states = [
    state(0, 2, batch(2, 2, 0), batch(3, 6, 2), batch(7, 7, 3), batch(8, 8, 4)),
    state(1, 4),
    state(2, -1),
  ];
  const ends = { find: () => Promise.resolve(new Map([["t/0", { start: 5, end: 20 }]])) };
  const scrape = (each: boolean) =>
    lines((meter) =>
      observeShareLag(meter, { states: () => states, topicName: () => "t", ends, byPartition: () => each }),
    );
  expect([...(await scrape(true))].sort()).toEqual([
    "kafka_sharegroup_lag g t 0 12",
    "kafka_sharegroup_start_offset g t 0 2",
    "kafka_sharegroup_start_offset g t 1 4",
  ]);
  expect(await scrape(false)).toEqual(["kafka_sharegroup_start_offset g t 6"]);
});
