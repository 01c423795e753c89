/** Share fetches over sockets, with the real coordinators. */
import { expect, onTestFinished, test } from "vitest";
import { errorName } from "../../../src/protocol/wire/errors.js";
import type { ShareGroupHeartbeatResponse } from "../../../src/protocol/wire/messages/76-share-group-heartbeat.js";
import type { ShareFetchResponse } from "../../../src/protocol/wire/messages/78-share-fetch.js";
import type { TestCluster } from "../../../src/testing.js";
import { WireClient } from "../server/wire-client.js";
import { client, cluster, leaderOf, producerOf, until } from "../../testing/kit/stage.js";

const GROUP = "workers";
const LONG_MS = 15_000;

async function connect(kafka: TestCluster, broker: number): Promise<WireClient> {
  const wire = await WireClient.open(Number(kafka.bootstrap[broker - 1]?.split(":").at(-1)));
  onTestFinished(() => wire.close());
  return wire;
}

async function coordinatorOf(kafka: TestCluster, keyType: number, key: string): Promise<number> {
  const wire = await connect(kafka, 1);
  return await until(async () => {
    const found = await wire.ask("FindCoordinator", 6, { keyType, coordinatorKeys: [key] });
    const [{ nodeId = -1 } = {}] = found?.["coordinators"] as readonly { readonly nodeId?: number }[];
    expect(nodeId).toBeGreaterThan(0);
    return nodeId;
  });
}

/** Joins the group, so that the group has share state for the topic "orders". @returns the topic id */
async function join(kafka: TestCluster): Promise<string> {
  const wire = await connect(kafka, await coordinatorOf(kafka, 0, GROUP));
  let memberEpoch = 0;
  return await until(async () => {
    const request = { groupId: GROUP, memberId: "first", memberEpoch, subscribedTopicNames: ["orders"] };
    const response = (await wire.ask("ShareGroupHeartbeat", 1, request)) as unknown as ShareGroupHeartbeatResponse;
    memberEpoch = response.memberEpoch;
    return response.assignment?.topicPartitions[0]?.topicId ?? expect.unreachable("no assignment yet");
  });
}

async function member(kafka: TestCluster, memberId: string, topicId: string) {
  const wire = await connect(kafka, await leaderOf(kafka));
  let epoch = 0;
  const fetch = async (maxWaitMs: number, accepted?: bigint): Promise<string> => {
    const acknowledgementBatches =
      accepted === undefined ? [] : [{ firstOffset: accepted, lastOffset: accepted, acknowledgeTypes: [1] }];
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
    const limits = { maxWaitMs, minBytes: 1, maxRecords: 10, batchSize: 10 };
    const request = { groupId: GROUP, memberId, shareSessionEpoch: epoch++, ...limits, topics };
    const response = (await wire.ask("ShareFetch", 2, request)) as unknown as ShareFetchResponse | null;
    const partition = response?.responses[0]?.partitions[0];
    const error = response?.errorCode || partition?.errorCode || partition?.acknowledgeErrorCode || 0;
    if (error !== 0) return errorName(error);
    return (
      partition?.acquiredRecords.map((one) => `${one.firstOffset}-${one.lastOffset}×${one.deliveryCount}`).join(" ") ??
      ""
    );
  };
  return { wire, fetch };
}

async function started(nodes: number) {
  const kafka = await cluster({ nodes });
  const { send } = await producerOf(client(kafka));
  const topicId = await join(kafka);
  const a = await member(kafka, "a", topicId);
  await a.fetch(300); // the group starts at the log end offset
  await send(["0", "1", "2"]);
  expect(await a.fetch(LONG_MS)).toBe("0-2×1");
  return { kafka, send, topicId, a };
}

test("a consumer that exits during a waiting fetch releases its records immediately, and acquires no more", async () => {
  const { kafka, send, topicId, a } = await started(1);
  const b = await member(kafka, "b", topicId);
  const waiting = a.fetch(LONG_MS, 0n);
  a.wire.socket.end();
  expect(await waiting).toBe("");
  await send(["3"]);
  expect(await b.fetch(LONG_MS)).toBe("1-2×2 3-3×1");
});

test("a request does not wait behind a fetch of its connection", async () => {
  const { a } = await started(1);
  const anHourMs = 3_600_000; // so only the second request can end the first
  expect(await Promise.all([a.fetch(anHourMs), a.fetch(0, 0n)])).toEqual(["", ""]);
});

test("locks survive a killed share coordinator, and delivery counts and acknowledgements survive a killed leader", async () => {
  const { kafka, topicId, a: first } = await started(3);
  const coordinator = await coordinatorOf(kafka, 2, `${GROUP}:${topicId}:0`);
  first.wire.close();
  const leader = (coordinator % 3) + 1;
  await kafka.moveLeader("orders", 0, leader);
  const a = await member(kafka, "a", topicId);
  expect(await a.fetch(LONG_MS)).toBe("0-2×2");
  await kafka.broker(coordinator).kill();
  expect(await a.fetch(0, 1n)).toBe("");
  await kafka.broker(coordinator).start();
  await kafka.broker(leader).kill();
  const b = await member(kafka, "b", topicId);
  expect(await b.fetch(LONG_MS)).toBe("0-0×3 2-2×3");
});
