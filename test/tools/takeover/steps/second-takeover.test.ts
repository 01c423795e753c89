import { beforeAll, expect, test } from "vitest";
import { createTopics } from "../../../../src/client/admin/topics.js";
import { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { BROKER_PORT } from "../../../../src/testing/simulator/cluster/node.js";
import { TOPIC } from "./stopped-kafka.js";
import { APART, onStage, THREE, type TakeoverStage } from "./takeover-stage.js";

beforeAll(initCodecs);

/** Node 3 dies in the first takeover. The others undo it and take over without that node, which then starts again. */
async function comesBack(stage: TakeoverStage): Promise<void> {
  const live = async (ids: readonly number[], without: readonly number[], topics: readonly string[]) => {
    await stage.takeOver(ids, { without });
    stage.start(...ids);
    await stage.expectServed();
    const world = stage.sim.world("client");
    const client = await KafkaClient.connect(world, [{ host: `n${stage.shape.brokers[0]}`, port: BROKER_PORT }], 9_000);
    for (const name of topics) await createTopics(client, [{ name, partitions: 1, replicas: 1 }]);
    world.halt("has created");
    await stage.sim.sleep(500);
  };
  const others = stage.ids.filter((id) => id !== 3);
  await live(stage.ids, [], ["first"]);
  for (const id of stage.ids) stage.machine(id).crash();
  for (const id of others) await stage.undo(id);
  await live(others, [3], [..."abcdefghij"]);
  stage.start(3);
}

test("the log of a voter from an earlier takeover is replaced, and not continued", () =>
  onStage(APART, async (stage) => {
    await comesBack(stage);
    const controller = () => stage.nodes.get(3)?.current?.controller;
    await stage.until("it has caught up", () => controller()?.inspect().image.topic("j"));
    const topics = Array.from(controller()?.inspect().image.topics() ?? [], ({ name }) => name);
    expect(topics.sort()).toEqual([..."abcdefghij", TOPIC]);
    await stage.expectServed();
  }));

test("a broker from an earlier takeover is rejected because leader epochs are reused; the advice works", () =>
  onStage(THREE, async (stage) => {
    await comesBack(stage);
    await stage.until("it is refused", () => stage.lines.some((line) => line.includes("an earlier takeover")));
    await stage.undo(3);
    expect(await stage.results(stage.run(3))).toEqual(["joined"]);
    stage.start(3);
    await stage.expectServed();
  }));
