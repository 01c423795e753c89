/** Listing across three brokers whose metadata the test controls. */
import { afterAll, expect, test } from "vitest";
import { GROUPS, listAtCoordinators } from "../../../src/client/cluster/list-across-coordinators.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { answering, fakeBroker } from "../../cli/fake-broker.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());

/** For brokers 1 to 3: "leader:epoch" of the only partition, as that broker sees it. Empty if the topic is hidden. */
type Views = readonly string[];

async function list(before: Views, after = before) {
  let views = before;
  const requestedByName: string[] = [];
  const start = (id: number) =>
    fakeBroker(world, [
      answering(MetadataRequest, MetadataResponse, ({ topics }) => {
        requestedByName.push(...(topics ?? []).flatMap(({ name }) => name ?? []));
        const [leaderId = -1, leaderEpoch = 0] = views[id - 1]?.split(":").map(Number) ?? [];
        const partitions = [{ partitionIndex: 0, leaderId, leaderEpoch, replicaNodes: [], isrNodes: [] }];
        return { brokers: [], topics: views.length === 0 ? [] : [{ name: GROUPS.topic, errorCode: 0, partitions }] };
      }),
    ]);
  const brokers = await Promise.all([1, 2, 3].map(start));
  const clients = new Map<number, KafkaClient>();
  try {
    for (const [i, { port }] of brokers.entries())
      clients.set(i + 1, await KafkaClient.connect(world, [{ host: "127.0.0.1", port }], 5_000));
    const result = await listAtCoordinators(clients, GROUPS, (_, broker) => {
      views = after;
      return Promise.resolve([broker]);
    });
    return { ...result, requestedByName };
  } finally {
    for (const client of clients.values()) client.close();
    await Promise.all(brokers.map((broker) => broker.close()));
  }
}

const everywhere = (view: string): Views => [view, view, view];

test.each([
  ["all brokers agree", everywhere("1:4")],
  ["a broker that is not involved has stale metadata", ["1:4", "1:4", "2:3"]],
])("the list is complete if %s", async (_, views) => {
  expect(await list(views)).toMatchObject({ found: [1, 2, 3], offline: null });
});

test.each([
  ["the old leader has resigned before the new one knows", ["2:5", "1:4", "2:5"], undefined],
  ["the new leader has begun before the old one knows", ["1:4", "2:5", "2:5"], undefined],
  ["the leader changes during the requests", everywhere("1:4"), everywhere("2:5")],
  ["the leadership leaves and returns during the requests", everywhere("1:4"), everywhere("1:6")],
])("the list is retried if %s", async (_, before, after) => {
  await expect(list(before, after)).rejects.toBeInstanceOf(Retriable);
});

test.each(["-1:5", "4:5"])("a partition with the unavailable leader %s is reported", async (view) => {
  expect((await list(everywhere(view))).offline).toContain("__consumer_offsets-0 has no available leader");
});

test("a topic that the user may not describe is not requested", async () => {
  expect(await list([])).toEqual({ found: [1, 2, 3], offline: null, requestedByName: [] });
});
