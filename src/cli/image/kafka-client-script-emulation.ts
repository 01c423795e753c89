/**
 * Emulations of Kafka's client scripts. Lists, offsets and records use Kafka's output format; other output does not.
 */
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { commaList } from "../../platform/format/lists.js";
import { ITERATIONS } from "../../protocol/security/scram.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { CurrentBroker } from "../../client/cluster/current-broker.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { retryFor } from "../../client/cluster/retry.js";
import * as topics from "../../tools/cluster/topics.js";
import { type ClusterOptions, connectOptionsOf, runUnconnected, inWorld } from "../run-cluster-command.js";
import { addresses, INT32_MAX, wholeNumber } from "../../tools/common/parse-option-values.js";
import { confirmation } from "../output/confirm.js";
import { openClientFile } from "../connect/apply-client-config-file.js";
import { containerBroker } from "../connect/container-default-broker.js";
import { note } from "../output/stderr-messages.js";
import { CONSOLE_CONSUMER, consumerOptions } from "./console-consumer.js";
import { GET_OFFSETS, getOffsets } from "./get-offsets.js";
import {
  ACLS,
  CONFIGS,
  CONSOLE_PRODUCER,
  CONSUMER_GROUPS,
  LEADER_ELECTION,
  type Script,
} from "./kafka-script-translations.js";
import { insteadOfZooKeeper, type Syntax, ToolArguments } from "./tool-arguments.js";

/** The same connection timeout as in Kafka's tools, which scripts rely on to wait for a broker. */
const WAIT_MS = 60_000;
const RETRY_MS = 200;

const SERVERS: readonly string[] = ["bootstrap-server", "broker-list", "b"];
const FILES: readonly string[] = ["command-config", "producer.config", "consumer.config", "c"];

const read = (given: readonly string[], syntax: Syntax) =>
  new ToolArguments(given, { ...syntax, common: [...SERVERS, ...FILES, "zookeeper"] });

function clusterOf(line: ToolArguments, defaultFile?: string): ClusterOptions {
  const zookeeper = line.one("zookeeper");
  if (zookeeper !== undefined) note(insteadOfZooKeeper(zookeeper, line.one(...SERVERS), environment()));
  const [file, local] = [line.one(...FILES) ?? defaultFile, containerBroker() ?? "localhost:9092"];
  const config = file === undefined ? undefined : { commandConfig: file, clientFile: openClientFile(file) };
  const servers = line.one(...SERVERS) ?? config?.clientFile.bootstrap(local) ?? local;
  const bootstrap = servers.replace(/\w+:\/\//g, "").replace(/(^|,):/g, "$1localhost:");
  return { bootstrap, ...config };
}

/** @param run returns the output, and is retried while it throws Retriable */
function onBroker(line: ToolArguments, run: (client: KafkaClient) => Promise<string>, forMs = WAIT_MS): Promise<void> {
  return runUnconnected(clusterOf(line), ({ clock }, connect) =>
    retryFor(clock, { forMs, everyMs: RETRY_MS }, async () => {
      const broker = new CurrentBroker(await connect(), []);
      try {
        await broker.require();
        return { text: await run(broker.client), data: null };
      } finally {
        broker.client.close();
      }
    }),
  );
}

const positive = (text: string | undefined) => (text === undefined ? -1 : wholeNumber(text, [1, INT32_MAX]));

export function kafkaTopics(given: readonly string[]): Promise<void> {
  const line = read(given, {
    valued: ["topic", "partitions", "replication-factor", "config"],
    flags: ["list", "create", "describe", "delete", "alter", "if-not-exists", "if-exists", "exclude-internal"],
    instead: "kontiki topics",
  });
  const action = line.action("list", "create", "describe", "delete", "alter");
  if (action === "alter") line.allowOnly(action, "topic", "partitions", "if-exists");
  if (action === "alter") line.required("partitions");
  if (action !== "list" && action !== "describe") line.required("topic");
  const name = line.topicName();
  const size = { partitions: positive(line.one("partitions")), replicas: positive(line.one("replication-factor")) };
  return onBroker(line, async (client) => {
    const names = (await client.metadata(null)).topics
      .filter((one) => !(one.isInternal && line.has("exclude-internal")))
      .map((one) => one.name ?? "")
      .filter((one) => name === undefined || one === name)
      .sort();
    if (action === "list") return names.join("\n");
    if (line.has(names.length === 0 ? "if-exists" : "if-not-exists")) return "";
    if (name !== undefined && action === "create") {
      await topics.createTopic(client, name, { ...size, configs: line.pairs("config") });
      return `Created topic ${name}.`;
    }
    if (name !== undefined && names.length === 0) throw new UserError(`topic ${name} does not exist`);
    if (name !== undefined && action === "alter") {
      const { alterAfterAsking } = await import("../../tools/apply/confirm-topic-change.js");
      return (
        await alterAfterAsking(
          client,
          name,
          { partitions: size.partitions },
          { dryRun: false, ask: confirmation(true) },
        )
      ).text;
    }
    const each = action === "delete" ? topics.deleteTopic : topics.describeTopic;
    return (await Promise.all(names.map((one) => each(client, one)))).map(({ text }) => text).join("\n");
  });
}

/**
 * Emulates the usual health checks: `kafka-broker-api-versions`, `kafka-cluster cluster-id` and `kafka-metadata-quorum
 * describe --status`.
 */
export function kafkaProbe(given: readonly string[]): Promise<void> {
  const line = read(given, { valued: [], flags: ["status"], instead: "kontiki status" });
  const other = line.words.find((word) => word !== "cluster-id" && word !== "describe");
  if (other !== undefined) throw line.unsupported(other);
  return onBroker(line, (client) => describeBrokers(client, 1));
}

/** Confluent's `cub kafka-ready BROKERS SECONDS`. */
export function cub(given: readonly string[]): Promise<void> {
  const line = read(given, { valued: [], instead: "kontiki status" });
  const [action, brokers, seconds] = line.words;
  if (action !== "kafka-ready" || seconds === undefined) throw line.unsupported(action);
  return onBroker(line, (client) => describeBrokers(client, positive(brokers)), positive(seconds) * 1_000);
}

async function describeBrokers(client: KafkaClient, min: number): Promise<string> {
  const { brokers, clusterId } = await client.metadata([]);
  if (brokers.length < min) throw new Retriable(`${brokers.length} of ${min} brokers are up`);
  const lines = brokers.map((one) => `${addressText(one)} (id: ${one.nodeId} rack: ${one.rack})`);
  return [`Cluster ID: ${clusterId}`, ...lines].join("\n");
}

export async function kafkaConfigs(given: readonly string[]): Promise<void> {
  const line = read(given, CONFIGS.syntax);
  const added = line.one("add-config") ?? "";
  if (line.one("entity-type") !== "users" || !added.startsWith("SCRAM")) return runScript(CONFIGS, given);
  line.allowOnly("alter", "entity-type", "entity-name", "add-config");
  const [{ readScram }, users] = await Promise.all([
    import("./start-script-emulation.js"),
    import("../../tools/access/users.js"),
  ]);
  const [name, credentials] = [line.required("entity-name"), added.split(/(?<=\]),/).map(readScram)];
  return onBroker(line, async (client) => {
    for (const { mechanism, fields } of credentials) {
      const iterations = wholeNumber(fields.get("iterations") ?? `${ITERATIONS.min}`, [ITERATIONS.min, ITERATIONS.max]);
      const password = () => Promise.resolve(fields.get("password") ?? "");
      await users.setPassword(client, name, { user: "any", mechanism, iterations, password });
    }
    return `Completed updating config for user ${name}.`;
  });
}

export const consoleProducer = (given: readonly string[]): Promise<void> => runScript(CONSOLE_PRODUCER, given);
export const leaderElection = (given: readonly string[]): Promise<void> => runScript(LEADER_ELECTION, given);
export const kafkaAcls = (given: readonly string[]): Promise<void> => runScript(ACLS, given);

export function kafkaGetOffsets(given: readonly string[]): Promise<void> {
  const line = read(given, GET_OFFSETS);
  return onBroker(line, getOffsets(line));
}

export async function consumerGroups(given: readonly string[]): Promise<void> {
  const line = read(given, CONSUMER_GROUPS.syntax);
  const words = CONSUMER_GROUPS.words(line);
  if (words.includes("--dry-run") && !line.has("dry-run")) note("this is a dry run: --execute changes the offsets");
  if (!line.has("list") || line.has("state")) return runCommand(line, words);
  const { allGroups } = await import("../../tools/groups/list-and-describe.js");
  return onBroker(line, async (client) => {
    const { groups, silence } = await allGroups(client);
    if (silence !== null) throw new Retriable(silence);
    return groups.flatMap(({ group, type }) => (type === "classic" || type === "consumer" ? group : [])).join("\n");
  });
}

export async function consoleConsumer(given: readonly string[]): Promise<void> {
  const line = read(given, CONSOLE_CONSUMER);
  const { runConsume } = await import("../command-runners/consume.js");
  const cluster = clusterOf(line, environment()["KONTIKI_COMMAND_CONFIG"]);
  const file = line.one(...FILES) === undefined ? undefined : cluster.clientFile;
  const options = consumerOptions(line, file?.values ?? new Map(), note);
  await runConsume(commaList(line.required("topic")), { ...options, ...(await reachableCluster(cluster)) });
}

function runScript(script: Script, given: readonly string[]): Promise<void> {
  const line = read(given, script.syntax);
  return runCommand(line, script.words(line));
}

async function runCommand(line: ToolArguments, words: readonly string[]): Promise<void> {
  const [{ makeProgram }, { inOurWords }] = await Promise.all([
    import("../program.js"),
    import("../kafka-tool-compat/translate.js"),
  ]);
  const program = makeProgram();
  const ours = inOurWords(program, words);
  const cluster = clusterOf(line, environment()["KONTIKI_COMMAND_CONFIG"]);
  const { bootstrap, commandConfig, clientFile } = await reachableCluster(cluster);
  program.hook("preAction", (_, command) => void command.setOptionValue("clientFile", clientFile));
  const login = commandConfig === undefined ? [] : ["--command-config", commandConfig];
  const end = ours.includes("--") ? ours.lastIndexOf("--") : ours.length;
  await program.parseAsync(ours.toSpliced(end, 0, "--bootstrap", bootstrap, ...login), { from: "user" });
}

/** Waits for a broker, as Kafka's tools do. */
async function reachableCluster(cluster: ClusterOptions): Promise<ClusterOptions> {
  await inWorld(async (world) => {
    const connectOptions = connectOptionsOf(world, cluster);
    const connect = () => KafkaClient.connect(connectOptions, addresses(cluster.bootstrap), WAIT_MS);
    (await retryFor(world.clock, { forMs: WAIT_MS, everyMs: RETRY_MS }, connect)).close();
  });
  return cluster;
}
