import { afterEach, describe, expect, test, vi } from "vitest";
import { PartitionTaskQueues } from "../../../src/broker/replication/partition-task-queues.js";
import { epoch, nodeId } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { sessionToken } from "../../../src/controller/metadata/session-token.js";
import { REPLICA_SOFTWARE, tokenAsVersion } from "../../../src/broker/replication/follower/replica-handshake.js";
import { HandCluster } from "./brokers.js";

let cluster: HandCluster;
afterEach(() => cluster.end());

const RF3 = { replicas: [1, 2, 3], settings: { "min.insync.replicas": "2" } };

describe("brokers that replicate", () => {
  test("an acknowledged batch is on the disk of every in-sync replica, and readers see it", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 20; i++) {
      const outcome = await cluster.produce(1, id, [`a${i}`, `b${i}`]);
      expect(outcome).toMatchObject({ error: "NONE", baseOffset: 2 * i });
      for (const broker of [1, 2, 3]) expect(cluster.state(broker).durableEnd).toBeGreaterThanOrEqual(2 * i + 2);
    }
    expect((await cluster.consume(1, id)).length).toBe(40);
    await cluster.until(
      () => cluster.state(2).highWatermark === 40 && cluster.state(3).highWatermark === 40,
      "followers learn the high watermark",
    );
  });

  test("a dead leader's successor has everything acknowledged; the old leader returns, follows, and joins the ISR", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 10; i++) expect((await cluster.produce(1, id, [`v${i}`])).error).toBe("NONE");
    cluster.kill(1);
    cluster.fence(1);
    expect(cluster.partition(id).leader).toBe(2);
    await cluster.until(() => cluster.state(2).role === "leader", "2 leads");
    expect((await cluster.produce(2, id, ["after"])).error).toBe("NONE");
    expect(await cluster.consume(2, id)).toEqual([...Array.from({ length: 10 }, (_, i) => `v${i}`), "after"]);
    await cluster.start(1);
    await cluster.until(() => cluster.partition(id).isr.length === 3, "1 is back in the ISR");
    expect(cluster.state(1).end).toBe(11);
    cluster.elect(id, 1);
    await cluster.until(() => cluster.state(1).role === "leader", "1 leads again");
    expect((await cluster.produce(1, id, ["again"])).error).toBe("NONE");
  });

  test("a deposed leader truncates unacknowledged records by epoch before it accepts a high watermark (KAFKA-14704)", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, id, ["kept"])).error).toBe("NONE");
    // Broker 1 receives no metadata, and its followers now fetch from the new leader.
    const old = cluster.broker(1);
    old.coordination.hears = false;
    cluster.fence(1);
    await cluster.until(() => cluster.state(2).role === "leader" && cluster.state(3).epoch === 1, "2 leads");
    const stale = cluster.produce(1, id, ["unacknowledged 1", "unacknowledged 2"]);
    for (let i = 0; i < 3; i++) expect((await cluster.produce(2, id, [`new ${i}`])).error).toBe("NONE");
    await cluster.until(() => cluster.state(1).durableEnd === 3, "the old leader has its own tail");
    expect(cluster.state(1).highWatermark).toBe(1);
    old.coordination.hears = true;
    cluster.write([
      { kind: "broker-changed", id: old.id, epoch: old.coordination.brokerEpoch ?? 0n, fenced: false, stopping: false },
      {
        kind: "partitions-changed",
        topicId: id,
        rows: [
          {
            ...cluster.partition(id),
            directories: null,
            unclean: false,
            partitionEpoch: cluster.partition(id).partitionEpoch + 1,
          },
        ],
      },
    ]);
    expect((await stale).error).toBe("NOT_LEADER_OR_FOLLOWER");
    await cluster.until(() => cluster.partition(id).isr.length === 3, "1 joined again");
    cluster.elect(id, 1);
    await cluster.until(() => cluster.state(1).role === "leader" && cluster.state(1).highWatermark === 4, "1 leads");
    expect(await cluster.consume(1, id)).toEqual(["kept", "new 0", "new 1", "new 2"]);
  });

  test("a truncated follower relearns the leader's log start offset, and joins the ISR without further writes", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (const value of ["a", "b", "c"]) expect((await cluster.produce(1, id, [value])).error).toBe("NONE");
    const old = cluster.broker(1);
    old.coordination.hears = false;
    cluster.fence(1);
    await cluster.until(
      () => cluster.state(2).role === "leader" && cluster.state(2).highWatermark === 3 && cluster.state(3).epoch === 1,
      "2 leads",
    );
    void cluster.produce(1, id, ["unacknowledged"]);
    await cluster.until(() => cluster.state(1).durableEnd === 4, "the old leader has its own tail");
    expect(
      await cluster.broker(2).manager.deleteRecords({ topicId: id, partition: 0 }, { before: 3n, timeoutMs: 5_000 }),
    ).toEqual({ error: "NONE", lowWatermark: 3n });
    old.coordination.hears = true;
    const state = cluster.partition(id);
    cluster.write([
      { kind: "broker-changed", id: old.id, epoch: old.coordination.brokerEpoch ?? 0n, fenced: false, stopping: false },
      {
        kind: "partitions-changed",
        topicId: id,
        rows: [{ ...state, directories: null, unclean: false, partitionEpoch: state.partitionEpoch + 1 }],
      },
    ]);
    await cluster.until(() => cluster.partition(id).isr.length === 3, "1 joined again");
    expect(cluster.state(1)).toMatchObject({ start: 3, end: 3 });
  });

  test("an isolated, deposed leader returns NOT_LEADER_OR_FOLLOWER instead of OFFSET_OUT_OF_RANGE", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => [1, 2, 3].every((broker) => cluster.state(broker).role !== "offline"), "roles");
    const { coordination } = cluster.broker(1);
    // no consumer can have reached this offset
    await expect(cluster.consume(1, id, { from: 2n })).rejects.toThrow("OFFSET_OUT_OF_RANGE");
    coordination.hears = false;
    cluster.fence(1);
    for (const value of ["a", "b"]) expect((await cluster.produce(2, id, [value])).error).toBe("NONE");
    expect(await cluster.consume(2, id, { from: 1n })).toEqual(["b"]);
    await expect(cluster.consume(1, id, { from: 2n })).rejects.toThrow("NOT_LEADER_OR_FOLLOWER");
    await expect(cluster.consume(1, id, { from: 0n, lastFetchedEpoch: 1 })).rejects.toThrow("NOT_LEADER_OR_FOLLOWER");
    expect(await cluster.consume(1, id)).toEqual([]); // reads within its own log are still valid
  });

  test("below min.insync.replicas nothing is written with acks=all, and pending writes are not acknowledged", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(
      () =>
        cluster.state(1).role === "leader" &&
        cluster.state(2).role === "follower" &&
        cluster.state(3).role === "follower",
      "roles",
    );
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    cluster.kill(2);
    cluster.kill(3);
    const waiting = cluster.produce(1, id, ["b"], { timeoutMs: 300 });
    cluster.fence(2);
    cluster.fence(3);
    expect((await waiting).error).toBe("REQUEST_TIMED_OUT");
    expect((await cluster.produce(1, id, ["c"])).error).toBe("NOT_ENOUGH_REPLICAS");
    expect((await cluster.produce(1, id, ["d"], { acks: 1 })).error).toBe("NONE");
    expect(await cluster.consume(1, id)).toEqual(["a"]);
    await cluster.start(2);
    await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
    await cluster.until(() => cluster.state(1).highWatermark === 3, "the watermark moves on");
  });

  test("a lost controller response does not let the high watermark pass a replica that joined the ISR", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    cluster.onAlterIsr = (outcomes) =>
      Promise.resolve(outcomes.map(() => ({ ok: false, error: "REQUEST_TIMED_OUT" }) as const));
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    cluster.kill(3);
    cluster.fence(3);
    expect((await cluster.produce(1, id, ["b"])).error).toBe("NONE");
    await cluster.start(3);
    await cluster.until(() => cluster.partition(id).isr.length === 3, "3 joins");
    expect((await cluster.produce(1, id, ["c"])).error).toBe("NONE");
    expect(cluster.state(3).durableEnd).toBe(3);
  });

  test("a caught-up but fenced replica joins the ISR as soon as it is unfenced", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    cluster.kill(3);
    cluster.fence(3);
    expect((await cluster.produce(1, id, ["b"])).error).toBe("NONE");
    await cluster.start(3, { fenced: true });
    await cluster.until(
      () => cluster.state(3).durableEnd === 2 && cluster.state(3).highWatermark === 2,
      "3 has everything",
    );
    expect(cluster.partition(id).isr).toEqual([1, 2]);
    cluster.unfence(3);
    await cluster.until(() => cluster.partition(id).isr.length === 3, "3 joins");
  });

  test("a topic that is recreated twice while a restarted broker opens its replicas starts empty", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const old = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, old, ["old"])).error).toBe("NONE");
    cluster.kill(3);
    cluster.fence(3);
    const later = cluster.sim.sleep(5_000);
    const paced = vi.spyOn(PartitionTaskQueues.prototype, "pace").mockReturnValue(later);
    await cluster.start(3);
    await cluster.until(() => paced.mock.calls.length > 0, "3 waits for its slice");
    cluster.write([{ kind: "topic-deleted", topicId: old }]);
    await cluster.sim.sleep(100);
    paced.mockRestore();
    cluster.write([{ kind: "topic-deleted", topicId: cluster.topic("t", RF3) }]);
    const fresh = cluster.topic("t", RF3);
    await later;
    await cluster.until(() => cluster.state(1).role === "leader", "created again");
    expect((await cluster.produce(1, fresh, ["new", "newer"])).error).toBe("NONE");
    expect(await cluster.consume(1, fresh)).toEqual(["new", "newer"]);
    await cluster.until(() => cluster.state(3).end === 2, "3 has the new records");
  });

  test("a recreated topic has no old records, and a replica that was offline sets the old directory aside", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const old = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, old, ["old"])).error).toBe("NONE");
    cluster.kill(3);
    cluster.fence(3);
    cluster.write([{ kind: "topic-deleted", topicId: old }]);
    await cluster.until(
      () =>
        cluster.broker(1).manager.inspect().partitions.length === 0 &&
        cluster.broker(2).manager.inspect().partitions.length === 0,
      "deleted",
    );
    const { directoryId } = cluster.broker(1).directory;
    await cluster.start(3);
    await cluster.until(() => cluster.broker(3).manager.inspect().partitions.length === 0, "3 knows nothing of it");
    const { manager } = cluster.broker(3);
    const strays = async () => (await manager.describeDirectories())[0]?.strays.length;
    while ((await strays()) === 0) await cluster.sim.sleep(5);
    expect(await strays()).toBe(1);
    const fresh = cluster.topic("t", RF3);
    await cluster.until(() => [1, 2, 3].every((broker) => cluster.state(broker).epoch === 0), "created again");
    expect((await cluster.produce(1, fresh, ["new"])).error).toBe("NONE");
    expect(await cluster.consume(1, fresh)).toEqual(["new"]);
    expect(cluster.state(3).end).toBe(1);
    expect(directoryId).not.toBe("");
  });

  test("a lagging replica catches up over many fetches, and restarts at the leader's log start offset if it is below it", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    cluster.kill(3);
    cluster.fence(3);
    const value = "x".repeat(100_000);
    for (let i = 0; i < 30; i++) expect((await cluster.produce(1, id, [value])).error).toBe("NONE");
    const cut = await cluster
      .broker(1)
      .manager.deleteRecords({ topicId: id, partition: 0 }, { before: 10n, timeoutMs: 5_000 });
    expect(cut).toEqual({ error: "NONE", lowWatermark: 10n });
    expect(cluster.state(2).start).toBe(10);
    await cluster.start(3);
    await cluster.until(() => cluster.partition(id).isr.length === 3, "3 joins");
    expect(cluster.state(3)).toMatchObject({ start: 10, end: 30 });
  });

  test.each([1, 2])(
    "DeleteRecords completes once the new log start offset is on every disk, including that of broker %i",
    async (slow) => {
      cluster = await HandCluster.make([1, 2]);
      const id = cluster.topic("t", { replicas: [1, 2] });
      await cluster.until(() => cluster.state(1).role === "leader", "leads");
      for (const value of ["a", "b"]) expect((await cluster.produce(1, id, [value])).error).toBe("NONE");
      let release = (): void => undefined;
      const held = new Promise<void>((resolve) => (release = resolve));
      cluster.onSync = (broker, path) => (broker === slow && path.includes("log-start") ? held : null);
      const cut = (timeoutMs: number) =>
        cluster.broker(1).manager.deleteRecords({ topicId: id, partition: 0 }, { before: 1n, timeoutMs });
      const first = cut(60_000);
      await cluster.until(() => cluster.state(slow).start === 1, "the start has moved, in memory");
      expect(await cut(1_500)).toEqual({ error: "REQUEST_TIMED_OUT", lowWatermark: -1n });
      release();
      expect(await first).toEqual({ error: "NONE", lowWatermark: 1n });
    },
  );

  test("a replica that is removed while its log is being opened does not become leader", async () => {
    cluster = await HandCluster.make([1, 2, 4]);
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    let opening = false;
    cluster.onSync = (broker, path) => {
      if (broker !== 4 || !path.includes("t-0/")) return null;
      opening = true;
      return held;
    };
    const topicId = cluster.topic("t", { replicas: [4, 1, 2] });
    await cluster.until(() => opening, "broker 4 opens its log");
    const replicas = [1, 2].map(nodeId);
    const { leaderEpoch, partitionEpoch } = cluster.partition(topicId);
    const directories = replicas.map((id) => cluster.broker(id).directory.directoryId);
    const row = {
      index: 0,
      replicas,
      directories,
      isr: replicas,
      elr: [],
      lastKnownElr: [],
      leader: nodeId(1),
      leaderEpoch: epoch(leaderEpoch + 1),
      partitionEpoch: partitionEpoch + 1,
      recovering: false,
      adding: [],
      removing: [],
    };
    cluster.write([{ kind: "partitions-reassigned", topicId, rows: [row] }]);
    release();
    await cluster.until(
      () => cluster.broker(4).machine.disk.tree.find("/data/data/t-0") === null,
      "broker 4 gives it up",
    );
    expect((await cluster.produce(4, topicId, ["lost"], { acks: 1 })).error).toBe("NOT_LEADER_OR_FOLLOWER");
  });

  test("a client that claims to be a replica is rejected", async () => {
    cluster = await HandCluster.make([1, 2]);
    const id = cluster.topic("t", { replicas: [1, 2] });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    const { fetches } = cluster.broker(1);
    const connection = {
      listener: "PLAINTEXT",
      number: 1,
      protocol: "PLAINTEXT" as const,
      tls: null,
      gate: null,
      sinceMs: 0,
      softwareName: "apache-kafka-java",
      softwareVersion: "4.3.1",
      onClose: () => () => undefined,
    };
    const request = {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: 2, replicaEpoch: cluster.broker(2).coordination.brokerEpoch ?? 0n },
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1000,
      isolationLevel: 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [
        {
          topic: "",
          topicId: id,
          partitions: [
            {
              partition: 0,
              currentLeaderEpoch: 0,
              fetchOffset: 0n,
              lastFetchedEpoch: -1,
              logStartOffset: 0n,
              partitionMaxBytes: 1000,
              replicaDirectoryId: id,
              highWatermark: 0n,
            },
          ],
        },
      ],
      forgottenTopicsData: [],
      rackId: "",
    };
    const answer = await fetches.fetch(request, { version: 17, clientId: "evil", connection });
    expect(answer.body.errorCode).toBe(31);
  });

  test("non-durable topics: acknowledged means written on every in-sync replica; turning durable waits for the disk", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", { ...RF3, settings: { ...RF3.settings, "kontiki.acks.durable": "false" } });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 20; i++) expect((await cluster.produce(1, id, [`v${i}`])).error).toBe("NONE");
    cluster.write([
      { kind: "config-changed", type: "topic", name: "t", changes: [{ name: "kontiki.acks.durable", value: "true" }] },
    ]);
    for (let i = 20; i < 30; i++) expect((await cluster.produce(1, id, [`v${i}`])).error).toBe("NONE");
    expect(cluster.state(2).durableEnd).toBe(30);
  });

  test("a follower learns of the high watermark soon, though nothing more is written and its fetch might wait long", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    cluster.settings.set("replica.fetch.wait.max.ms", 60_000);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 1; i <= 5; i++) {
      expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
      await cluster.until(
        () => cluster.state(2).highWatermark === i && cluster.state(3).highWatermark === i,
        "both know it",
      );
    }
  });

  test("a hanging sync on a follower delays no other partition, and the write is acknowledged when it completes", async () => {
    cluster = await HandCluster.make([1, 2]);
    const settings = { "min.insync.replicas": "2" };
    const slow = cluster.topic("slow", { replicas: [1, 2], settings });
    const fast = cluster.topic("fast", { replicas: [1, 2], settings });
    await cluster.until(
      () => cluster.state(1, "slow").role === "leader" && cluster.state(1, "fast").role === "leader",
      "leads",
    );
    for (const id of [slow, fast]) expect((await cluster.produce(1, id, ["first"])).error).toBe("NONE");
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    cluster.onSync = (broker, path) => (broker === 2 && path.includes("slow-0") ? held : null);
    let acknowledged = false;
    const waiting = cluster.produce(1, slow, ["second"], { timeoutMs: 60_000 }).then((outcome) => {
      acknowledged = true;
      return outcome;
    });
    for (let i = 0; i < 20; i++) {
      const both = await Promise.all([cluster.produce(1, fast, [`v${i}`]), cluster.produce(1, fast, [`w${i}`])]);
      expect(both.map((outcome) => outcome.error)).toEqual(["NONE", "NONE"]);
    }
    const more = cluster.produce(1, slow, ["third"], { timeoutMs: 60_000 });
    expect(acknowledged).toBe(false);
    // the third batch is not even sent to the follower
    expect(cluster.state(2, "slow")).toMatchObject({ durableEnd: 1, end: 2 });
    release();
    expect((await waiting).error).toBe("NONE");
    expect((await more).error).toBe("NONE");
    expect(cluster.state(2, "slow")).toMatchObject({ durableEnd: 3, end: 3 });
  });

  test("a hanging disk applies back pressure to producers with any acks until it recovers", async () => {
    cluster = await HandCluster.make([1]);
    const slow = cluster.topic("slow", { replicas: [1] });
    const fast = cluster.topic("fast", { replicas: [1] });
    await cluster.until(
      () => cluster.state(1, "slow").role === "leader" && cluster.state(1, "fast").role === "leader",
      "leads",
    );
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    let hangs = false;
    cluster.onSync = (_, path) => {
      if (!path.includes("slow-0")) return null;
      hangs = true;
      return held;
    };
    const { manager } = cluster.broker(1);
    const send = () => {
      const records = buildBatch([{ key: null, value: Buffer.alloc(1_000_000), timestamp: cluster.wallMs(1) }]);
      return manager.produce([{ ref: { topicId: slow, partition: 0 }, records }], {
        acks: 0,
        timeoutMs: 50,
        zstd: true,
        transactionalId: null,
        internalTopics: false,
      }).admitted;
    };
    expect(send()).toBeNull();
    await cluster.until(() => hangs, "the disk hangs");
    let sent = 0;
    let admitted: PromiseLike<void> | null = null;
    for (; admitted === null && sent < 100; sent++) admitted = send();
    expect(sent).toBe(17); // 16 MiB, plus the batch that exceeded the limit
    let room = false;
    const settled = admitted?.then(() => (room = true));
    expect((await cluster.produce(1, fast, ["another log has room"])).error).toBe("NONE");
    expect(room).toBe(false);
    release();
    await settled;
    await cluster.until(() => cluster.state(1, "slow").durableEnd === 18, "all of it is on the disk");
  });

  test("records are not resent to a follower before it reports its next fetch offset", async () => {
    cluster = await HandCluster.make([1, 2]);
    // broker 2 must not learn of the topic: its own in-flight fetch would replace the test's fetch session
    cluster.broker(2).coordination.hears = false;
    const id = cluster.topic("t", { replicas: [1, 2], partitions: 2 });
    await cluster.until(() => cluster.broker(1).manager.inspect().leaders === 2, "leads both");
    cluster.kill(2); // the test fetches as broker 2
    expect((await cluster.produce(1, id, ["a"], { acks: 1 })).error).toBe("NONE");
    const { fetches, coordination } = cluster.broker(1);
    const known = coordination.image.broker(nodeId(2));
    const token = sessionToken(coordination.image, nodeId(2), nodeId(1));
    if (known === null || token === null) throw new Error("2 is registered");
    const connection = {
      listener: "PLAINTEXT",
      number: 1,
      protocol: "PLAINTEXT" as const,
      tls: null,
      gate: null,
      sinceMs: 0,
      softwareName: REPLICA_SOFTWARE,
      softwareVersion: tokenAsVersion(token),
      onClose: () => () => undefined,
    };
    let sessionId = 0;
    let sessionEpoch = 0;
    const fetch = async (
      named: readonly { readonly partition: number; readonly at: bigint; readonly epoch: number }[],
    ) => {
      const partitions = named.map(({ partition, at, epoch }) => ({
        partition,
        currentLeaderEpoch: 0,
        fetchOffset: at,
        lastFetchedEpoch: epoch,
        logStartOffset: 0n,
        partitionMaxBytes: 1_000,
        replicaDirectoryId: id,
        highWatermark: 0n,
      }));
      const answer = await fetches.fetch(
        {
          clusterId: null,
          replicaId: -1,
          replicaState: { replicaId: 2, replicaEpoch: known.epoch },
          maxWaitMs: 50,
          minBytes: 1,
          maxBytes: 10_000,
          isolationLevel: 0,
          sessionId,
          sessionEpoch: sessionEpoch++,
          topics: [{ topic: "", topicId: id, partitions }],
          forgottenTopicsData: [],
          rackId: "",
        },
        { version: 17, clientId: "2", connection },
      );
      expect(answer.body.errorCode).toBe(0);
      sessionId = answer.body.sessionId ?? 0;
      answer.release();
      return (answer.body.responses ?? []).flatMap((topic) =>
        (topic.partitions ?? [])
          .filter((one) => Array.isArray(one.records) && one.records.length > 0)
          .map((one) => one.partitionIndex),
      );
    };
    expect(await fetch([0, 1].map((partition) => ({ partition, at: 0n, epoch: -1 })))).toEqual([0]);
    expect((await cluster.produce(1, id, ["b"], { acks: 1 })).error).toBe("NONE");
    expect(await fetch([])).toEqual([]); // the follower is still syncing the first batch
    expect(await fetch([{ partition: 0, at: 1n, epoch: 0 }])).toEqual([0]);
    // listing the same offset again means that the follower lost the records
    expect(await fetch([{ partition: 0, at: 1n, epoch: 0 }])).toEqual([0]);
  });

  test("many partitions move between leaders again and again, and every log agrees", async () => {
    cluster = await HandCluster.make([1, 2, 3]);
    const id = cluster.topic("t", RF3);
    await cluster.until(() => [1, 2, 3].every((broker) => cluster.state(broker).role !== "offline"), "roles");
    let count = 0;
    for (let round = 0; round < 30; round++) {
      const leader = (round % 3) + 1;
      cluster.elect(id, leader);
      await cluster.until(() => cluster.state(leader).role === "leader", `${leader} leads`);
      const outcomes = await Promise.all([0, 1, 2].map((i) => cluster.produce(leader, id, [`r${round}-${i}`])));
      for (const outcome of outcomes) expect(outcome.error).toBe("NONE");
      count += 3;
    }
    await cluster.until(() => [1, 2, 3].every((broker) => cluster.state(broker).end === count), "all hold all");
    expect((await cluster.consume(3, id)).length).toBe(count);
  });
});
