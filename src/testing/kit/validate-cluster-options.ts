/**
 * Validates test cluster options. Most tests are plain JavaScript, where a misspelled option would be silently ignored.
 */
import { didYouMean } from "../../platform/base/similar-names.js";
import { TOPIC_SETTINGS, topicSetting } from "../../controller/metadata/topic-settings.js";
import type { Settings, TestClusterOptions } from "./types.js";

const OPTIONS: readonly string[] = [
  "nodes",
  "from",
  "topics",
  "settings",
  "clock",
  "users",
  "protocol",
  "schemas",
  "schemasPort",
  "port",
  "host",
  "advertised",
  "log",
];
const TOPIC_OPTIONS: readonly string[] = ["partitions", "replicas", "config"];
const PROTOCOLS: readonly string[] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
const NODES_MAX = 9;
const PARTITIONS_MAX = 10_000;

/** @throws TypeError, RangeError */
export function checkOptions(options: TestClusterOptions): void {
  checkNames("startTestCluster", options, OPTIONS);
  const { nodes = 1, topics = {}, settings = {}, users = {}, clock, protocol, port, log } = options;
  checkWhole("nodes", nodes, 1, NODES_MAX);
  if (port !== undefined) checkWhole("port", port, 1, 65_536 - nodes);
  if (typeof (options.schemas ?? false) !== "boolean") throw new TypeError("schemas: must be true or false");
  if (options.schemasPort !== undefined) checkWhole("schemasPort", options.schemasPort, 1, 65_535);
  checkAddresses(options, nodes);
  checkOneOf("clock", clock, ["real", "manual"]);
  checkOneOf("protocol", protocol, PROTOCOLS);
  if (log !== undefined && typeof log !== "function")
    throw new TypeError("log: must be a function, such as console.log");
  const paths: readonly unknown[] = options.from === undefined ? [""] : [options.from].flat();
  if (paths.length === 0 || paths.some((path) => typeof path !== "string"))
    throw new TypeError('from: must be the path of a file or a directory, as in "cluster.yaml", or a list of paths');
  checkSettings("settings", settings, '{ "auto.create.topics.enable": false }');
  checkTopics(topics, nodes);
  checkObject("users", users, '{ alice: "secret" }');
  for (const [name, password] of Object.entries(users))
    if (name === "" || typeof password !== "string" || password === "")
      throw new TypeError(`users: ${JSON.stringify(name)} requires a name and a password, as in { alice: "secret" }`);
  if (options.users !== undefined && protocol?.startsWith("SASL_") === false)
    throw new TypeError(`users: protocol ${protocol} has no password authentication: use SASL_PLAINTEXT or SASL_SSL`);
}

function checkAddresses({ host, advertised }: TestClusterOptions, nodes: number): void {
  if (host !== undefined && (typeof host !== "string" || !/^[\w.:-]+$/.test(host)))
    throw new TypeError(`host: ${shown(host)} is not an address of this machine, such as "0.0.0.0"`);
  const isAddress = (one: unknown) => typeof one === "string" && /^([\w.-]+|\[[\da-f:.]+\]):[1-9]\d*$/i.test(one);
  if (advertised === undefined) return;
  if (!Array.isArray(advertised) || advertised.length !== nodes || !advertised.every(isAddress))
    throw new TypeError(`advertised: must be a list with one "host:port" for each broker (${nodes} in this cluster)`);
}

export function checkTopics(topics: NonNullable<TestClusterOptions["topics"]>, nodes: number): void {
  checkObject("topics", topics, "{ orders: { partitions: 6 } }");
  for (const [name, topic] of Object.entries(topics)) {
    checkObject(`topics.${name}`, topic, "{ orders: { partitions: 6 } }");
    checkNames(`topics.${name}`, topic, TOPIC_OPTIONS);
    if (Number(topic.replicas) > nodes)
      throw new RangeError(`topics.${name}.replicas: ${topic.replicas} replicas exceed the number of nodes (${nodes})`);
    if (topic.partitions !== undefined) checkWhole(`topics.${name}.partitions`, topic.partitions, 1, PARTITIONS_MAX);
    if (topic.replicas !== undefined) checkWhole(`topics.${name}.replicas`, topic.replicas, 1, nodes);
    checkSettings(`topics.${name}.config`, topic.config, '{ "cleanup.policy": "compact" }');
    const unknown = Object.keys(topic.config ?? {}).find((setting) => topicSetting(setting) === null);
    const known = TOPIC_SETTINGS.map((setting) => setting.name);
    if (unknown !== undefined)
      throw new TypeError(`topics.${name}.config: unknown setting ${unknown}${alternatives(unknown, known)}`);
  }
}

export function checkNames(what: string, given: object, known: readonly string[]): void {
  checkObject(what, given, `{ ${known[0]}: … }`);
  for (const name of Object.keys(given))
    if (!known.includes(name)) throw new TypeError(`${what}: unknown option ${name}${alternatives(name, known)}`);
}

export function checkWhole(what: string, given: number, min: number, max: number): void {
  if (!Number.isInteger(given) || given < min || given > max)
    throw new RangeError(`${what}: ${shown(given)} is not a whole number from ${min} to ${max}`);
}

export function checkOneOf(what: string, given: string | undefined, known: readonly string[]): void {
  if (given !== undefined && !known.includes(given))
    throw new RangeError(`${what}: ${shown(given)} is not one of ${known.map(shown).join(", ")}`);
}

/** Returns the suffix of an "unknown X" error: the closest known name, or a list of the known names. */
export function alternatives(name: string, known: readonly string[]): string {
  const isListed = known.length > 0 && known.length <= 10;
  const list = isListed ? `; available: ${known.join(", ")}` : "";
  return didYouMean(String(name), known) || list;
}

function checkSettings(what: string, given: Settings = {}, example: string): void {
  checkObject(what, given, example);
  for (const [name, value] of Object.entries(given))
    if (!["string", "number", "boolean"].includes(typeof value))
      throw new TypeError(`${what}: ${name} is ${shown(value)}: use a string, a number, true or false`);
}

function checkObject(what: string, given: unknown, example: string): void {
  if (Object.prototype.toString.call(given) !== "[object Object]")
    throw new TypeError(`${what}: must be an object, as in ${example}`);
}

const shown = (value: unknown): string => (typeof value === "string" ? JSON.stringify(value) : String(value));

/** The cluster file in the `from` option is invalid, or could not be applied. */
export class ClusterFileError extends Error {
  constructor(readonly problems: string) {
    super(`from: ${problems}`);
  }
}
