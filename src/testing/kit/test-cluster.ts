/**
 * Implements `TestCluster` (types.ts): production nodes on simulated machines, which real clients reach on real ports.
 *
 *     client ─▶ client-port ─▶ wire/ (faults, exchanges) ─▶ node ◀─ simulated disks, network and clock
 *                                └─▶ history/
 */
import { OFFSETS_TOPIC } from "../../broker/groups/offsets-topic.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import { coordinatorPartition } from "../../protocol/wire/partitioning-hashes.js";
import { TRANSACTIONS_TOPIC } from "../../broker/transactions/transactions-topic.js";
import { advance } from "./advance-clock.js";
import { readPartitions, topicNamed } from "./read-partitions.js";
import { durationMs } from "./duration.js";
import { HistoryCollector } from "./history-collector.js";
import { partitionsOf, settle } from "./wait-until-stable.js";
import { moveLeader } from "./move-leader.js";
import type { TestNode } from "./node.js";
import { clientAddress, nodeConfigs } from "./node-settings.js";
import { SimulatedNodes } from "./simulated-nodes.js";
import { checkNames, checkOneOf, checkOptions, checkTopics, checkWhole } from "./validate-cluster-options.js";
import { readGroups, recordsOf } from "./read-records-and-groups.js";
import type { TestRegistry } from "./schema-registry.js";
import { createTopics, setUp } from "./bootstrap-cluster.js";
import { type ClusterCopy, copyCluster, restoreCluster } from "./cluster-snapshot-restore.js";
import { testBroker } from "./broker-failure-controls.js";
import { failBucket, offload } from "./tiered-topics.js";
import type { Snapshot, TestCluster, TestClusterOptions } from "./types.js";

export async function startTestCluster(given: TestClusterOptions): Promise<TestCluster> {
  checkOptions(given);
  const from =
    given.from === undefined ? null : (await import("./apply-cluster-definition.js")).readFrom(given.from, given);
  const options = from?.options ?? given;
  const nodes = new SimulatedNodes(nodeConfigs(options), options);
  try {
    await setUp(nodes, options);
    await from?.apply(nodes);
    const first = await copyCluster(nodes);
    const registry =
      options.schemas === true ? await (await import("./schema-registry.js")).serveTestRegistry(nodes, options) : null;
    return testCluster(nodes, first, registry);
  } catch (error) {
    await nodes.close();
    throw error;
  }
}

/** An opaque snapshot handle. Its data is garbage-collected when the test drops it. */
class TakenSnapshot implements Snapshot {
  readonly bytes: number;
  readonly #of: SimulatedNodes;
  readonly #copy: ClusterCopy;

  constructor(of: SimulatedNodes, copy: ClusterCopy) {
    this.#of = of;
    this.#copy = copy;
    this.bytes = copy.nodes.flatMap(({ disk }) => disk.files).reduce((sum, file) => sum + file.bytes.length, 0);
  }

  static copyIn(given: Snapshot, nodes: SimulatedNodes): ClusterCopy {
    if (given instanceof TakenSnapshot && given.#of === nodes) return given.#copy;
    throw new TypeError("restore: requires the result of `await snapshot()` on the same cluster");
  }
}

/** The returned methods do not use `this`, so that `afterAll(kafka.close)` works. */
function testCluster(nodes: SimulatedNodes, first: ClusterCopy, registry: TestRegistry | null): TestCluster {
  const bootstrap = nodes.all.map(({ config, port }) => clientAddress(config, port.port));
  const unstruck: string[] = [];
  let recording = new HistoryCollector(nodes, first.logs);
  let last: Promise<unknown> = Promise.resolve();
  let closed: Promise<void> | null = null;

  const checkOpen = (what: string) => {
    if (closed !== null) throw new Error(`${what}: the test cluster is closed`);
    nodes.check();
  };
  /** Runs calls sequentially, even if the test does not await them. */
  const inTurn = async <T>(what: string, call: (what: string) => T | Promise<T>): Promise<T> => {
    checkOpen(what);
    const result = last.then(() => call(what));
    last = result.catch(() => undefined);
    return result;
  };
  const nodeOf = (what: string, id: number): TestNode => {
    checkWhole(what === "broker" ? what : `${what}: broker`, id, 1, nodes.all.length);
    return nodes.all[id - 1] as TestNode; // checked above
  };
  const partitionsIn = (what: string, topic: string, index?: number) => {
    const { partitionCount } = topicNamed(nodes, what, topic);
    if (index !== undefined) checkWhole(`${what}: partition`, index, 0, partitionCount - 1);
    return [...partitionsOf(nodes.image)].flatMap(({ name, partition }) =>
      name === topic && (index ?? partition.index) === partition.index ? [partition] : [],
    );
  };
  /** @param to the new leader, by default the next running broker */
  const move = async (what: string, topic: string, index: number, to?: number) => {
    if (index === undefined) throw new TypeError(`${what}: requires a topic and a partition, as in ("orders", 0)`);
    for (const partition of partitionsIn(what, topic, index)) {
      const others = nodes.running.filter(({ id }) => id !== partition.leader);
      const next = to ?? (others.find(({ id }) => id > (partition.leader ?? 0)) ?? others[0])?.id;
      if (next === undefined)
        throw new Error(`${what}: no other broker is running: start the cluster with { nodes: 3 }`);
      await moveLeader(nodes, what, { topic, partition }, nodeOf(what, next));
    }
  };
  const restore = async (copy: ClusterCopy) => {
    unstruck.push(...nodes.wire.clearFaults());
    await restoreCluster(nodes, copy);
    recording = new HistoryCollector(nodes, copy.logs);
  };
  const close = async () => {
    await last;
    unstruck.push(...nodes.wire.clearFaults());
    await registry?.close();
    await nodes.close();
    nodes.check();
    if (unstruck.length > 0) throw new Error(neverStruck(unstruck));
  };

  const cluster: TestCluster = {
    bootstrap,
    bootstrapServers: bootstrap.join(","),
    registry: registry?.url ?? "",

    fail: (fault) => (checkOpen("fail"), nodes.wire.fail(fault, callerOf(cluster.fail))),
    broker: (id) => testBroker(nodes, nodeOf("broker", id), { inTurn, nodeOf }),
    moveLeader: (topic, partition, to) => inTurn("moveLeader", (what) => move(what, topic, partition, to)),
    moveCoordinator: (of, to) =>
      inTurn("moveCoordinator", (what) => {
        const [topic, key] = typeof of === "string" ? [OFFSETS_TOPIC, of] : [TRANSACTIONS_TOPIC, of?.transactionalId];
        if (typeof key !== "string") throw new TypeError(`${what}: requires a group id, or { transactionalId }`);
        return move(what, topic, coordinatorPartition(key, topicNamed(nodes, what, topic).partitionCount), to);
      }),
    heal: () =>
      inTurn("heal", async () => {
        unstruck.push(...nodes.wire.clearFaults());
        nodes.bucket.heal();
        for (const node of nodes.all) {
          nodes.reconnect(node);
          node.freeze(false);
          await node.start();
        }
        await settle(nodes);
      }),

    offload: (topic) => inTurn("offload", (what) => offload(nodes, what, topicNamed(nodes, what, topic).name)),
    failBucket: (fault) => inTurn("failBucket", (what) => failBucket(nodes, what, fault)),
    bucketObjects: () =>
      inTurn("bucketObjects", () =>
        nodes.bucket.keys().map((key) => ({ key, bytes: nodes.bucket.objects.get(key)?.length ?? 0 })),
      ),

    now: () => (checkOpen("now"), nodes.clock.wallMs()),
    advance: (duration) =>
      inTurn("advance", (what) => {
        const ms = durationMs(duration, what);
        recording.noteAdvance(ms);
        return advance(nodes, ms);
      }),

    snapshot: () => inTurn("snapshot", async () => new TakenSnapshot(nodes, await copyCluster(nodes))),
    restore: (snapshot) => inTurn("restore", () => restore(TakenSnapshot.copyIn(snapshot, nodes))),
    reset: () => inTurn("reset", () => restore(first)),
    createTopics: (topics) =>
      inTurn("createTopics", async () => {
        checkTopics(topics, nodes.all.length);
        await createTopics(nodes, topics);
        await settle(nodes);
      }),

    records: (topic, options = {}) =>
      inTurn("records", async (what) => {
        checkNames(what, options, ["partition", "isolation", "encoding"]);
        checkOneOf(`${what}: isolation`, options.isolation, ["read_committed", "read_uncommitted"]);
        checkOneOf(`${what}: encoding`, options.encoding, ["utf8", "base64", "hex"]);
        const read = await readPartitions(nodes, `records of ${topic}`, partitionsIn(what, topic, options.partition));
        return read.flatMap((content) => recordsOf(content, options));
      }),
    topics: () =>
      inTurn("topics", () =>
        [...nodes.image.topics()].map(({ name }) => name).filter((name) => !isInternalTopic(name)),
      ),
    partitions: (topic) =>
      inTurn("partitions", (what) =>
        partitionsIn(what, topic).map(({ index, leader, replicas, isr }) => ({
          partition: index,
          leader,
          replicas: [...replicas],
          isr: [...isr],
        })),
      ),
    groups: () => inTurn("groups", () => readGroups(nodes)),
    settings: (topic) => inTurn("settings", (what) => settingsOf(nodes, what, topic)),

    history: () =>
      inTurn("history", async () =>
        (await import("./history/build-and-verify.js")).historyOf(await recording.evidence()),
      ),
    verify: () =>
      inTurn("verify", async () =>
        (await import("./history/build-and-verify.js")).verifyHistory(await recording.evidence()),
      ),

    close: () => (closed === null ? (closed = close()) : closed.catch(() => undefined)),
  };
  return cluster;
}

/** Returns the effective settings of a topic or of the first running broker, excluding passwords. */
function settingsOf(nodes: SimulatedNodes, what: string, topic: string | undefined): { [name: string]: string } {
  const settings = nodes.running.find(({ broker }) => broker !== null)?.broker?.services.settings;
  if (settings === undefined) throw new Error(`${what}: ${nodes.trouble()}`);
  if (topic !== undefined)
    return Object.fromEntries(
      effectiveTopicSettings(nodes.image, topicNamed(nodes, what, topic).name, settings.defaults).values,
    );
  return Object.fromEntries(
    settings.names().flatMap((name) => {
      const value = settings.layers(name)[0]?.value ?? null;
      return value === null || settings.definition(name)?.type === "password" ? [] : [[name, value]];
    }),
  );
}

/** Returns the calling test's file and line, or null for control API calls or if the stack trace lacks them. */
function callerOf(called: (...given: never[]) => unknown): string | null {
  const trace = { stack: "" };
  Error.captureStackTrace(trace, called);
  const site = /^\s*at (?:.*\()?(.+:\d+):\d+\)?$/m.exec(String(trace.stack))?.[1];
  return site === undefined || /testing[\\/]kit[\\/]control[\\/]/.test(site) ? null : site;
}

function neverStruck(faults: readonly string[]): string {
  const some = faults.length === 1 ? "a fault never triggered" : `${faults.length} faults never triggered`;
  return `${some}, so the test did not exercise the intended failure:\n${faults.map((one) => `  ${one}`).join("\n")}`;
}
