/**
 * Builders for the node surveys (scan results) of small clusters. Tests specify only what differs from the default
 * case.
 */
import { nodeId, type NodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { decidePlan, type PlanOptions } from "../../../../src/tools/takeover/plan/decide-plan.js";
import { comparedSettings } from "../../../../src/tools/takeover/plan/compared-settings.js";
import type {
  KafkaCluster,
  KafkaPartition,
  KafkaTopic,
  ConfigEntry,
  LogInventory,
  NodeInventory,
  TakeoverPlan,
  Values,
} from "../../../../src/tools/takeover/types.js";

export const NOW_MS = Date.UTC(2026, 5, 1);
export const DAY_MS = 86_400_000;
export const CLUSTER_ID = "Nap71sAAAAAAAAAAAAAAAA";

export const ids = (...numbers: readonly number[]): NodeId[] => numbers.map(nodeId);
export const idOf = (name: string) => uuid(name.padEnd(22, "A"));

export function partition(replicas: readonly number[], more: Partial<KafkaPartition> = {}): KafkaPartition {
  const all = ids(...replicas);
  const plain = { elr: [], lastKnownElr: [], leader: null, leaderEpoch: 5, partitionEpoch: 9, isMoving: false };
  return { replicas: all, isr: all, ...plain, ...more };
}

export function topic(name: string, ...partitions: readonly KafkaPartition[]): KafkaTopic {
  return { name, id: idOf(name), partitions };
}

export function cluster(more: Partial<KafkaCluster> = {}): KafkaCluster {
  return {
    origin: "kraft",
    clusterId: CLUSTER_ID,
    version: "4.3",
    rank: [3, 100n],
    voters: [],
    brokers: [],
    topics: [topic("orders", partition([1]))],
    kept: [],
    nextProducerId: 1000n,
    refusals: [],
    notes: [],
    ...more,
  };
}

export function log(name: string, more: Partial<LogInventory> = {}): LogInventory {
  return {
    topic: name,
    partition: 0,
    topicId: idOf(name),
    start: 0,
    end: 100,
    lastEpoch: 5,
    highestEpoch: more.lastEpoch ?? 5,
    highestProducerId: -1n,
    bytes: 1024,
    segments: [{ base: 0, bytes: 1024, newestMs: NOW_MS }],
    openTransactions: [],
    ...more,
  };
}

export interface NodeOptions extends Partial<NodeInventory> {
  /** Defaults to one log for each of the node's replicas. */
  readonly logs?: readonly LogInventory[];
  readonly stoppedCleanly?: boolean;
  readonly activeMs?: number;
  readonly kafka?: Values;
  /** The node's settings. Defaults to Kafka's settings. */
  readonly node?: Values;
}

export function survey(id: number, of: KafkaCluster, options: NodeOptions = {}): NodeInventory {
  const own = of.topics.flatMap(({ name, id: topicId, partitions }) =>
    partitions.flatMap(({ replicas }, index) =>
      replicas.includes(nodeId(id)) ? [log(name, { partition: index, topicId })] : [],
    ),
  );
  const { logs = own, stoppedCleanly = true, activeMs = NOW_MS, kafka = {}, node = kafka, ...more } = options;
  const identity = { nodeId: nodeId(id), clusterId: CLUSTER_ID, refusals: [], notes: [] };
  return {
    ...identity,
    roles: { broker: true, controller: true },
    voters: ids(id),
    voterAddresses: addresses(...(more.voters ?? [id])),
    wasVoter: of.origin === "kraft",
    cluster: of,
    settings: comparedSettings(kafka, node),
    folders: [{ ...identity, path: "/data", stoppedCleanly, activeMs, logs }],
    ...more,
  };
}

/** The nodes 1, 2 and 3, all voters. */
export function three(of: KafkaCluster, each: Readonly<Record<number, NodeOptions>> = {}): NodeInventory[] {
  return [1, 2, 3].map((id) => survey(id, of, { voters: ids(1, 2, 3), ...each[id] }));
}

export function decide(surveys: readonly NodeInventory[], options: Partial<PlanOptions> = {}) {
  return decidePlan(surveys, { without: [], nowMs: NOW_MS, ...options });
}

export function planOf(surveys: readonly NodeInventory[], options: Partial<PlanOptions> = {}): TakeoverPlan {
  const { plan, rejections: refusals } = decide(surveys, options);
  if (plan === null) throw new Error(refusals.map(({ message }) => message).join("\n"));
  return plan;
}

export function codesOf(surveys: readonly NodeInventory[], options: Partial<PlanOptions> = {}): string[] {
  return decide(surveys, options).rejections.map(({ code }) => code);
}

export function kept(type: ConfigEntry["type"], name: string, values: Values): ConfigEntry {
  return { type, name, values };
}

export function storedIn(plan: TakeoverPlan, type: ConfigEntry["type"], name: string): Values {
  return plan.kept.find((entry) => entry.type === type && entry.name === name)?.values ?? {};
}

export function addresses(...voters: readonly number[]): readonly string[] {
  return voters.map((id) => `${id}@node-${id}:9093`);
}
