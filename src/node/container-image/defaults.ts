/**
 * Adds defaults for the container image's default command, which without any settings runs a single node. Explicit
 * settings are never changed.
 */
import { FACTOR_SETTINGS } from "../../controller/metadata/default-replication-factor.js";
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import { SettingsError } from "../settings.js";

export type Environment = Readonly<Record<string, string | undefined>>;
export type Values = Map<string, string>;

const MAP = "listener.security.protocol.map";
const VOTERS = "controller.quorum.voters";
const CONTROLLERS = "controller.listener.names";

/** The volume mount points of other Kafka images, each with the corresponding data directory. */
const DATA_DIRECTORIES: readonly (readonly [mount: string, data: string])[] = [
  ["/data", "/data"],
  ["/bitnami/kafka/data", "/bitnami/kafka/data"],
  ["/bitnami/kafka", "/bitnami/kafka/data"],
  ["/bitnami", "/bitnami/kafka/data"],
  ["/var/lib/kafka/data", "/var/lib/kafka/data"],
  ["/var/lib/kafka", "/var/lib/kafka/data"],
  ["/kafka", "/kafka/data"],
  ["/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"],
  ["/tmp/kafka-logs", "/tmp/kafka-logs"],
];

/**
 * Adds the log directory and listeners that Kafka uses in those images.
 * @param mounts the container's mount points
 * @throws SettingsError
 */
export function addDirectories(values: Values, environment: Environment, mounts: readonly string[]): void {
  if (!values.has("log.dir") && !values.has("log.dirs")) values.set("log.dirs", dataDirectory(mounts));
  addClientListeners(values, environment);
}

/** Adds the remaining defaults. Call it after `addDirectories`. */
export function addDefaults(values: Values, environment: Environment): void {
  const fill = (name: string, value: string) => void (values.has(name) || values.set(name, value));
  const hasId = values.has("broker.id") || values.has("node.id"); // a multi-broker cluster must set ids
  if (!hasId) values.set("node.id", "1");
  fill("kontiki.advertise.dialled", "true");
  if (values.has("zookeeper.connect") && !values.has("process.roles")) fill("kontiki.coordination", "zookeeper");
  const hasZooKeeper = values.get("kontiki.coordination")?.trim().toLowerCase() === "zookeeper";
  if (!hasZooKeeper) addQuorum(values);
  // ZooKeeper mode has no voters from which to infer the number of brokers.
  else if ((!hasId || !expectsThree(environment)) && !asksForReplicas(values)) fill("kontiki.brokers.expected", "1");
}

/** Fails instead of guessing between two volumes, because the wrong choice would look like data loss. */
function dataDirectory(mounts: readonly string[]): string {
  const directories = [
    ...new Set(DATA_DIRECTORIES.filter(([mount]) => mounts.includes(mount)).map(([, data]) => data)),
  ];
  if (directories.length > 1)
    throw new SettingsError(
      `volumes are mounted for ${directories.join(" and ")}: set KAFKA_LOG_DIRS to the directory to use`,
    );
  return directories[0] ?? "/data";
}

/** Confluent's image derives the listeners from the advertised ones; wurstmeister's has variables for host and port. */
function addClientListeners(values: Values, environment: Environment): void {
  const [host, shownPort, ownPort] = ["ADVERTISED_HOST_NAME", "ADVERTISED_PORT", "PORT"].map(
    (name) => environment[`KAFKA_${name}`]?.trim() ?? "",
  );
  const port = /^\d+$/.test(ownPort ?? "") ? ownPort : "9092"; // Kubernetes sets KAFKA_PORT to a service's URL
  const advertised = listOf(values.get("advertised.listeners") ?? "");
  if (!values.has("listeners")) {
    const derived = advertised.map((one) => one.replace(/:\/\/.*:/, "://:"));
    values.set("listeners", derived.join(",") || `PLAINTEXT://:${port}`);
  }
  if (advertised.length === 0 && (host || shownPort))
    values.set("advertised.listeners", `PLAINTEXT://${host}:${shownPort || port}`);
}

/**
 * Adds a loopback-only single-node quorum, unless a quorum or controller listener is configured. A node with an
 * explicit controller listener may have peers, so it must list the voters.
 */
function addQuorum(values: Values): void {
  if (!values.has("process.roles")) values.set("process.roles", "broker,controller");
  if (!values.has(CONTROLLERS)) values.set(CONTROLLERS, "CONTROLLER");
  const name = listOf(values.get(CONTROLLERS) ?? "")[0] ?? "";
  const listeners = listOf(values.get("listeners") ?? "");
  const isNamed = (list: readonly string[]) =>
    list.some((one) => one.toUpperCase().startsWith(`${name.toUpperCase()}:`));
  const hasQuorum = [VOTERS, "controller.quorum.bootstrap.servers", "kontiki.quorum.size"].some((one) =>
    values.has(one),
  );
  if (hasQuorum || isNamed(listeners) || !rolesOf(values).includes("controller")) return;
  let port = 9093;
  while (listeners.some((one) => one.endsWith(`:${port}`))) port++;
  values.set("listeners", [...listeners, `${name}://127.0.0.1:${port}`].join(","));
  values.set(VOTERS, `${(values.get("node.id") ?? values.get("broker.id") ?? "").trim()}@127.0.0.1:${port}`);
  const protocols = listOf(values.get(MAP) ?? "");
  if (values.has(MAP) && !isNamed(protocols)) values.set(MAP, [...protocols, `${name}:PLAINTEXT`].join(","));
}

const rolesOf = (values: Values) => listOf(values.get("process.roles") ?? "");

const asksForReplicas = (values: Values) => FACTOR_SETTINGS.some((one) => Number(values.get(one)) > 1);

/** Whether the variables are of an image that assumes three brokers. Bitnami's and wurstmeister's assume one. */
function expectsThree(environment: Environment): boolean {
  return !Object.keys(environment).some((name) => /^KAFKA_(CFG_|ADVERTISED_HOST_NAME$|CREATE_TOPICS$)/.test(name));
}
