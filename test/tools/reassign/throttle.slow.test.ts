/** How the throttles of moves coexist with throttles that an administrator has set. */
import { expect, test } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";

import { alterSettings, setThrottle } from "../../../src/tools/reassign/throttle.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import { operated, plan, producer } from "../../cli/operated.js";
import { clusterState } from "../../../src/tools/reassign/cluster-state.js";

const [LED, FOLLOWED] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
const RATE = "leader.replication.throttled.rate";

const withTalk = async <T>(client: KafkaClient, run: (talk: ClusterClient) => Promise<T>): Promise<T> => {
  const talk = new ClusterClient(client);
  await clusterState(talk);
  const found = await run(talk);
  talk.close();
  return found;
};

/** The throttled replicas and rates that are set. */
const settings = (client: KafkaClient, topic: string) =>
  withTalk(client, async (talk) => {
    const values: string[] = [];
    const lists = await talk.anyBroker((broker) =>
      broker.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
        resources: [{ resourceType: 2, resourceName: topic, configurationKeys: [LED ?? "", FOLLOWED ?? ""] }],
      }),
    );
    const rates = await talk.tryBroker(1, (broker) =>
      broker.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
        resources: [{ resourceType: 4, resourceName: "1", configurationKeys: [RATE] }],
      }),
    );
    for (const { results } of [lists, ...(rates === null ? [] : [rates])])
      for (const one of results.flatMap(({ configs }) => configs))
        if (one.value !== "" && one.configSource !== 5) values.push(`${one.name}=${one.value}`);
    return values;
  });

test("a throttled move keeps another topic's throttle, and an unthrottled move removes a leftover one", async () => {
  const topics = ["a", "b"].map((name) => ({ name, partitions: 2, replicas: 1, configs: {} }));
  await operated(plan("throttles of others", 3, { topics, clients: [] }, 60_000), async (client) => {
    const own = [`${LED}=0:1,1:2`, `${RATE}=500000`];
    await withTalk(client, (talk) =>
      alterSettings(talk, [
        { type: "topic", name: "a", configs: [[LED ?? "", "0:1,1:2"]] },
        { type: "broker", name: "1", configs: [[RATE, "500000"]] },
      ]),
    );
    const notes: string[] = [];
    const move = (to: readonly number[], throttle: number | null) =>
      moveTopic(client, "b", { to, replicas: null, throttle, wait: true, note: (text) => notes.push(text) });
    await move([1], 1_000_000);
    await move([2], 1_000_000);
    expect(await settings(client, "a")).toEqual(own);
    expect(await settings(client, "b")).toEqual([own[1]]);

    const killed = { topic: "b", partition: 0, before: [2], replicas: [1], bytes: 0 };
    await withTalk(client, (talk) => setThrottle(talk, [killed as unknown as Parameters<typeof setThrottle>[1][0]], 1));
    expect(await settings(client, "b")).toContain(`${RATE}=1`);
    await move([3], null);
    expect((await settings(client, "b")).filter((one) => !one.startsWith(RATE))).toEqual([]);
    expect(await settings(client, "a")).toContain(own[0]);

    await withTalk(client, (talk) => alterSettings(talk, [{ type: "topic", name: "b", configs: [[LED ?? "", "*"]] }]));
    await move([1], null);
    expect(notes.join()).toContain("the settings of b throttle reassignments");
    await move([2], 1_000_000);
    expect(await settings(client, "b")).toContain(`${LED}=*`);
  });
});

test("a move that another command cancels does not report success", async () => {
  const topics = [{ name: "t", partitions: 2, replicas: 1, configs: {} }];
  const clients = [producer("t", { recordsPerBatch: 10, recordBytes: 1_000 })];
  await operated(plan("cancelled move", 3, { topics, clients }, 60_000), async (client, world) => {
    await world.clock.sleep(10_000);
    const move = (to: readonly number[] | null) =>
      moveTopic(client, "t", { to, replicas: null, throttle: 1_000 }).then(
        ({ text }) => text,
        (error: unknown) => String(error),
      );
    const moved = move([1, 2]);
    await world.clock.sleep(3_000);
    expect(await move(null)).toContain("back on the former brokers");
    expect(await moved).toMatch(/t-\d (is|are) not on the new brokers: another command has cancelled/);
  });
});
