/**
 * Broker sessions that the controller initiates, as in ZooKeeper mode. A lost response must not register a broker
 * twice.
 */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { ActiveController } from "../../../src/controller/coordination/active-controller.js";
import { decodeCall, encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import type { Registering } from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import type { Decision } from "../../../src/controller/coordination/decide/context.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import type { Outcome } from "../../../src/controller/coordination/metadata-storage-interface.js";
import type {
  BrokerRequest,
  ControllerResponse,
} from "../../../src/controller/coordination/broker-controller-messages.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../src/controller/metadata/replica-disk-condition.js";
import { Publisher } from "../../../src/controller/metadata/stream-to-brokers.js";
import type { MetadataRecord } from "../../../src/controller/metadata/records.js";
import type { RpcStream } from "../../../src/platform/world/rpc.js";
import { TestNet } from "../quorum/world.js";
import { Model } from "./model.js";

/** A ZooKeeper-mode controller whose decisions commit immediately, and a broker that it has connected to. */
function controllerOf(model: Model, election: Promise<void> = Promise.resolve()) {
  const committed: MetadataRecord[] = [];
  /** Whether a majority has acknowledged this controller recently, and whether a majority would do so now. */
  const majority = { isRecent: true, isThere: true };
  const log = {
    publisher: new Publisher(),
    standing: { leader: nodeId(9) },
    get image() {
      return model.image;
    },
    get newest() {
      return model.image;
    },
    decide<Reply>(decision: (image: Model["image"]) => Decision<Reply>): Promise<Outcome<Reply>> {
      if (!majority.isThere) return Promise.resolve({ ok: false, leader: null, unknown: false });
      const { records, reply } = decision(model.image);
      committed.push(...records);
      model.commit(records);
      return Promise.resolve({ ok: true, reply, position: model.image.position });
    },
  };
  const net = new TestNet();
  const refused: ControllerResponse = { kind: "refused", error: "NOT_CONTROLLER", message: "" };
  const { sessions } = new ActiveController(net.node("c").world, {
    log,
    context: model.context,
    settings: { number: () => 300, flag: () => false },
    host: {
      elected: () => election,
      mayRenew: () => majority.isRecent,
      notActive: () => refused,
      voters: () => [],
      handleQuorumRequest: () => refused,
      onAlive: () => undefined,
      onEnd: () => undefined,
    },
    facts: { voters: () => [], newcomers: () => [], leaseMs: () => 3_000, stepMs: () => 0 },
  });
  let responses: ControllerResponse[] = [];
  let receive: (bytes: Uint8Array) => void = () => undefined;
  const ask = async (request: BrokerRequest): Promise<ControllerResponse | undefined> => {
    responses = [];
    receive(encodeCall(1, request));
    await net.run(10);
    return responses[0];
  };
  const register = (broker: Registering, epoch: bigint): Promise<ControllerResponse | undefined> => {
    const stream: RpcStream = {
      remote: { host: "b1", port: 0 },
      onMessage: (callback) => void (receive = callback),
      onEnd: () => undefined,
      onDrain: () => undefined,
      queuedBytes: () => 0,
      close: () => undefined,
      send: (bytes) => responses.push(decodeCall<ControllerResponse>(bytes).message) > 0,
    };
    sessions.accept(stream, { id: nodeId(1), epoch, onRegistered: () => undefined, onEnd: () => undefined });
    return ask({ kind: "register", broker, applied: 0n });
  };
  return { committed, register, ask, majority, sessions };
}

test("without a recent majority, a broker of an older build gets a response only once the quorum confirms it", async () => {
  const model = new Model();
  const { register, ask, majority } = controllerOf(model);
  await register({ ...model.registering(1), epoch: 77n }, 77n);
  const heartbeat = { kind: "heartbeat", applied: model.image.position, stopping: false, ends: [] } as const;
  await ask(heartbeat);
  majority.isRecent = false;
  expect(await ask(heartbeat)).toMatchObject({ kind: "heartbeat", fenced: false });
  majority.isThere = false;
  expect(await ask({ ...heartbeat, takesUnconfirmed: true })).toMatchObject({ kind: "heartbeat", unconfirmed: true });
  expect(await ask(heartbeat)).toMatchObject({ error: "NOT_CONTROLLER" });
});

test.each([
  ["an older build clears", {}, "online"],
  ["this build keeps", { report: { syncMs: 900, unreachable: [] } }, "slow"],
])("a heartbeat of %s the slow condition of its replicas", async (_, report, expected) => {
  const model = new Model();
  model.up(1, 2);
  const topics = [{ name: "t", partitions: 1, replicationFactor: 2, assignments: [], configs: [] }];
  model.do(decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context));
  const partition = () => model.image.topic("t")?.existing(0) as PartitionImage;
  const { register, ask } = controllerOf(model);
  const epoch = model.image.broker(nodeId(1))?.epoch ?? 0n;
  await register({ ...model.registering(1), epoch }, epoch);
  const slow = { topicId: partition().topicId, partition: 0, condition: "online", isSlow: true } as const;
  model.commit(decideConditions(model.image, nodeId(1), [slow], model.context));
  await ask({ kind: "heartbeat", applied: model.image.position, stopping: false, ends: [], ...report });
  expect(conditionOf(partition(), nodeId(1))).toBe(expected);
});

test("a broker whose stream ends while it waits for an election has no session", async () => {
  const model = new Model();
  model.up(1);
  const epoch = model.image.broker(nodeId(1))?.epoch ?? 0n;
  let elected: () => void = () => undefined;
  const { sessions } = controllerOf(model, new Promise((resolve) => (elected = resolve)));
  let [receive, end]: [(bytes: Uint8Array) => void, () => void] = [() => undefined, () => undefined];
  const stream: RpcStream = {
    remote: { host: "b1", port: 0 },
    onMessage: (callback) => void (receive = callback),
    onEnd: (callback) => void (end = () => callback("reset")),
    onDrain: () => undefined,
    queuedBytes: () => 0,
    close: () => undefined,
    send: () => true,
  };
  sessions.accept(stream, { id: nodeId(1), epoch, onRegistered: () => undefined, onEnd: () => undefined });
  receive(encodeCall(1, { kind: "register", broker: { ...model.registering(1), epoch }, applied: 0n }));
  end();
  elected();
  await new Promise((resolve) => setImmediate(resolve));
  expect(sessions.has(nodeId(1))).toBe(false);
});

test("repeating a registration with the same epoch writes no record, even if it reports lost logs", async () => {
  const model = new Model();
  const { committed, register } = controllerOf(model);
  const epoch = 77n;
  const broker = { ...model.registering(1, { lost: [{ topicId: model.context.uuid(), partition: 0 }] }), epoch };
  expect(await register(broker, epoch)).toEqual({
    kind: "registered",
    conditions: true,
    comparesAll: true,
    fenced: true,
  });
  expect(await register(broker, epoch)).toEqual({
    kind: "registered",
    conditions: true,
    comparesAll: true,
    fenced: true,
  });
  expect(committed.map(({ kind }) => kind)).toEqual(["broker-registered"]);
});

test("after an interrupted registration, a broker that is still in the ISR of a log that it lost registers again", async () => {
  const model = new Model();
  model.up(1, 2);
  const topics = [{ name: "orders", partitions: 1, replicationFactor: 2, assignments: [], configs: [] }];
  model.do(decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context));
  const topicId = model.image.topic("orders")?.id ?? model.context.uuid();
  const epoch = model.image.broker(nodeId(1))?.epoch ?? 0n;
  const broker = { ...model.registering(1, { lost: [{ topicId, partition: 0 }] }), epoch };
  const { register } = controllerOf(model);
  expect(await register(broker, epoch)).toEqual({
    kind: "registered",
    conditions: true,
    comparesAll: true,
    fenced: true,
  });
  expect(model.image.topicById(topicId)?.existing(0)).toMatchObject({ isr: [2], leader: 2 });
});
