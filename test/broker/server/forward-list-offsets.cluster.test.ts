/** ListOffsets sent to a broker that is not the leader, as librdkafka before 2.5.3 does after a redirect. */
import { expect, test } from "vitest";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../src/protocol/wire/messages/02-list-offsets.js";
import type { TestClusterOptions } from "../../../src/testing.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { client, cluster, leaderOf, producerOf, until } from "../../testing/kit/stage.js";
import { withClient } from "./client.js";

const RACK = { "broker.rack": "a" };
const REJECTED = "NOT_LEADER_OR_FOLLOWER";

async function stage(options: TestClusterOptions) {
  const kafka = await cluster({ nodes: 3, topics: { orders: { partitions: 2, replicas: 3 } }, ...options });
  const leader = await leaderOf(kafka);
  const port = Number(kafka.bootstrap[leader % 3]?.split(":")[1]);
  async function ask({ version = 2, timestamp = -1n, isolationLevel = 0, epoch = -1, indexes = [0] } = {}) {
    const partitions = indexes.map((partitionIndex) => ({ partitionIndex, timestamp, currentLeaderEpoch: epoch }));
    const request = { replicaId: -1, isolationLevel, topics: [{ name: "orders", partitions }] };
    const { topics } = await withClient(port, (one) =>
      one.ask(ListOffsetsRequest, ListOffsetsResponse, request, version),
    );
    const { errorCode = -1, offset } = topics[0]?.partitions[0] ?? {};
    return errorCode === 0 ? Number(offset) : errorName(errorCode);
  }
  return { kafka, leader, ask };
}

test("a follower with a rack returns the leader's current offsets", async () => {
  const { kafka, ask } = await stage({ settings: RACK });
  const { send } = await producerOf(client(kafka));
  for (let end = 1; end <= 10; end++) {
    await send(["a"]);
    expect(await ask()).toBe(end);
  }
  expect(await ask({ timestamp: -2n })).toBe(0);
  expect(await ask({ version: 7 })).toBe(10);

  const { producer } = await producerOf(client(kafka), { transactionalId: "open", idempotent: true });
  await (await producer.transaction()).send({ topic: "orders", messages: [{ partition: 0, value: "b" }] });
  expect([await ask({ isolationLevel: 0 }), await ask({ isolationLevel: 1 })]).toEqual([11, 10]);

  for (const other of [{ version: 8 }, { timestamp: 0n }, { indexes: [0, 1] }, { version: 7, epoch: 99 }])
    expect(await ask(other)).toBe(REJECTED);
});

test("a follower without a rack forwards nothing", async () => {
  const { kafka, ask } = await stage({});
  await (await producerOf(client(kafka))).send(["a"]);
  expect(await ask()).toBe(REJECTED);
});

test("the consumer's permissions apply, and not those of the forwarding broker", async () => {
  const acls = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": true,
  };
  const { kafka, ask } = await stage({ settings: { ...RACK, ...acls } });
  await until(async () => expect(await ask()).toBe(0));
  await withClient(kafka, (one) => addAcls(one, rulesOf({ allow: ["other"], topic: ["orders"], operation: ["read"] })));
  await until(async () => expect(await ask()).toBe("TOPIC_AUTHORIZATION_FAILED"));
});
