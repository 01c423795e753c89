/**
 * Controlled shutdown in virtual time: one node at a time, all nodes together, with a dead node, across a controller
 * failover, and with older builds.
 */
import { describe, expect, test } from "vitest";
import { nodeId, uuid, type NodeId } from "../../../src/platform/base/branded-id-types.js";
import { quorumSession, type QuorumMembership } from "../../../src/controller/quorum/quorum-membership.js";
import { ControllerShutdown } from "../../../src/controller/coordination/shutdown/controller-shutdown.js";
import type { BrokerSessionClient } from "../../../src/controller/coordination/broker-session-client.js";
import { ControllerService } from "../../../src/controller/quorum/controller-service.js";
import { decodeCall, encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import { SESSION, type BrokerRequest } from "../../../src/controller/coordination/broker-controller-messages.js";
import type { StopStanding } from "../../../src/controller/coordination/shutdown/shutdown-request.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import type { Quorum } from "../../../src/controller/raft/quorum-interfaces.js";
import type { RpcStream } from "../../../src/platform/world/rpc.js";
import { TestQuorum } from "./quorum.js";
import { TestNet, type TestNode } from "./world.js";

const PORT = 9092;
const PATIENT = { waitMs: 60_000, moveMs: 5_000 };

interface Broker {
  readonly id: NodeId;
  readonly node: TestNode;
  readonly client: BrokerSessionClient<QuorumMembership>;
}

class Cluster {
  readonly net = new TestNet();
  readonly quorum = new TestQuorum(this.net);
  readonly controllers: {
    readonly id: NodeId;
    readonly node: TestNode;
    readonly service: ControllerService;
    readonly member: ControllerShutdown;
  }[] = [];
  #lives = 0;

  constructor(controllers = 2) {
    const given: Readonly<Record<string, string>> = { "min.insync.replicas": "2" };
    const defaults = new Map(BROKER_SETTINGS.map((setting) => [setting.name, setting.default]));
    const text = (name: string): string | null => given[name] ?? defaults.get(name) ?? null;
    for (let i = 0; i < controllers; i++) {
      const id = nodeId(100 + i);
      const node = this.net.node(`c${i}`);
      const service = new ControllerService(node.world, {
        explicit: (name) => (name in given ? text(name) : null),
        text,
        number: (name) => Number(text(name)),
        flag: (name) => text(name) === "true",
      });
      const quorum = this.#seen(this.quorum.join(id, node, service.machine));
      service.attach(quorum);
      this.controllers.push({
        id,
        node,
        service,
        member: new ControllerShutdown(node.world, id, quorum, service.stops),
      });
    }
    this.quorum.elect(nodeId(100));
  }

  /** Wraps the quorum so that the leader reports every live voter as caught up. */
  #seen(quorum: Quorum): Quorum {
    const status = (): ReturnType<Quorum["status"]> => {
      const known = quorum.status();
      const ms = (id: NodeId): number =>
        this.controllers.find((one) => one.id === id)?.node.dead === true ? -1 : Math.floor(this.net.nowMs);
      return {
        ...known,
        voters: known.voters.map((one) => ({ ...one, lastContactMs: ms(one.id), lastCaughtUpMs: ms(one.id) })),
      };
    };
    const transferLeadership = (): Promise<boolean> => {
      const heir = this.controllers.find((one) => one.id !== this.quorum.leader && !one.node.dead);
      if (heir !== undefined) this.quorum.elect(heir.id);
      return Promise.resolve(heir !== undefined);
    };
    return { ...quorum, status, transferLeadership };
  }

  get image() {
    const active = this.controllers.find((one) => one.id === this.quorum.leader);
    if (active === undefined) throw new Error("somebody leads");
    return active.service.machine.image;
  }

  controller(i: number): (typeof this.controllers)[number] {
    const found = this.controllers[i];
    if (found === undefined) throw new Error(`there is no controller ${i}`);
    return found;
  }

  async broker(id: number): Promise<Broker> {
    const host = `b${id}`;
    const node = this.net.node(host);
    this.net.open.add(`${host}:${PORT}`);
    const client = quorumSession(node.world, {
      nodeId: nodeId(id),
      controllers: this.controllers.map((one) => ({ id: one.id, host: one.node.host, port: 1 })),
      heartbeatMs: 500,
      leaseMs: 3_000,
    });
    client.start({
      clusterId: "",
      nodeId: nodeId(id),
      incarnation: uuid(`i${String(this.#lives++).padStart(21, "0")}`),
      directories: [uuid(`d${String(id).padStart(21, "0")}`)],
      listeners: [{ name: "PLAINTEXT", host, port: PORT, protocol: "PLAINTEXT" }],
      nodePort: { host, port: PORT },
      rack: null,
      previousBrokerEpoch: -1n,
      cleanShutdown: true,
    });
    await this.net.until(
      () => client.leased && this.image.broker(nodeId(id))?.fenced === false,
      5_000,
      `broker ${id} is active`,
    );
    return { id: nodeId(id), node, client };
  }

  async topic(by: Broker, name: string, ...replicas: readonly number[]): Promise<void> {
    const made = by.client.admin(
      {
        kind: "create-topics",
        topics: [
          {
            name,
            partitions: -1,
            replicationFactor: -1,
            assignments: [{ partition: 0, brokers: replicas.map(nodeId) }],
            configs: [],
          },
        ],
        validateOnly: false,
      },
      5_000,
    );
    await this.net.run(100);
    expect((await made).results[0]?.error).toBe("NONE");
  }

  partition(name = "t") {
    const p = this.image.topic(name)?.existing(0);
    if (p === undefined) throw new Error("the topic exists");
    return p;
  }

  /** The leader has seen this replica catch up. */
  async inSync(brokers: readonly Broker[], ...isr: readonly number[]): Promise<void> {
    const p = this.partition();
    const leader = brokers.find((one) => one.id === p.leader);
    const members = isr.map((id) => ({ id: nodeId(id), brokerEpoch: this.image.broker(nodeId(id))?.epoch ?? -1n }));
    let isWhole = false;
    void leader?.client
      .alterIsr([
        {
          topicId: p.topicId,
          partition: 0,
          leaderEpoch: p.leaderEpoch,
          partitionEpoch: p.partitionEpoch,
          isr: members,
          recovered: false,
        },
      ])
      .then(([outcome]) => (isWhole = outcome?.ok === true));
    await this.net.until(() => isWhole, 1_000, "the ISR is whole");
  }

  /** Terminates a broker whose shutdown has been approved. */
  async end(broker: Broker): Promise<void> {
    void broker.client.close();
    await this.net.run(20);
    broker.node.kill(PORT);
  }
}

async function three(controllers?: number) {
  const cluster = new Cluster(controllers);
  const brokers = [await cluster.broker(1), await cluster.broker(2), await cluster.broker(3)] as const;
  await cluster.topic(brokers[0], "t", 1, 2, 3);
  await cluster.net.run(3_000); // lets the controller lead for one lease period
  return { cluster, brokers };
}

/** Tracks the outcome of a controlled shutdown. */
function leaving(
  one: { readonly leave: (patience: typeof PATIENT) => Promise<StopStanding> },
  patience = PATIENT,
): { end: StopStanding | null } {
  const watched: { end: StopStanding | null } = { end: null };
  void one.leave(patience).then((end) => (watched.end = end));
  return watched;
}

describe("a broker in controlled shutdown", () => {
  test("waits for a concurrently stopping broker to return and be in sync", async () => {
    const {
      cluster,
      brokers: [a, b, c],
    } = await three();
    const first = leaving(a.client.shutdown);
    await cluster.net.run(100);
    const second = leaving(b.client.shutdown);
    await cluster.net.until(() => first.end !== null, 3_000, "one may go");
    expect(cluster.partition()).toMatchObject({ leader: 2, isr: [2, 3] });
    await cluster.end(a);
    await cluster.net.run(10_000);
    expect(second.end).toBeNull();
    expect(b.client.shutdown.standing).toMatchObject({
      phase: "asks",
      waits: ["t-0 would have 1 of 3 replicas in sync, but requires 2"],
    });
    const again = await cluster.broker(1);
    await cluster.inSync([again, b, c], 1, 2, 3);
    await cluster.net.until(() => second.end !== null, 2_000, "the other one may go");
    expect(second.end).toMatchObject({ phase: "safe", broke: [] });
    expect(cluster.partition().isr).toEqual([1, 3]);
  });

  test("waits while another broker is dead, as in a Kubernetes rolling update, then stops and reports the impact", async () => {
    const {
      cluster,
      brokers: [a, , c],
    } = await three();
    c.node.kill(PORT);
    await cluster.net.until(() => cluster.partition().isr.length === 2, 2_000, "its death is known");
    const watched = leaving(a.client.shutdown, { waitMs: 20_000, moveMs: 5_000 });
    await cluster.net.run(19_900);
    expect(watched.end).toBeNull();
    expect(cluster.partition().leader).toBe(1);
    await cluster.net.until(() => watched.end !== null, 1_000, "its patience is over");
    expect(watched.end).toMatchObject({
      phase: "safe",
      broke: ["t-0 would have 1 of 3 replicas in sync, but requires 2"],
    });
  });

  test("does not wait if all brokers stop, or if it is the only broker", async () => {
    const { cluster, brokers } = await three(1);
    const all = [...brokers.map((one) => leaving(one.client.shutdown)), leaving(cluster.controller(0).member.shutdown)];
    await cluster.net.until(() => all.slice(0, 3).every((one) => one.end !== null), 500, "all brokers may go");
    expect(all.map((one) => one.end?.broke ?? "waits")).toEqual([[], [], [], "waits"]);
    for (const one of brokers) await cluster.end(one);
    await cluster.net.until(() => all[3]?.end !== null, 1_000, "the controller goes last");
  });

  test.each([
    ["waits until a restarted, in-sync broker is also reachable", 6_000, 15_000],
    ["waits for an unreachable broker no longer than DNS publication takes", Infinity, 36_000],
  ])("%s", async (_, unknownMs, withinMs) => {
    const {
      cluster,
      brokers: [a, b, c],
    } = await three();
    a.node.kill(PORT);
    await cluster.net.until(() => cluster.partition().isr.length === 2, 2_000, "its death is known");
    const next = leaving(b.client.shutdown);
    cluster.net.refused.add(`b1:${PORT}`);
    const again = await cluster.broker(1);
    await cluster.inSync([again, b, c], 1, 2, 3);
    await cluster.net.run(Math.min(unknownMs, 30_000));
    expect(next.end).toBeNull();
    expect(b.client.shutdown.standing.waits).toEqual([
      "node 1 is running again, but not yet reachable from other nodes",
    ]);
    if (unknownMs < Infinity) cluster.net.refused.clear();
    await cluster.net.until(() => next.end !== null, withinMs, "it may go");
    expect(next.end?.broke).toEqual([]);
  });

  test("is not blocked by a topic with a single replica, which is reported", async () => {
    const {
      cluster,
      brokers: [a],
    } = await three();
    await cluster.topic(a, "alone", 1);
    const watched = leaving(a.client.shutdown);
    await cluster.net.until(() => watched.end !== null, 3_000, "it may go");
    expect(watched.end).toMatchObject({
      broke: [],
      costs: [
        "topic alone has partitions that cannot tolerate any replica being offline, including the replica on this node",
      ],
    });
  });

  test("can cancel it and lead again, which lets the next broker stop", async () => {
    const {
      cluster,
      brokers: [a, b],
    } = await three();
    const watched = leaving(a.client.shutdown);
    await cluster.net.until(() => watched.end !== null, 3_000, "it may go");
    a.client.shutdown.stay();
    await cluster.net.until(() => cluster.image.broker(a.id)?.stopping === false, 2_000, "it may lead again");
    await cluster.inSync([a, b], 1, 2, 3);
    const next = leaving(b.client.shutdown);
    await cluster.net.until(() => next.end !== null, 3_000, "the next one may go");
  });

  test("waits under a new controller for a broker that the previous controller allowed to stop", async () => {
    const {
      cluster,
      brokers: [a, b],
    } = await three();
    const first = leaving(a.client.shutdown);
    await cluster.net.until(() => first.end !== null, 3_000, "it may go");
    cluster.quorum.elect(nodeId(101));
    const second = leaving(b.client.shutdown);
    await cluster.net.run(8_000);
    expect(second.end).toBeNull();
    expect(b.client.shutdown.standing.waits).toContain("node 1 is stopping, and only one node may stop at a time");
  });

  test("restarts normally if it is killed meanwhile", async () => {
    const {
      cluster,
      brokers: [a, b],
    } = await three();
    const watched = leaving(a.client.shutdown);
    await cluster.net.until(() => a.client.shutdown.standing.phase === "moves", 3_000, "it goes");
    a.node.kill(PORT);
    const again = await cluster.broker(1);
    await cluster.inSync([again, b], 1, 2, 3);
    expect(watched.end).toBeNull();
    expect(again.client.shutdown.standing.phase).toBe("stays");
    const next = leaving(b.client.shutdown);
    await cluster.net.until(() => next.end !== null, 3_000, "nobody waits for its old life");
  });

  test("stops immediately if the active controller's build does not support the request", async () => {
    const {
      cluster,
      brokers: [a],
    } = await three(1);
    const { node } = cluster.controller(0);
    const serve = node.served.get(SESSION);
    node.served.set(SESSION, (stream) => serve?.(withoutWishes(stream)));
    a.node.breakStreams();
    await cluster.net.until(() => !a.client.leased, 1_000, "its session ends");
    await cluster.net.until(() => a.client.leased, 2_000, "it has another one");
    const watched = leaving(a.client.shutdown);
    await cluster.net.until(() => watched.end !== null, 500, "it goes");
    expect(cluster.partition().leader).toBe(2);
  });

  test("can check whether it could stop without starting the shutdown", async () => {
    const {
      cluster,
      brokers: [a, b],
    } = await three();
    let may: boolean | undefined;
    void a.client.shutdown.ask(1_000).then((verdict) => (may = verdict?.may));
    await cluster.net.until(() => may !== undefined, 1_000, "it is told");
    expect(may).toBe(true);
    const next = leaving(b.client.shutdown);
    await cluster.net.until(() => next.end !== null, 3_000, "another one may go");
    expect(cluster.partition().leader).toBe(1);
  });
});

test("has all topics checked, over several blocks, for a dry run and again for the real request", async () => {
  const {
    cluster,
    brokers: [a],
  } = await three(1);
  const topics = Array.from({ length: 2_500 }, (_, i) => ({
    name: `many-${i}`,
    partitions: -1,
    replicationFactor: -1,
    assignments: [{ partition: 0, brokers: [1, 2, 3].map(nodeId) }],
    configs: [],
  }));
  void a.client.admin({ kind: "create-topics", topics, validateOnly: false }, 5_000);
  await cluster.net.until(() => cluster.image.topicCount > topics.length, 5_000, "they are there");
  let may: boolean | undefined;
  void a.client.shutdown.ask(1_000).then((verdict) => (may = verdict?.may));
  await cluster.net.until(() => may !== undefined, 2_000, "it is told");
  expect(may).toBe(true);

  const { stops } = cluster.controller(0).service;
  const says = (kind: "asks" | "wants") => stops.hear(a.id, { stopping: false, wish: { kind, together: false } })?.may;
  // the controller first waits to learn whether all nodes are stopping
  expect([says("asks"), says("asks"), says("wants"), says("wants")]).toEqual([false, true, false, false]);
});

test("a dedicated controller transfers leadership before it stops, and counts like any other node", async () => {
  const {
    cluster,
    brokers: [a],
  } = await three(3);
  const [first, second] = [cluster.controller(0), cluster.controller(1)];
  const watched = leaving(first.member.shutdown);
  await cluster.net.until(() => watched.end !== null, 5_000, "it may go");
  expect(cluster.quorum.leader).not.toBe(first.id);
  const broker = leaving(a.client.shutdown);
  const other = leaving(second.member.shutdown);
  await cluster.net.run(8_000);
  expect([broker.end, other.end]).toEqual([null, null]);
  first.member.close();
  first.node.dead = true;
  await cluster.net.until(
    () => broker.end !== null,
    6_000,
    "the broker may go, since its partitions have enough others",
  );
  expect(other.end).toBeNull();
});

test("an inactive controller allows no node to stop, including itself", async () => {
  const { cluster } = await three(3);
  const asks = async (i: number): Promise<boolean | undefined> => {
    const { id, service } = cluster.controller(i);
    const ask = () =>
      service.stops.replyTo(id, { stopping: false, wish: { kind: "wants", together: false, node: id } });
    ask();
    await cluster.net.run(2_000);
    const told = ask();
    return told.kind === "heartbeat" ? told.stop?.may : undefined;
  };
  expect(await asks(1)).toBe(false);
  cluster.quorum.elect(nodeId(102));
  await cluster.net.run(5_000);
  expect(await asks(0)).toBe(false);
});

test("a new controller allows no stop until it knows which node is already stopping, even if that node reports late", async () => {
  const {
    cluster,
    brokers: [a],
  } = await three(3);
  const slow = cluster.controller(2);
  const gone = leaving(slow.member.shutdown);
  await cluster.net.until(() => gone.end !== null, 5_000, "it may go");
  cluster.quorum.elect(nodeId(101));
  slow.node.frozen = true;
  const next = leaving(a.client.shutdown);
  await cluster.net.run(2_500);
  slow.node.frozen = false;
  await cluster.net.run(3_000);
  expect(next.end).toBeNull();
  expect(a.client.shutdown.standing.waits).toContain("node 102 is stopping, and only one node may stop at a time");
});

/** A session whose heartbeats lack the fields that an older build does not send. */
function withoutWishes(stream: RpcStream): RpcStream {
  return {
    remote: stream.remote,
    send: (bytes) => stream.send(bytes),
    onMessage: (listener) =>
      stream.onMessage((bytes) => {
        const { id, message } = decodeCall<BrokerRequest>(bytes);
        listener(message.kind === "heartbeat" ? encodeCall(id, { ...message, wish: undefined }) : bytes);
      }),
    onDrain: (listener) => stream.onDrain(listener),
    onEnd: (listener) => stream.onEnd(listener),
    queuedBytes: () => stream.queuedBytes(),
    close: () => stream.close(),
  };
}
