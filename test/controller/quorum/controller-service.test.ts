/** Controllers and brokers together in virtual time: registration, fencing, failover and the metadata feed. */
import { describe, expect, test } from "vitest";
import { LeaderlessEndReports } from "../../../src/controller/coordination/leaderless-end-reports.js";
import { NO_UUID, nodeId, uuid, type NodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { quorumSession, type QuorumMembership } from "../../../src/controller/quorum/quorum-membership.js";
import type { BrokerSessionClient } from "../../../src/controller/coordination/broker-session-client.js";
import { ControllerService } from "../../../src/controller/quorum/controller-service.js";
import { decodeCall, encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import {
  FEED,
  SESSION,
  type BrokerRequest,
  type ControllerResponse,
} from "../../../src/controller/coordination/broker-controller-messages.js";
import type { BrokerRegistration, SessionState } from "../../../src/controller/coordination/broker-facing-interface.js";
import type { RpcStream } from "../../../src/platform/world/rpc.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import type { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { TestQuorum } from "./quorum.js";
import { TestNet, type TestNode } from "./world.js";

const PORT = 9092;

class Broker {
  readonly node: TestNode;
  readonly client: BrokerSessionClient<QuorumMembership>;
  readonly states: SessionState[] = [];
  readonly seen: bigint[] = [];

  /** @param settings the controllers that the broker is configured with; all controllers by default */
  constructor(
    readonly cluster: Cluster,
    readonly id: NodeId,
    readonly registration: BrokerRegistration,
    host: string,
    before?: (client: BrokerSessionClient<QuorumMembership>) => void,
    settings: readonly NodeId[] | null = null,
  ) {
    this.node = cluster.net.node(host);
    cluster.net.open.add(`${host}:${PORT}`);
    const controllers = cluster.controllers
      .filter((one) => settings === null || settings.includes(one.id))
      .map((one) => ({ id: one.id, host: one.node.host, port: 1 }));
    this.client = quorumSession(this.node.world, { nodeId: id, controllers, heartbeatMs: 500, leaseMs: 3000 });
    this.client.onSession((state) => this.states.push(state));
    this.client.onImage((image) => this.seen.push(image.position));
    before?.(this.client);
    this.client.start(registration);
  }

  kill(): void {
    this.node.kill(PORT);
  }
}

class Cluster {
  readonly net = new TestNet();
  readonly quorum = new TestQuorum(this.net);
  readonly controllers: { readonly id: NodeId; readonly node: TestNode; readonly service: ControllerService }[] = [];
  #incarnations = 0;

  constructor(settings: Readonly<Record<string, string>> = {}, count = 2, blockPartitions?: number) {
    const defaults = new Map(BROKER_SETTINGS.map((setting) => [setting.name, setting.default]));
    const text = (name: string): string | null => settings[name] ?? defaults.get(name) ?? null;
    for (let i = 0; i < count; i++) {
      const id = nodeId(100 + i);
      const node = this.net.node(`c${i}`);
      const service = new ControllerService(
        node.world,
        {
          explicit: (name) => (name in settings ? text(name) : null),
          text,
          number: (name) => Number(text(name)),
          flag: (name) => text(name) === "true",
        },
        blockPartitions,
      );
      service.attach(this.quorum.join(id, node, service.machine));
      this.controllers.push({ id, node, service });
    }
    this.quorum.elect(nodeId(100));
  }

  /** @param host the host that the broker advertises */
  registration(id: number, disk = 0, host = `b${id}`): BrokerRegistration {
    const n = this.#incarnations++;
    return {
      clusterId: "",
      nodeId: nodeId(id),
      incarnation: uuid(`i${String(n).padStart(21, "0")}`),
      directories: [uuid(`d${String(id * 100 + disk).padStart(21, "0")}`)],
      listeners: [{ name: "PLAINTEXT", host, port: PORT, protocol: "PLAINTEXT" }],
      nodePort: { host, port: PORT },
      rack: null,
      previousBrokerEpoch: -1n,
      cleanShutdown: false,
    };
  }

  broker(
    id: number,
    options: {
      readonly disk?: number;
      readonly says?: string;
      readonly lost?: readonly { readonly topicId: Uuid; readonly partition: number }[];
    } = {},
  ): Broker {
    return new Broker(this, nodeId(id), this.registration(id, options.disk, options.says), `b${id}`, (client) =>
      client.reportLost(options.lost ?? []),
    );
  }

  get image(): ClusterImage {
    const active = this.controllers.find((one) => one.id === this.quorum.leader);
    if (active === undefined) throw new Error("somebody leads");
    checkImage(active.service.machine.image);
    return active.service.machine.image;
  }

  async active(...brokers: readonly Broker[]): Promise<void> {
    await this.net.until(
      () => brokers.every((broker) => broker.client.leased && this.image.broker(broker.id)?.fenced === false),
      5_000,
      "brokers are active",
    );
  }

  async topic(by: Broker, replicas: readonly number[], name = "t"): Promise<Uuid> {
    const reply = by.client.admin(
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
    const [result] = (await reply).results;
    expect(result?.error).toBe("NONE");
    return result?.topicId ?? NO_UUID;
  }

  partition(name = "t") {
    const p = this.image.topic(name)?.existing(0);
    if (p === undefined) throw new Error("the topic exists");
    return p;
  }
}

async function three(settings: Readonly<Record<string, string>> = { "min.insync.replicas": "2" }) {
  const cluster = new Cluster(settings);
  const [a, b, c] = [cluster.broker(1), cluster.broker(2), cluster.broker(3)];
  await cluster.active(a, b, c);
  return { cluster, a, b, c };
}

describe("registration and the metadata feed", () => {
  test("a broker is fenced until it has applied its own registration, and every broker sees the same images in order", async () => {
    const { cluster, a, b } = await three();
    expect(a.states).toEqual(["fenced", "active"]);
    expect(a.client.brokerEpoch).toBe(cluster.image.broker(a.id)?.epoch);
    await cluster.topic(a, [1, 2, 3]);
    expect(a.client.image.position).toBe(cluster.image.position);
    expect(b.client.image.topic("t")?.partition(0)).toEqual(cluster.partition());
    expect(a.seen).toEqual([...a.seen].sort((x, y) => Number(x - y)));
  });

  test("a new broker gets a snapshot once the old batches are gone", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    for (const one of cluster.controllers) one.service.machine.publisher.restored(one.service.machine.image); // as after a restart from a snapshot
    const d = cluster.broker(4);
    await cluster.active(d);
    expect(d.client.image.topic("t")?.partition(0)).toEqual(cluster.partition());
    await cluster.topic(a, [1, 4], "u");
    expect(d.client.image.topic("u")).not.toBeNull();
  });

  test("a broker on a disk of another cluster is rejected with both ids, and no record is written", async () => {
    const { cluster } = await three();
    const before = cluster.image.position;
    const stranger = new Broker(cluster, nodeId(4), { ...cluster.registration(4), clusterId: "another" }, "b4");
    await cluster.net.until(
      () =>
        stranger.node.lines.some(({ fields }) =>
          /another.*cluster-of-the-test/.test(
            JSON.stringify(fields, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value)),
          ),
        ),
      5_000,
      "it is told so",
    );
    expect([cluster.image.position, cluster.image.broker(stranger.id)]).toEqual([before, null]);
  });

  test("a session token is valid only for one pair of brokers, and only until its sender registers again", async () => {
    const { cluster, a, b, c } = await three();
    const epoch = a.client.brokerEpoch ?? -1n;
    const token = a.client.sessionToken(b.id) ?? "";
    expect(b.client.checkSessionToken(a.id, epoch, token)).toBe(true);
    expect(c.client.checkSessionToken(a.id, epoch, token)).toBe(false);
    expect(b.client.checkSessionToken(c.id, epoch, token)).toBe(false);
    a.kill();
    const again = cluster.broker(1);
    await cluster.active(again);
    expect(b.client.checkSessionToken(a.id, again.client.brokerEpoch ?? -1n, token)).toBe(false);
  });

  test("a second process with another disk does not replace a live broker", async () => {
    const { cluster, a } = await three();
    const epoch = cluster.image.broker(a.id)?.epoch;
    new Broker(cluster, a.id, cluster.registration(1, 7, "elsewhere"), "elsewhere");
    await cluster.net.run(4_000);
    expect(cluster.image.broker(a.id)?.epoch).toBe(epoch);
    expect(a.client.leased).toBe(true);
  });

  test("an invalid message closes only its own stream", async () => {
    const { cluster, a } = await three();
    const stranger = cluster.net.node("stranger");
    let ends = 0;
    for (const bytes of [
      Uint8Array.of(255, 255),
      encodeCall(1, { kind: "nonsense" }),
      encodeCall(1, { kind: "register", broker: null } as unknown as BrokerRequest),
      encodeCall(1, { kind: "admin", command: { kind: "x" } } as unknown as BrokerRequest),
    ]) {
      const stream = stranger.world.rpc.open({ host: "c0", port: 1 }, SESSION);
      stream.onMessage(() => undefined);
      stream.onEnd(() => ends++);
      stream.send(bytes);
    }
    await cluster.net.run(1_000);
    expect(ends).toBe(4);
    expect(a.client.leased).toBe(true);
  });
});

describe("losing the lease", () => {
  test("a killed broker is fenced on proof of death, long before its lease ends", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    a.kill();
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 500, "fenced");
    expect(cluster.partition()).toMatchObject({ leader: 2, leaderEpoch: 1, isr: [2, 3] });
  });

  test("a frozen broker is fenced for missed heartbeats, and is unfenced automatically when it resumes", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    a.node.frozen = true;
    await cluster.net.run(2_000);
    expect(cluster.image.broker(a.id)?.fenced).toBe(false);
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 2_000, "fenced");
    expect(cluster.partition()).toMatchObject({ leader: 2, leaderEpoch: 1, isr: [2, 3] });
    a.node.frozen = false;
    await cluster.active(a);
    // the broker learned that it lost leadership before it was unfenced
    expect(a.client.image.topic("t")?.partition(0)?.leader).toBe(2);
  });

  test("a frozen broker's leaders move long before it is fenced, and it does not rely on its lease until it learns of that", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    const epoch = cluster.image.broker(a.id)?.epoch;
    a.node.frozen = true;
    await cluster.net.until(() => cluster.partition().leader === 2, 1_400, "others lead");
    expect(a.client.undisputed).toBe(false);
    expect(cluster.partition()).toMatchObject({ leaderEpoch: 1, isr: [2, 3] });
    expect(cluster.image.broker(a.id)).toMatchObject({ fenced: false, stopping: true, epoch });
    a.node.frozen = false;
    await cluster.net.until(
      () => {
        const knows = a.client.image.topic("t")?.partition(0)?.leader === 2;
        expect(a.client.undisputed && !knows).toBe(false);
        return cluster.image.broker(a.id)?.stopping === false;
      },
      2_000,
      "it may lead again",
    );
    expect(cluster.image.broker(a.id)).toMatchObject({ fenced: false, epoch });
    expect(a.client.image.topic("t")?.partition(0)?.leader).toBe(2);
  });

  test("a broken stream does not fence a broker whose port still accepts connections", async () => {
    const { cluster, a } = await three();
    const epoch = cluster.image.broker(a.id)?.epoch;
    a.node.breakStreams();
    await cluster.net.run(2_000);
    expect(cluster.image.broker(a.id)).toMatchObject({ fenced: false, epoch });
    expect(a.client.leased).toBe(true);
  });

  test("a live broker that refuses connections for a second is fenced at most once, and returns immediately", async () => {
    const { cluster, a } = await three();
    cluster.net.refused.add(`b1:${PORT}`);
    a.node.breakStreams();
    await cluster.net.run(1_000);
    cluster.net.refused.clear();
    await cluster.active(a);
    const fences = cluster.controllers
      .flatMap((one) => one.node.lines)
      .filter((line) => line.message === "broker fenced");
    // the new session arrived before the second refused connection, and a session outweighs a failed probe
    expect(fences).toEqual([]);
  });

  test("one refused connection does not prove a broker dead", async () => {
    const { cluster, a } = await three();
    cluster.controllers[0]?.node.served.delete(SESSION); // prevents a new session from proving that the broker is alive
    const { dials } = cluster.net;
    cluster.net.refused.add(`b1:${PORT}`);
    a.node.breakStreams();
    await cluster.net.until(() => cluster.net.dials > dials, 500, "a dial");
    cluster.net.refused.clear();
    await cluster.net.run(500);
    expect(cluster.image.broker(a.id)?.fenced).toBe(false);
  });

  // With port mapping, or separate client and controller networks, a controller's connection can be refused at an
  // address that does not lead to the broker.
  test.each([
    ["nowhere", "silence", []],
    ["at its source address", "refused", ["b1"]],
    ["at its advertised address", "refused", ["public"]],
    ["at both addresses", "refused", ["b1", "public"]],
  ])(
    "a broker that controllers can reach %s survives a lost stream; if killed, it is fenced with cause %s",
    async (_, how, answering) => {
      const cluster = new Cluster({ "min.insync.replicas": "2" });
      const a = cluster.broker(1, { says: "public" });
      cluster.net.open.delete(`b1:${PORT}`);
      for (const host of answering) cluster.net.open.add(`${host}:${PORT}`);
      await cluster.active(a, cluster.broker(2));
      await cluster.net.run(100);

      const served = cluster.controllers.map(({ node }) => node.served.get(SESSION) ?? (() => undefined));
      // prevents a new session from proving that the broker is alive
      for (const { node } of cluster.controllers) node.served.delete(SESSION);
      for (let reset = 0; reset < 6; reset++) {
        a.node.breakStreams();
        await cluster.net.run(200);
      }
      cluster.controllers.forEach(({ node }, i) => node.served.set(SESSION, served[i] ?? (() => undefined)));
      await cluster.active(a);
      const fences = () =>
        cluster.controllers
          .flatMap((one) => one.node.lines)
          .filter((line) => line.message === "broker fenced")
          .map((line) => line.fields);
      expect(fences()).toEqual([]);

      a.kill();
      cluster.net.open.delete(`public:${PORT}`);
      await cluster.net.until(
        () => cluster.image.broker(a.id)?.fenced === true,
        how === "refused" ? 500 : 3_500,
        "fenced",
      );
      expect(fences()).toMatchObject([{ broker: 1, how }]);
    },
  );

  test("a refused connection at a previously reachable address proves nothing while another address is reachable", async () => {
    const cluster = new Cluster();
    const a = cluster.broker(1, { says: "public" });
    cluster.net.open.add(`public:${PORT}`);
    await cluster.active(a);
    await cluster.net.run(100);
    cluster.controllers[0]?.node.served.delete(SESSION);
    cluster.net.refused.add(`public:${PORT}`);
    a.node.breakStreams();
    await cluster.net.run(1_000);
    expect(cluster.image.broker(a.id)?.fenced).toBe(false);
  });

  test.each([
    [true, 700],
    [false, 3_500],
  ])(
    "a new active controller proves a broker dead only at an address that it has reached itself (%s)",
    async (answered, withinMs) => {
      const cluster = new Cluster({ "min.insync.replicas": "2" });
      const a = cluster.broker(1, { says: answered ? "b1" : "public" });
      await cluster.active(a, cluster.broker(2));
      await cluster.net.run(100);
      a.kill();
      cluster.controllers[0]?.node.kill();
      cluster.quorum.elect(nodeId(101));
      await cluster.net.run(answered ? 0 : 2_500);
      expect(cluster.image.broker(a.id)?.fenced).toBe(false);
      await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, withinMs, "fenced");
    },
  );

  test("a broker whose DNS name is published late is still found", async () => {
    const cluster = new Cluster({}, 1);
    const a = cluster.broker(1, { says: "public" });
    cluster.net.open.delete(`b1:${PORT}`);
    await cluster.active(a);
    await cluster.net.run(10_000);
    cluster.net.open.add(`public:${PORT}`);
    await cluster.net.run(20_000);
    const { dials } = cluster.net;
    await cluster.net.run(120_000);
    expect(cluster.net.dials).toBe(dials); // the address is confirmed, so probing has stopped
    a.kill();
    cluster.net.open.delete(`public:${PORT}`);
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 500, "fenced");
  });

  test("a broker that cannot see the metadata stays fenced, despite its heartbeats", async () => {
    const cluster = new Cluster();
    for (const one of cluster.controllers) one.node.served.delete(FEED);
    const a = cluster.broker(1);
    await cluster.net.run(3_000);
    expect(a.states).toEqual(["fenced"]);
    expect(cluster.image.broker(a.id)?.fenced).toBe(true);
  });

  test("a controlled shutdown moves leaders to in-sync replicas before it is approved", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    let safe = false;
    void a.client.shutdown.leave({ waitMs: 0, moveMs: 10_000 }).then(() => (safe = true));
    await cluster.net.until(() => safe, 200, "safe to stop");
    expect(cluster.partition()).toMatchObject({ leader: 2, isr: [2, 3] });
    void a.client.close();
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 200, "fenced at goodbye");
  });
});

describe("a stalled disk", () => {
  test("makes its broker hand over leaderships, and is trusted again after responding for a while", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    await cluster.topic(a, [1], "alone");
    a.node.disk.silentMs = 2_900; // slow, but not yet stalled
    await cluster.net.run(1_000);
    expect(cluster.partition().leader).toBe(1);
    a.node.disk.silentMs = 3_000;
    await cluster.net.until(() => cluster.partition().leader === 2, 600, "another one leads");
    expect(cluster.partition().isr).toEqual([2, 3]);
    expect(cluster.partition("alone")).toMatchObject({ leader: 1, leaderEpoch: 0 });
    expect(a.client.leased).toBe(true);

    a.node.disk.silentMs = 0;
    await cluster.net.run(4_000);
    expect(cluster.image.broker(a.id)).toMatchObject({ fenced: false, stopping: true });
    await cluster.net.until(() => cluster.image.broker(a.id)?.stopping === false, 2_000, "it may lead again");
    a.node.disk.silentMs = 3_000;
    await cluster.net.until(() => cluster.image.broker(a.id)?.stopping === true, 600, "it hangs once more");
  });

  test("is tolerated if most other disks stall too, as with shared storage", async () => {
    const { cluster, a, b, c } = await three();
    await cluster.topic(a, [1, 2, 3]);
    for (const broker of [a, b, c]) broker.node.disk.silentMs = 3_000;
    await cluster.net.run(5_000);
    expect(cluster.image.brokers().filter((broker) => broker.stopping)).toHaveLength(1);
    expect(cluster.partition().isr).toHaveLength(2);
  });

  test("is reported to the next controller by the broker", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1, 2, 3]);
    a.node.disk.silentMs = 3_000;
    await cluster.net.until(() => cluster.partition().leader === 2, 600, "another one leads");
    cluster.quorum.elect(nodeId(101));
    await cluster.net.run(2_000);
    expect(cluster.image.broker(a.id)?.stopping).toBe(true);
    a.node.disk.silentMs = 0;
    await cluster.net.until(() => cluster.image.broker(a.id)?.stopping === false, 6_000, "it may lead again");
  });
});

describe("incarnations", () => {
  test("a leader that restarts within its lease begins a new epoch, even alone", async () => {
    const { cluster, a } = await three();
    await cluster.topic(a, [1]);
    expect(cluster.partition()).toMatchObject({ leader: 1, leaderEpoch: 0 });
    a.node.dead = true; // a power cut and restart that the controller does not notice
    const again = cluster.broker(1);
    await cluster.active(again);
    expect(cluster.partition()).toMatchObject({ leader: 1, isr: [1] });
    expect(cluster.partition().leaderEpoch).toBeGreaterThan(0);
  });

  test("the last in-sync replica that lost its tail gives way to an eligible one", async () => {
    const { cluster, a, b, c } = await three();
    const topicId = await cluster.topic(a, [1, 2, 3]);
    c.kill();
    await cluster.net.until(() => cluster.image.broker(c.id)?.fenced === true, 500, "C fenced");
    b.kill();
    await cluster.net.until(() => cluster.image.broker(b.id)?.fenced === true, 500, "B fenced");
    expect(cluster.partition()).toMatchObject({ leader: 1, isr: [1], elr: [2] });
    a.kill();
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 500, "A fenced");
    expect(cluster.partition()).toMatchObject({ leader: null, isr: [1], elr: [2] });
    const a2 = cluster.broker(1, { lost: [{ topicId, partition: 0 }] });
    await cluster.active(a2);
    expect(cluster.partition()).toMatchObject({ leader: null, isr: [], elr: [2] });
    const c2 = cluster.broker(3);
    await cluster.active(c2);
    expect(cluster.partition().leader).toBeNull();
    const b2 = cluster.broker(2);
    await cluster.active(b2);
    expect(cluster.partition()).toMatchObject({ leader: 2, isr: [2] });
    expect(cluster.image.uncleanElections).toBe(0);
  });

  test("a replica whose disk was replaced while its return to the ISR was in flight is not added to it", async () => {
    const { cluster, a, c } = await three();
    const topicId = await cluster.topic(a, [1, 2, 3]);
    c.kill();
    await cluster.net.until(() => cluster.image.broker(c.id)?.fenced === true, 500, "C fenced");
    const back = cluster.broker(3);
    await cluster.active(back);
    const seen = back.client.brokerEpoch ?? -1n; // the broker epoch that the leader saw in this replica's fetches
    back.kill();
    const wiped = cluster.broker(3, { disk: 1 });
    await cluster.active(wiped);
    const p = cluster.partition();
    const isr = [1, 2, 3].map((id) => ({
      id: nodeId(id),
      brokerEpoch: id === 3 ? seen : (cluster.image.broker(nodeId(id))?.epoch ?? -1n),
    }));
    const answer = a.client.alterIsr([
      { topicId, partition: 0, leaderEpoch: p.leaderEpoch, partitionEpoch: p.partitionEpoch, isr, recovered: false },
    ]);
    await cluster.net.run(50);
    expect(await answer).toEqual([{ ok: false, error: "INELIGIBLE_REPLICA" }]);
  });

  test("if every replica has lost data, all are queried and the longest log leads, not the first to return", async () => {
    const { cluster, a, b, c } = await three();
    const topicId = await cluster.topic(a, [1, 2, 3]);
    for (const broker of [a, b, c]) broker.node.dead = true;
    const lost = [{ topicId, partition: 0 }];
    const brokers = [1, 2, 3].map((id) => cluster.broker(id, { lost }));
    for (const broker of brokers) await cluster.active(broker);
    await cluster.net.run(100);
    const { leaderEpoch, ...state } = cluster.partition();
    expect(state).toMatchObject({ leader: null, isr: [], elr: [] });
    for (const [i, end] of [5, 9, 7].entries()) {
      brokers[i]?.client.reportLeaderless({ topicId, partition: 0, leaderEpoch, lastEpoch: 0, end });
      await cluster.net.run(100);
    }
    await cluster.net.until(() => cluster.partition().leader !== null, 2_000, "somebody leads");
    expect(cluster.partition()).toMatchObject({ leader: 2, isr: [2], recovering: true });
    expect(cluster.image.uncleanElections).toBe(1);
  });
});

test("a broker on 0.6.0 gets its last replica elected by the reports in its heartbeats, and vice versa", async () => {
  const { cluster, a } = await three();
  const topicId = await cluster.topic(a, [1]);
  a.node.dead = true;
  const broker = cluster.broker(1, { lost: [{ topicId, partition: 0 }] });
  await cluster.active(broker);
  const { leaderEpoch } = cluster.partition();
  const reports = new LeaderlessEndReports(broker.client.world, () => Promise.resolve(true));
  reports.add({ topicId, partition: 0, leaderEpoch, lastEpoch: 0, end: 5 });
  expect(reports.forHeartbeat(cluster.image)).toEqual([]);
  reports.onRegistered({});
  const ends = reports.forHeartbeat(cluster.image).map(({ leaderEpoch: _, ...end }) => end);
  void broker.client.ask(
    { kind: "heartbeat", applied: cluster.image.position, stopping: false, ends },
    "heartbeat",
    500,
  );
  await cluster.net.until(() => cluster.partition().leader === 1, 2_000, "it leads");
});

describe("a broker with many partitions is fenced and unfenced in blocks", () => {
  const MANY = 40;

  /** Uses two partitions per block. */
  async function many(replicas: readonly number[] = [1, 2, 3]) {
    const cluster = new Cluster({ "min.insync.replicas": "2" }, 2, 2);
    const [a, b, c] = [cluster.broker(1), cluster.broker(2), cluster.broker(3)];
    await cluster.active(a, b, c);
    const assignments = Array.from({ length: MANY }, (_, partition) => ({ partition, brokers: replicas.map(nodeId) }));
    const made = b.client.admin(
      {
        kind: "create-topics",
        topics: [{ name: "t", partitions: -1, replicationFactor: -1, assignments, configs: [] }],
        validateOnly: false,
      },
      5_000,
    );
    await cluster.net.run(100);
    expect((await made).results[0]?.error).toBe("NONE");
    const image = () => cluster.controllers.find((one) => one.id === cluster.quorum.leader)?.service.machine.image;
    const ledBy = (id: number) =>
      Array.from({ length: MANY }, (_, i) => image()?.topic("t")?.existing(i).leader).filter((one) => one === id)
        .length;
    return { cluster, a, b, c, image, ledBy };
  }

  test("a controller that dies half-way has its work finished by the next one", async () => {
    const { cluster, a, b, c, image, ledBy } = await many();
    a.kill();
    await cluster.net.until(() => image()?.broker(a.id)?.fenced === true, 500, "fenced");
    await cluster.net.until(() => ledBy(1) < MANY, 500, "some have moved");
    expect(ledBy(1)).toBeGreaterThan(10);
    cluster.controllers[0]?.node.kill();
    cluster.quorum.elect(nodeId(101));
    expect(ledBy(1)).toBeGreaterThan(10);
    await cluster.net.until(() => ledBy(1) === 0, 2_000, "all have moved");
    expect(ledBy(2)).toBe(MANY);
    await cluster.active(b, c);
  });

  test("the broker stops once its leaders have moved, and returns fenced until it has seen the new leaders", async () => {
    const { cluster, a, ledBy } = await many();
    let safe = false;
    void a.client.shutdown.leave({ waitMs: 0, moveMs: 10_000 }).then(() => (safe = true));
    await cluster.net.until(() => safe, 2_000, "safe to stop");
    expect(ledBy(1)).toBe(0);
    a.node.dead = true;
    const again = cluster.broker(1);
    await cluster.active(again);
    expect(cluster.partition()).toMatchObject({ leader: 2, isr: [2, 3] });
  });

  test("all of the broker's partitions get a leader, even if its stream breaks half-way", async () => {
    const { cluster, a, image, ledBy } = await many([1]);
    a.kill();
    await cluster.net.until(() => image()?.broker(a.id)?.fenced === true && ledBy(1) === 0, 1_000, "fenced");
    const again = cluster.broker(1);
    await cluster.net.until(() => ledBy(1) > 0, 2_000, "some are led");
    expect(ledBy(1)).toBeLessThan(MANY - 10);
    again.node.breakStreams();
    await cluster.net.until(() => ledBy(1) === MANY, 2_000, "all are led");
    await cluster.active(again);
    expect(cluster.controllers[0]?.service.inspect()).toMatchObject({ fencing: [], busyBrokers: 0 });
  });

  test("after an undetected restart, it is registered only once all its leader epochs have ended", async () => {
    const { cluster, a, image, ledBy } = await many();
    a.node.dead = true;
    const again = cluster.broker(1);
    await cluster.net.until(
      () => image()?.broker(a.id)?.incarnation === again.registration.incarnation,
      2_000,
      "registered",
    );
    expect(ledBy(1)).toBe(0);
    await cluster.active(again);
  });
});

describe("an idle cluster", () => {
  test("only heartbeat timers fire, and inspect shows no pending work", async () => {
    const { cluster, a, b, c } = await three();
    await cluster.topic(a, [1, 2, 3]);
    await cluster.net.run(5_000);
    const before = cluster.net.events;
    await cluster.net.run(60_000);
    // Each heartbeat involves a timer, a request, a response and a deadline that ends with it. There is also an
    // occasional lease check, and a check for silent brokers twice per second.
    expect(cluster.net.events - before).toBeLessThan(3 * 120 * 3 + 120 + 60);
    const service = cluster.controllers[0]?.service.inspect();
    const epochs = [a, b, c].map((one) => one.client.brokerEpoch ?? -1n);
    const position = cluster.image.position;
    expect(service).toEqual({
      active: true,
      position,
      proposed: position,
      unanswered: 0,
      fencing: [],
      busyBrokers: 0,
      waitingForEnds: 0,
      followers: expect.any(Number) as number,
      sessions: epochs.map((epoch, i) => ({
        broker: i + 1,
        epoch,
        applied: position,
        caughtUpAt: epoch,
        stopped: null,
        open: 0,
      })),
      liveness: { watched: [1, 2, 3], proving: 0, armed: true },
    });
    expect(cluster.controllers[1]?.service.inspect()).toMatchObject({
      active: false,
      position,
      proposed: null,
      sessions: [],
      liveness: { watched: [], armed: false },
    });
    expect(a.client.inspect()).toMatchObject({
      state: "active",
      controller: 100,
      epoch: epochs[0],
      leased: true,
      connected: true,
      open: 0,
      waiting: 0,
      lost: 0,
      feed: { position, connected: true, loading: false },
    });
  });

  test("a wait for a session ends when the session starts or the client closes", async () => {
    const cluster = new Cluster();
    for (const one of cluster.controllers) one.node.served.delete(SESSION);
    const a = cluster.broker(1);
    const answer = a.client.quorum?.describe(60_000);
    await cluster.net.run(1_000);
    expect(a.client.inspect()).toMatchObject({ state: "registering", waiting: 1 });
    void a.client.close();
    await cluster.net.run(10);
    expect(await answer).toMatchObject({ ok: false, error: "NOT_CONTROLLER" });
    await cluster.net.run(2_000);
    expect(a.client.inspect()).toMatchObject({ connected: false, waiting: 0, open: 0, feed: { connected: false } });
    const before = cluster.net.events;
    await cluster.net.run(60_000);
    expect(cluster.net.events).toBe(before); // the wait leaves no timer behind
  });

  test("a closed client does not report that it is waiting", async () => {
    const cluster = new Cluster();
    const a = cluster.broker(1);
    await cluster.active(a);
    void a.client.close();
    await cluster.net.run(60_000);
    expect(a.node.lines.map((line) => line.message)).not.toContain("this broker is not ready to serve clients yet");
  });
});

describe("failover of the controller", () => {
  test.each([2, 3, 5])(
    "no live broker loses its lease when the active controller freezes, with %i controllers",
    async (count) => {
      const cluster = new Cluster({}, count);
      const brokers = [1, 2, 3].map((id) => cluster.broker(id));
      await cluster.active(...brokers);
      const [a] = brokers;
      if (a === undefined) throw new Error("three were made");
      await cluster.topic(a, [1, 2, 3]);
      const epochs = brokers.map((broker) => broker.client.brokerEpoch);
      const [frozen] = cluster.controllers;
      if (frozen === undefined) throw new Error("controllers were made");
      frozen.node.frozen = true;
      await cluster.net.run(1_500); // the other controllers hold an election once they detect its silence
      cluster.quorum.elect(nodeId(101), { tell: false });
      await cluster.net.run(8_000);
      const fences = cluster.controllers
        .flatMap((one) => one.node.lines)
        .filter((line) => line.message === "broker fenced");
      expect(fences).toEqual([]);
      expect(brokers.map((broker) => [broker.client.brokerEpoch, broker.client.controller])).toEqual(
        epochs.map((epoch) => [epoch, 101]),
      );
      expect(cluster.partition()).toMatchObject({ leader: 1, leaderEpoch: 0, isr: [1, 2, 3] });
    },
  );

  test("brokers leave a frozen controller, and its metadata, as soon as it has a successor", async () => {
    const { cluster, a, b, c } = await three();
    for (const { node } of cluster.controllers.slice(0, 1)) node.frozen = true;
    await cluster.net.run(800);
    cluster.quorum.elect(nodeId(101), { tell: false });
    await cluster.net.run(400);
    expect([a, b, c].map(({ client }) => [client.controller, client.inspect().feed.at])).toEqual(
      Array(3).fill([101, 1]),
    );
  });

  test("brokers keep their sessions with a controller that no majority confirms, but rely on none of its responses", async () => {
    const { cluster, a } = await three();
    cluster.quorum.cut = true;
    await cluster.net.run(5_000);
    expect([a.client.leased, a.client.undisputed]).toEqual([true, false]);
    cluster.quorum.cut = false;
    await cluster.net.run(600);
    expect(a.client.undisputed).toBe(true);
  });

  test("brokers find the new controller and stay registered; uncommitted commands have an unknown outcome, never a failure", async () => {
    const { cluster, a, b, c } = await three();
    const topicId = await cluster.topic(a, [1, 2, 3]);
    const epochs = [a, b, c].map((broker) => broker.client.brokerEpoch);
    cluster.quorum.cut = true;
    const p = cluster.partition();
    const isr = [1, 2].map((id) => ({ id: nodeId(id), brokerEpoch: cluster.image.broker(nodeId(id))?.epoch ?? -1n }));
    const answer = a.client.alterIsr([
      { topicId, partition: 0, leaderEpoch: p.leaderEpoch, partitionEpoch: p.partitionEpoch, isr, recovered: false },
    ]);
    await cluster.net.run(10);
    cluster.quorum.elect(nodeId(101));
    cluster.quorum.cut = false;
    expect(await settled(cluster, answer)).toEqual([{ ok: false, error: "REQUEST_TIMED_OUT" }]);
    await cluster.active(a, b, c);
    expect([a, b, c].map((broker) => broker.client.brokerEpoch)).toEqual(epochs);
    expect(a.client.controller).toBe(101);
    expect(cluster.partition()).toEqual(p);
    expect(cluster.net.dials).toBeGreaterThanOrEqual(3); // the new controller probed all brokers immediately
  });

  test("a proposal completes once it is committed, and has an unknown outcome if leadership is lost first", async () => {
    const { cluster } = await three();
    const machine = cluster.controllers[0]?.service.machine;
    const decide = (next: bigint) =>
      machine?.decide((image) => ({
        records: [{ kind: "producer-ids", next: image.nextProducerId + next, broker: nodeId(1) }],
        reply: next,
      }));
    const answers: unknown[] = [];
    cluster.quorum.cut = true;
    for (const step of [1n, 2n]) void decide(step)?.then((outcome) => answers.push(outcome));
    await cluster.net.run(500);
    expect(answers).toEqual([]);
    cluster.quorum.cut = false;
    await settled(cluster, decide(4n) ?? Promise.resolve(null));
    expect(answers).toMatchObject([
      { ok: true, reply: 1n },
      { ok: true, reply: 2n },
    ]);
    cluster.quorum.cut = true;
    const lost = decide(8n);
    cluster.quorum.elect(nodeId(101));
    cluster.quorum.cut = false;
    expect(await lost).toMatchObject({ ok: false, unknown: true });
    expect(await decide(1n)).toMatchObject({ ok: false, unknown: false, leader: 101 });
    expect(cluster.image.nextProducerId).toBe(7n);
  });

  test("the new controller detects a broker that died with the old controller, without waiting for its lease", async () => {
    const { cluster, a, b } = await three();
    await cluster.topic(a, [1, 2, 3]);
    cluster.controllers[0]?.node.kill();
    a.kill();
    cluster.quorum.elect(nodeId(101));
    await cluster.net.until(() => cluster.image.broker(a.id)?.fenced === true, 500, "fenced");
    expect(cluster.partition().leader).toBe(2);
    await cluster.active(b);
    await cluster.topic(b, [2, 3], "after");
  });

  test.each([700, 770, 840])(
    "a broker without a controller for %i ms has a session soon after the new one's first metadata change",
    async (withoutMs) => {
      const { cluster, a, b } = await three();
      cluster.controllers[0]?.node.kill();
      a.kill();
      await cluster.net.run(withoutMs);
      cluster.quorum.elect(nodeId(101));
      await cluster.net.until(() => b.client.image.broker(a.id)?.fenced === true, 500, "it has the decision");
      await cluster.net.until(() => b.client.leased, 60, "it has a session");
      expect(b.client.controller).toBe(101);
    },
  );

  test("a broker configured with one controller learns of added controllers, and fails over to them", async () => {
    const cluster = new Cluster({}, 3);
    const [first] = cluster.controllers;
    const broker = new Broker(cluster, nodeId(1), cluster.registration(1), "b1", undefined, [nodeId(100)]);
    await cluster.active(broker);
    cluster.quorum.voters = cluster.controllers.map(({ id, node }) => ({ id, host: node.host, port: 1 }));
    await cluster.net.run(600); // waits for one heartbeat
    first?.node.kill();
    cluster.quorum.elect(nodeId(102));
    await cluster.net.until(() => broker.client.controller === 102, 2_000, "it is with the new one");
    await cluster.active(broker);
    await cluster.topic(broker, [1]); // the metadata feed also comes from another controller now
    await cluster.net.until(() => broker.client.image.topic("t") !== null, 2_000, "it sees the topic");
  });

  test("a controller that is unaware of being deposed returns neither reads nor rejections", async () => {
    const { cluster, a } = await three();
    cluster.quorum.elect(nodeId(101), { tell: false });
    const old = cluster.controllers[0]?.service.machine;
    const outcome = old?.decide(() => ({ records: [], reply: "from the past" }));
    await cluster.net.run(10);
    expect(await outcome).toMatchObject({ ok: false, unknown: false });
    expect(await settled(cluster, a.client.confirmLease(100))).toBe(false);
  });
});

test("in a rolling upgrade, a node tolerates the fields that older builds omit", async () => {
  const cluster = new Cluster();
  for (const { node } of cluster.controllers) {
    const serve = node.served.get(SESSION);
    node.served.set(SESSION, (stream) => serve?.(asOlderBuilds(stream)));
  }
  const a = cluster.broker(1);
  await cluster.active(a);
  await cluster.net.run(10_000);
  expect(a.states).toEqual(["fenced", "active"]);
  expect(await settled(cluster, a.client.confirmLease(1_000))).toBe(true);
});

/** A session that drops, in both directions, the fields that were added after the first builds. */
function asOlderBuilds(stream: RpcStream): RpcStream {
  const without = <T extends { readonly kind: string }>(
    bytes: Uint8Array,
    kind: T["kind"],
    field: string,
  ): Uint8Array => {
    const { id, message } = decodeCall<T>(bytes);
    return message.kind === kind ? encodeCall(id, { ...message, [field]: undefined }) : bytes;
  };
  return {
    remote: stream.remote,
    send: (bytes) => stream.send(without<ControllerResponse>(bytes, "confirm", "position")),
    onMessage: (listener) =>
      stream.onMessage((bytes) =>
        listener(
          without<BrokerRequest>(
            without<BrokerRequest>(bytes, "heartbeat", "hanging"),
            "heartbeat",
            "takesUnconfirmed",
          ),
        ),
      ),
    onDrain: (listener) => stream.onDrain(listener),
    onEnd: (listener) => stream.onEnd(listener),
    queuedBytes: () => stream.queuedBytes(),
    close: () => stream.close(),
  };
}

test("a recreated topic has a new id, and producer id blocks never overlap", async () => {
  const { cluster, a, b } = await three();
  const first = await cluster.topic(a, [1, 2, 3]);
  await settled(cluster, a.client.admin({ kind: "delete-topics", topics: [{ name: "t", id: null }] }, 1_000));
  const second = await cluster.topic(b, [1, 2, 3]);
  expect(second).not.toBe(first);
  expect(a.client.image.topicById(first)).toBeNull();
  const blocks = await Promise.all([a, b, a].map((broker) => settled(cluster, broker.client.allocateProducerIds())));
  const firsts = blocks.map((block) => (block.ok ? block.first : -1n));
  expect(new Set(firsts).size).toBe(3);
  expect(firsts.every((id) => id % 1000n === 0n)).toBe(true);
});

async function settled<T>(cluster: Cluster, promise: Promise<T>): Promise<T> {
  let done = false;
  void promise.finally(() => (done = true));
  await cluster.net.until(() => done, 20_000, "an answer");
  return promise;
}

test("a registration with a frozen controller times out after one lease, without waiting for the stream to close", async () => {
  const cluster = new Cluster();
  const [frozen] = cluster.controllers;
  cluster.quorum.elect(nodeId(101));
  await cluster.net.run(10);
  if (frozen !== undefined) frozen.node.frozen = true; // brokers try this controller first
  const broker = cluster.broker(1);
  await cluster.net.until(() => broker.client.controller === nodeId(101), 3_500, "it has found the next one");
});

test("a new cluster begins at the newest feature level, and logs no upgrade", async () => {
  const { cluster } = await three();
  await cluster.net.run(10_000);
  expect(cluster.image.featureLevel).toBe(DEFAULT_FEATURE_LEVEL);
  const events = cluster.controllers
    .flatMap((one) => one.node.lines)
    .map(({ fields }) => ("event" in fields ? fields.event : ""));
  expect(events).toContain("controller-elected");
  expect(events).not.toContain("feature-level-raised");
});
