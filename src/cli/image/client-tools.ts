/** Stand-ins for Kafka's tools, as far as health checks and containers that create topics use them. Exit codes are Kafka's; of the output only lists of topics are. */
import { environment } from "../../platform/host/process/process.js";
import { ITERATIONS } from "../../protocol/security/scram.js";
import { addressText } from "../../platform/world/address.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { retryFor } from "../../client/cluster/retry.js";
import * as topics from "../../tools/cluster/topics.js";
import { Command, configureHelp } from "../command-line.js";
import { type ClusterOptions, runUnconnected } from "../run-command.js";
import { INT32_MOST, wholeNumber } from "../../tools/common/input-values.js";
import { note } from "../output/note.js";
import { insteadOfZooKeeper, type Syntax, ToolArguments } from "./tool-arguments.js";

/** As Kafka's tools: scripts rely on it to wait for a broker. */
const WAIT_MS = 60_000;
const RETRY_MS = 200;

const SERVERS: readonly string[] = ["bootstrap-server", "broker-list", "b"];
const FILES: readonly string[] = ["command-config", "producer.config", "consumer.config", "c"];

const read = (given: readonly string[], syntax: Syntax) =>
  new ToolArguments(given, { ...syntax, valued: [...syntax.valued, ...SERVERS, ...FILES, "zookeeper"] });

function clusterOf(line: ToolArguments): ClusterOptions {
  const zookeeper = line.one("zookeeper");
  if (zookeeper !== undefined) note(insteadOfZooKeeper(zookeeper, line.one(...SERVERS), environment()));
  const [servers = "localhost:9092", file] = [line.one(...SERVERS), line.one(...FILES)];
  const bootstrap = servers.replace(/\w+:\/\//g, "").replace(/(^|,):/g, "$1localhost:");
  return { bootstrap, ...(file === undefined ? {} : { commandConfig: file }) };
}

/** @param run  is repeated while it throws Retriable; returns the output */
function onBroker(line: ToolArguments, run: (client: KafkaClient) => Promise<string>, forMs = WAIT_MS): Promise<void> {
  return runUnconnected(clusterOf(line), ({ clock }, connect) =>
    retryFor(clock, { forMs, everyMs: RETRY_MS }, async () => {
      const client = await connect();
      return { text: await run(client).finally(() => client.close()), data: null };
    }),
  );
}

const positive = (text: string | undefined) => (text === undefined ? -1 : wholeNumber(text, [1, INT32_MOST]));

export function kafkaTopics(given: readonly string[]): Promise<void> {
  const line = read(given, {
    valued: ["topic", "partitions", "replication-factor", "config"],
    flags: ["list", "create", "describe", "delete", "if-not-exists", "if-exists", "exclude-internal"],
    instead: "kontiki topics",
  });
  const action = ["list", "create", "describe", "delete"].find((one) => line.has(one));
  if (action === undefined) throw line.unsupported();
  const name = action === "create" || action === "delete" ? line.required("topic") : line.one("topic");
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
    const each = action === "delete" ? topics.deleteTopic : topics.describeTopic;
    return (await Promise.all(names.map((one) => each(client, one)))).map(({ text }) => text).join("\n");
  });
}

/** `kafka-broker-api-versions`, `kafka-cluster cluster-id`, `kafka-metadata-quorum describe --status`: is a broker there? */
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

async function describeBrokers(client: KafkaClient, least: number): Promise<string> {
  const { brokers, clusterId } = await client.metadata([]);
  if (brokers.length < least) throw new Retriable(`${brokers.length} of ${least} brokers are up`);
  const lines = brokers.map((one) => `${addressText(one)} (id: ${one.nodeId} rack: ${one.rack})`);
  return [`Cluster ID: ${clusterId}`, ...lines].join("\n");
}

/** Only passwords of users. */
export async function kafkaConfigs(given: readonly string[]): Promise<void> {
  const instead = "kontiki topics alter, kontiki users or kontiki quotas";
  const line = read(given, { valued: ["entity-type", "entity-name", "add-config"], flags: ["alter"], instead });
  const added = line.one("add-config") ?? "";
  if (line.one("entity-type") !== "users" || !added.startsWith("SCRAM")) throw line.unsupported();
  const [{ readScram }, users] = await Promise.all([
    import("./start-scripts.js"),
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

export async function consoleProducer(given: readonly string[]): Promise<void> {
  const line = read(given, { valued: ["topic"], instead: "kontiki produce" });
  await runCommand((await import("../commands/produce.js")).produceCommand, line, ["produce"]);
}

export async function consoleConsumer(given: readonly string[]): Promise<void> {
  const line = read(given, {
    valued: ["topic", "max-messages"],
    flags: ["from-beginning"],
    instead: "kontiki consume",
  });
  // The script that this stands for prints bytes.
  const words = ["consume", "--no-decode", "--from", line.has("from-beginning") ? "beginning" : "latest"];
  const most = line.all("max-messages").flatMap((count) => ["--max", count]);
  await runCommand((await import("../commands/consume.js")).consumeCommand, line, [...words, ...most]);
}

async function runCommand(add: (program: Command) => void, line: ToolArguments, words: readonly string[]) {
  const program = configureHelp(new Command("kontiki"));
  add(program);
  const { bootstrap, commandConfig } = clusterOf(line);
  const login = commandConfig === undefined ? [] : ["--command-config", commandConfig];
  await program.parseAsync([...words, line.required("topic"), "--bootstrap", bootstrap, ...login], { from: "user" });
}
