/** The support bundle's per-node sections: versions, metrics and settings. */
import { thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { sizeText } from "../../platform/format/sizes.js";
import { machineFacts, runtimeVersion } from "../../platform/host/process/benchmark-machine-specs.js";
import { describeMetrics, type Metric } from "../../client/admin/broker-diagnostics-and-unregister.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { canDescribeCluster, describeCluster } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import { errorOf, grantAdvice, rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { VERSION } from "../../client/connection/version.js";
import { shownValue } from "./redact-secrets.js";
import { type Asking, type Content, eachInTime } from "./section-collection-helpers.js";

const SERIES_MAX = 25;

export interface Node {
  readonly id: number;
  /** Null for a controller-only node. */
  readonly address: Address | null;
}

/** Includes fenced brokers, which may still respond. */
export async function brokersOf(client: KafkaClient): Promise<readonly Node[]> {
  const state = await client.reportedState();
  if (state?.isServing === false) return [{ id: state.nodeId, address: client.address }];
  const brokers = canDescribeCluster(client)
    ? (await describeCluster(client)).cluster.brokers.map((broker) => ({ ...broker, nodeId: broker.brokerId }))
    : (await client.metadata([])).brokers;
  return brokers.map(({ nodeId: id, host, port }) => ({ id, address: { host, port } }));
}

/** Checks the permission up front, because otherwise every broker would log a denied request. @throws UserError */
async function requireRight(client: KafkaClient): Promise<void> {
  if (await client.may("describe-configs")) return;
  const advice = grantAdvice(permissionOn(client, "cluster", "describe", "describe-configs"));
  throw new UserError(`this user is not authorized to describe the cluster and its settings${advice}`);
}

export type Reports = Awaited<ReturnType<typeof reportsOf>>;

export async function reportsOf(asking: Asking, nodes: readonly Node[]) {
  await asking.connected(requireRight);
  return eachInTime(
    asking,
    nodes,
    ({ id }) => `node ${id}`,
    ({ id, address }) =>
      asking.connected(async (client) => {
        const response = await describeMetrics(client, { nodeId: id, seriesMax: SERIES_MAX });
        if (response === null)
          throw new UserError("the broker runs an older build or Apache Kafka, and does not report node details");
        const rejection = hasFailed(response) ? rejectionOf("refused", response) : null;
        if (rejection !== null) throw new UserError(response.message ?? rejection.message, rejection.fault);
        return { node: id, ...response, metrics: response.metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
      }, address ?? undefined),
  );
}

/** @param features the cluster's finalized feature levels */
export function versionsContent({ found, missing }: Reports, features: ReadonlyMap<string, number>): Content {
  const nodes = found.map(({ node, version, runtime, system, cores, memoryMb }) => {
    return { node, version, runtime, system, cores, memoryMb };
  });
  const command = { version: VERSION, runtime: runtimeVersion(), ...machineFacts() };
  const rows = [...nodes, { node: "this command", ...command }].map((one) => [
    String(one.node),
    one.version,
    one.runtime,
    one.system,
    one.cores,
    { figure: sizeText(one.memoryMb * 2 ** 20) },
  ]);
  const levels = [...features].map(([name, level]) => `${name} ${level}`);
  const text = [
    table(["NODE", "KONTIKI", "NODE.JS", "SYSTEM", "CORES", "MEMORY"], rows),
    ...(levels.length === 0 ? [] : ["", `features: ${levels.join(", ")}`]),
  ].join("\n");
  return { text, data: { nodes, command, features: Object.fromEntries(features) }, missing };
}

export function metricsContent({ found, missing }: Reports): Content {
  const linesOf = ({ name, count, series }: Metric) => [
    ...series.map(({ labels, value }) => `${name}${labels} ${value}`),
    ...(count > series.length ? [`# ${name}: the largest ${series.length} of ${thousands(count)} series`] : []),
  ];
  const text = found.map(({ node, metrics }) => [`# node ${node}`, ...metrics.flatMap(linesOf)].join("\n"));
  return { text: text.join("\n\n"), data: found.map(({ node, metrics }) => ({ node, metrics })), missing };
}

export async function settingsContent(asking: Asking, nodes: readonly Node[]): Promise<Content> {
  await asking.connected(requireRight);
  const { found, missing } = await eachInTime(
    asking,
    nodes,
    ({ id }) => `node ${id}`,
    async ({ id, address }) => {
      if (address === null) throw new UserError("a controller-only node does not report its settings");
      return asking.connected((client) => settingsOf(client, id), address);
    },
  );
  const same = groupBy(found.flat(), ({ name, source, value }) => JSON.stringify([name, source, value]));
  const settings = [...same.values()]
    .flatMap(([first, ...others]) => {
      if (first === undefined) return [];
      const { name, source, value } = first;
      return [{ name, source, value, brokers: [first, ...others].map((one) => one.broker) }];
    })
    .sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  const rows = settings.map(({ name, source, value, brokers }) => {
    const isOnAll = brokers.length === nodes.filter((one) => one.address !== null).length;
    return [name, isOnAll ? "all" : brokers.join(","), source, value];
  });
  const text = rows.length === 0 ? "" : table(["SETTING", "BROKERS", "FROM", "VALUE"], rows);
  return { text, data: settings, missing };
}

async function settingsOf(client: KafkaClient, broker: number) {
  const [described] = await describeConfigs(client, "broker", [String(broker)]);
  if (hasFailed(described)) throw errorOf("its settings", described);
  return described.configs
    .filter(({ source }) => source !== "default")
    .map((config) => ({ broker, name: config.name, source: config.source, value: shownValue(config) }));
}
