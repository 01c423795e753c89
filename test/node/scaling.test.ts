/**
 * Scales from one node to three and back, as the chart does: settings that depend on the node count are read only at
 * startup, and no node is restarted.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { ClusterClient } from "../../src/client/cluster/cluster-client.js";
import { drainBrokers } from "../../src/tools/reassign/drain.js";
import type { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { moveTopic } from "../../src/tools/reassign/move-topic.js";
import { scale } from "../../src/tools/scale/scale.js";
import { createTopic } from "../../src/tools/cluster/topics.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../src/protocol/wire/messages/10-find-coordinator.js";
import { clusterState } from "../../src/tools/reassign/cluster-state.js";
import { PodSet } from "./pod-set.js";

let pods: PodSet;
beforeEach(async () => void (pods = await PodSet.make()));
afterEach(() => pods.end());

const start = (id: number, count: number) =>
  pods.start(id, count, {
    "default.replication.factor": "3",
    "offsets.topic.replication.factor": "3",
    "offsets.topic.num.partitions": "3",
    "kontiki.brokers.expected": String(count),
  });
const hook = (when: "before" | "after", ...ids: readonly number[]) => {
  const at = [0, 1, 2];
  return scale(pods.world, () => pods.connect(...at), pods.addresses(...at), when, {
    voters: ids,
    brokers: ids,
    throttle: null,
    waitMs: 40_000,
    force: false,
    note: () => undefined,
  });
};

async function factors(client: KafkaClient): Promise<{ readonly [topic: string]: number }> {
  const talk = new ClusterClient(client);
  const { partitions } = await clusterState(talk);
  talk.close();
  return Object.fromEntries(partitions.map(({ topic, replicas }) => [topic, replicas.length]));
}

test("after scaling up, new topics and the offsets topic get more replicas, and older topics get a hint", async () => {
  const growing = hook("after", 0); // The hook starts before any node is listening.
  await start(0, 1);
  expect((await growing).text).toBe("1 voter, 1 broker");
  const client = await pods.connect(0);
  const create = (name: string) => createTopic(client, name, { partitions: 1, replicas: -1, configs: [] });
  await create("alone");
  const groups = () =>
    client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { keyType: 0, coordinatorKeys: ["g"] });
  while ((await groups()).coordinators[0]?.errorCode !== 0) await pods.sim.sleep(50);
  expect(await factors(client)).toEqual({ alone: 1, __consumer_offsets: 1 });

  for (const id of [1, 2]) await start(id, 3);
  const grown = await hook("after", 0, 1, 2);
  expect(grown.text).toBe(
    '3 voters, 3 brokers\nnote: alone has fewer replicas than the default of 3 for new topics: "kontiki topics move alone --to 0,1,2 --replicas 3" adds replicas',
  );
  expect(grown.data).toMatchObject({ widened: ["__consumer_offsets"], thin: ["alone"] });
  await create("grown");
  expect(await factors(client)).toEqual({ alone: 1, __consumer_offsets: 3, grown: 3 });

  await expect(hook("before", 0)).rejects.toThrow(
    "__consumer_offsets, grown have 3 replicas of each partition, and only 1 broker would remain (0)",
  );
  for (const name of ["__consumer_offsets", "grown"])
    await moveTopic(client, name, { to: [0], replicas: 1, throttle: null, wait: true, note: () => undefined });
  expect((await hook("before", 0)).text).toBe("ready for the change: 2 brokers (1, 2) drained; voters 1, 2 removed");
  for (const id of [1, 2]) await pods.stop(id);
  expect((await hook("after", 0)).text).toBe("1 voter, 1 broker; unregistered: 1, 2");
  await create("shrunk");
  expect(await factors(client)).toMatchObject({ shrunk: 1 });
  await expect(drainBrokers(client, [0])).rejects.toThrow("no broker would remain");
  client.close();
}, 90_000);

test("an upgrade does not wait for a first installation that never came up", async () => {
  for (const id of [1, 2]) await start(id, 3); // node 0 cannot start
  expect((await hook("before", 0, 1, 2)).text).toBe(
    "the cluster is not bootstrapped yet, or too few voters are running for a quorum; continuing, because this change may repair it",
  );
});
