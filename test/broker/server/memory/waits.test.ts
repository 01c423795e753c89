/** Requests that wait for memory, or hold it while they wait for other requests. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { GroupCoordinator } from "../../../../src/broker/groups/coordinator.js";
import { decodeResponse, encodeRequestFrame } from "../../../../src/protocol/wire/frame.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../../src/protocol/wire/messages/11-join-group.js";
import { MemoryPersister } from "../../groups/share/memory-persister.js";
import { DEFAULTS } from "../../groups/sim.js";
import { type Client, LIMIT, range, smallBroker, type SmallBroker } from "./small-broker.js";

let broker: SmallBroker;

beforeEach(async () => {
  broker = await smallBroker();
});
afterEach(() => broker.end());

async function startCoordinator(): Promise<GroupCoordinator> {
  const { world, manager, coordination } = broker.cluster.broker(1);
  const groups = new GroupCoordinator(world, {
    replicas: manager,
    coordination,
    persister: new MemoryPersister(),
    endOffsets: { find: () => Promise.resolve(new Map()) },
    settings: { number: (name) => DEFAULTS[name] ?? NaN, text: () => null },
  });
  Object.assign(broker.listener.services, { groups });
  broker.cluster.topic("__consumer_offsets", { replicas: [1] });
  await broker.sim.sleep(1_000);
  return groups;
}

async function join(client: Client, metadata: Buffer) {
  const request = {
    groupId: "g",
    memberId: "",
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: "custom",
    protocols: [{ name: "range", metadata }],
  };
  const frame = await client.send(
    encodeRequestFrame(JoinGroupRequest, 3, { correlationId: 1, clientId: "c" }, request),
  );
  return frame && decodeResponse(JoinGroupResponse, 3, frame).body;
}

test("members whose JoinGroup requests together exceed the request memory budget join one generation", async () => {
  const groups = await startCoordinator();
  const subscriptions = range(50).map((i) => Buffer.alloc(LIMIT / 40, i));
  const joined = await Promise.all(subscriptions.map(async (one) => join(await broker.connect(), one)));
  groups.close();
  expect(joined.filter((one) => one?.generationId === 1).length).toBe(50);
  const members = joined.flatMap((one) => one?.members ?? []);
  expect(subscriptions.every((one) => members.some(({ metadata }) => one.equals(metadata)))).toBe(true);
});

test("a response that waits for memory is still sent when the fetch queued behind it holds needed memory", async () => {
  const { requests, responses } = broker.memory;
  const client = await broker.connect();
  const otherResponses = responses.lease().resize(LIMIT);
  const overdraft = await responses.take(LIMIT);
  const answered: unknown[] = [];
  void client.metadata(["x".repeat(20_000)]).then((topics) => answered.push(topics));
  void client.fetch("a", { repeats: 50 }).then((response) => answered.push(response?.bytes));
  await broker.sim.sleep(500);
  const otherRequests = requests.lease().resize(2 * LIMIT);
  await broker.sim.sleep(500);
  expect(answered).toEqual([]);
  overdraft.release();
  otherRequests.release();
  otherResponses.release();
  await broker.sim.sleep(1_000);
  expect(answered).toEqual([1, 0]);
});
