/** What each node has to say itself: its build, its metrics and its settings. */
import { thousands } from "../../platform/base/counted.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/table.js";
import { VERSION } from "../../client/connection/version.js";
import { machineFacts, runtimeVersion } from "../../platform/host/process/machine-facts.js";
import { DescribeMetricsRequest, DescribeMetricsResponse } from "../../protocol/wire/internal/describe-metrics.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import { DescribeClusterRequest, DescribeClusterResponse } from "../../protocol/wire/messages/60-describe-cluster.js";
import { allowedBy, errorOf } from "../../client/cluster/missing-right.js";
import type { Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { BROKER } from "../cluster/settings.js";
import { sizeText } from "../../platform/format/sizes.js";
import { shownValue } from "./secrets.js";
import { type Asking, type Content, eachInTime } from "./section.js";

const SERIES_MAX = 25;
/** Where a setting comes from, as DescribeConfigs numbers it. Defaults are left out. */
const SOURCES: { readonly [source: number]: string } = { 2: "broker", 3: "cluster", 4: "file" };
const DEFAULT = 5;

export interface Node {
  readonly id: number;
  /** Null for a controller without a broker. */
  readonly address: Address | null;
}

/** Those that are fenced too: they may still answer. */
export async function brokersOf(client: KafkaClient): Promise<readonly Node[]> {
  const state = await client.reportedState();
  if (state?.isServing === false) return [{ id: state.nodeId, address: client.address }];
  const brokers = client.speaks(DescribeClusterRequest)
    ? (
        await client.ask(DescribeClusterRequest, DescribeClusterResponse, (version) =>
          version >= 2 ? { includeFencedBrokers: true } : {},
        )
      ).brokers.map((one) => ({ ...one, nodeId: one.brokerId }))
    : (await client.metadata([])).brokers;
  return brokers.map(({ nodeId: id, host, port }) => ({ id, address: { host, port } }));
}

/** Checked first, or each broker would log a denied request. @throws UserError */
async function requireRight(client: KafkaClient): Promise<void> {
  if (await client.may("describe-configs")) return;
  const advice = allowedBy("--cluster --operation describe --operation describe-configs");
  throw new UserError(`this user may not describe the cluster and its settings${advice}`);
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
        const request = { nodeId: id, seriesMax: SERIES_MAX };
        const answer = await client.askOwn(DescribeMetricsRequest, DescribeMetricsResponse, request);
        if (answer === null) throw new UserError("the broker runs an older build or Apache Kafka, which do not tell");
        if (answer.errorCode !== 0) throw new UserError(answer.errorMessage ?? errorOf("refused", answer).message);
        return { node: id, ...answer, metrics: answer.metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
      }, address ?? undefined),
  );
}

/** @param features the cluster's finalized levels */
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
  const linesOf = ({ name, count, series }: DescribeMetricsResponse["metrics"][number]) => [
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
      if (address === null) throw new UserError("a controller without a broker does not describe its settings");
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
  const { results } = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: [{ resourceType: BROKER, resourceName: String(broker), configurationKeys: null }],
  });
  const [result = { errorCode: -1, configs: [] }] = results;
  if (result.errorCode !== 0) throw errorOf("its settings", result);
  return result.configs
    .filter(({ configSource }) => configSource !== DEFAULT)
    .map((one) => ({ broker, name: one.name, source: SOURCES[one.configSource] ?? "other", value: shownValue(one) }));
}
