/** Collects the inputs of the production checklist. A value that cannot be read is null, and never counts as passed. */
import { describeMetrics, type NodeMetrics } from "../../client/admin/broker-diagnostics-and-unregister.js";
import { configValues, type ConfigValues, valuesOf } from "../../client/admin/configs.js";
import { hasQuorum } from "../../client/admin/quorum.js";
import { createTopics, describeMetadata } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { RackSpread } from "../../platform/base/rack-spread.js";
import { check, type CheckReport } from "../cluster/check-connectivity.js";
import { type NodePlacement, nodePlacement } from "../cluster/node-placement.js";
import { MIN_ISR } from "../cluster/overridden-settings.js";
import { UNDER_PRESSURE, visibleConfigs } from "../cluster/fetch-broker-configs.js";
import { status, type StatusReport } from "../cluster/status.js";
import { askQuorum } from "../voters/await-quorum-leader.js";

export const DURABLE = "kontiki.acks.durable";
export const UNCLEAN = "unclean.leader.election.enable";
/** A topic name used only in probe requests. The topic is never created. */
const PROBE_TOPIC = "kontiki-production-check";

export interface ProductionFacts {
  readonly status: StatusReport;
  readonly check: CheckReport;
  readonly brokers: readonly { readonly id: number; readonly settings: ConfigValues | null }[];
  readonly voters: readonly { readonly id: number; readonly host: string | null }[] | "zookeeper" | null;
  /** Brokers and dedicated controllers. */
  readonly hosts: readonly { readonly id: number; readonly host: HostFacts | null }[];
  readonly topics: readonly TopicFacts[];
  /** Whether the user may describe the cluster and all topics. */
  readonly seesEverything: boolean;
  /** The replication factor of a new topic. It depends on the controller's configuration, which no API exposes. */
  readonly newTopicReplicas: number | null;
}

export interface HostFacts extends Pick<NodeMetrics, "version" | "runtime" | "system"> {
  readonly openFilesMax: number | null;
  readonly placement: NodePlacement | null;
}

export interface TopicFacts {
  readonly name: string;
  /** The lowest replica count of its partitions. */
  readonly replicas: number;
  /** The lowest number of racks that one of its partitions spans. */
  readonly racks: number;
  readonly settings: ConfigValues | null;
}

export async function readFacts(cluster: ClusterClient, note: (text: string) => void): Promise<ProductionFacts> {
  const client = cluster.first;
  const health = (await status(client, { all: false, note })).data;
  const connectivity = (await check(client)).data;
  const { clients } = await cluster.everyBroker();
  const brokerIds = health.brokers.map(({ id }) => id);
  const brokers = await concurrentFlatMap(brokerIds, async (id) => {
    const broker = clients.get(id);
    const configs = broker === undefined ? [] : await visibleConfigs(broker, id);
    return [{ id, settings: configs.length === 0 ? null : valuesOf(configs) }];
  });
  const voters = await readVoters(client);
  const topics = await readTopics(client, new RackSpread(health.brokers));
  // Only a wildcard ACL or a super user would cover this name.
  const [probe] = (await describeMetadata(client, [PROBE_TOPIC])).topics;
  const seesEverything = probe?.error !== "TOPIC_AUTHORIZATION_FAILED" && (await client.may("describe"));
  const newTopicReplicas = voters === null ? null : await nullOnError(readNewTopicReplicas(client));
  const voterIds = voters === "zookeeper" ? [] : (voters ?? []).map(({ id }) => id);
  // This comes last, because a broker that does not know the request closes the connection.
  const hosts = await concurrentFlatMap(new Set([...brokerIds, ...voterIds]), async (id) => {
    const via = brokerIds.includes(id) ? clients.get(id) : client;
    return [{ id, host: via === undefined ? null : await nullOnError(readHost(via, id)) }];
  });
  return { status: health, check: connectivity, brokers, voters, hosts, topics, seesEverything, newTopicReplicas };
}

async function readVoters(client: KafkaClient): Promise<ProductionFacts["voters"]> {
  if (!hasQuorum(client)) return "zookeeper";
  const response = await nullOnError(askQuorum(client));
  if (response?.kind !== "led") return null;
  const { voters, listeners } = response.quorum;
  return voters.map(({ id }) => ({ id, host: listeners.get(id)?.[0]?.host ?? null }));
}

async function readTopics(client: KafkaClient, racks: RackSpread): Promise<readonly TopicFacts[]> {
  const { topics } = await describeMetadata(client, null, "with-rights");
  const readable = topics.filter(({ rights }) => isAuthorized(rights, "describe-configs")).map(({ name }) => name);
  const values = await configValues(client, "topic", readable, [MIN_ISR, DURABLE, UNCLEAN, UNDER_PRESSURE]);
  const racksOf = (replicas: readonly number[]) => new Set(replicas.flatMap((id) => racks.of(id) ?? [])).size;
  return topics.map(({ name, partitions }) => ({
    name,
    replicas: partitions.reduce((min, { replicas }) => Math.min(min, replicas.length), Infinity),
    racks: partitions.reduce((min, { replicas }) => Math.min(min, racksOf(replicas)), Infinity),
    settings: values.get(name)?.size ? (values.get(name) ?? null) : null,
  }));
}

async function readNewTopicReplicas(client: KafkaClient): Promise<number | null> {
  if (!(await client.may("describe-configs"))) return null;
  const [topic] = await createTopics(client, [{ name: PROBE_TOPIC }], { validateOnly: true });
  return topic.error === "NONE" && topic.replicas > 0 ? topic.replicas : null;
}

async function readHost(broker: KafkaClient, nodeId: number): Promise<HostFacts | null> {
  if (!(await broker.may("describe-configs"))) return null;
  const report = await describeMetrics(broker, { nodeId, seriesMax: 1 });
  if (report?.error !== "NONE") return null;
  const { version, runtime, system, metrics } = report;
  const openFilesMax = metrics.find(({ name }) => name === "process_max_fds")?.series[0]?.value ?? null;
  return { version, runtime, system, openFilesMax, placement: nodePlacement(report) };
}
