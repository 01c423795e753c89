/**
 * A node reads variables with the prefixes `KAFKA_` and `KAFKA_CFG_`, but each of Kafka's images reads only one kind. A
 * variable that Kafka never saw must not take effect unnoticed. The image is inferred, so the operator decides.
 */
import { brokerSetting } from "../../../controller/metadata/broker-settings.js";
import type { GivenSettings } from "../../../node/load-settings.js";
import { FindingsBuilder } from "../plan/findings-builder.js";
import { READ_AT_START, STORABLE } from "../plan/compared-settings.js";
import type { Findings, Origin } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** Bitnami's image also reads these without `CFG_`, and prefers that form. */
const BITNAMI_ALIASES =
  /^((ADVERTISED_)?LISTENERS|(BROKER|NODE)_ID|CONTROLLER_QUORUM_VOTERS|PROCESS_ROLES|(DEFAULT|OFFSETS_TOPIC|TRANSACTION_STATE_LOG)_REPLICATION_FACTOR|(DELETE_TOPIC|AUTO_CREATE_TOPICS)_ENABLE|INTER_BROKER_LISTENER_NAME|LISTENER_SECURITY_PROTOCOL_MAP|LOG_(DIRS|FLUSH_INTERVAL_(MESSAGES|MS)|MESSAGE_FORMAT_VERSION|RETENTION_(BYTES|HOURS)|SEGMENT_BYTES)|MESSAGE_MAX_BYTES|NUM_((IO|NETWORK)_THREADS|PARTITIONS|RECOVERY_THREADS_PER_DATA_DIR)|SOCKET_((RECEIVE|SEND)_BUFFER|REQUEST_MAX)_BYTES|SSL_ENDPOINT_IDENTIFICATION_ALGORITHM|TRANSACTION_STATE_LOG_MIN_ISR|ZOOKEEPER_CONNECT(ION_TIMEOUT_MS)?)$/;

/** Only Bitnami's image reads these. */
const BITNAMI_RENAMED = {
  KAFKA_MAX_MESSAGE_BYTES: "KAFKA_CFG_MESSAGE_MAX_BYTES",
  KAFKA_SEGMENT_BYTES: "KAFKA_CFG_LOG_SEGMENT_BYTES",
  KAFKA_BROKER_USER: "KAFKA_CLIENT_USERS",
  KAFKA_BROKER_PASSWORD: "KAFKA_CLIENT_PASSWORDS",
};

/** Kafka must have read these variables to run at all, so their prefix identifies the container image. */
const ESSENTIAL: readonly string[] = ["ZOOKEEPER_CONNECT", "PROCESS_ROLES", "CONTROLLER_LISTENER_NAMES", "LOG_DIRS"];

export function checkImageVariables(
  { values, origins }: GivenSettings,
  variables: Environment,
  origin: Origin,
): Findings {
  const findings = new FindingsBuilder();
  const reject = (message: string) => findings.reject("ignored-variable", message);
  const isBitnami =
    /^(\/opt)?\/bitnami\//.test(values.get("log.dirs") ?? "") ||
    ESSENTIAL.some((suffix) => variables[`KAFKA_CFG_${suffix}`] && !variables[`KAFKA_${suffix}`]);
  const reader = isBitnami ? "Bitnami's image ignores" : "all images but Bitnami's ignore";
  for (const [name, location] of origins) {
    const suffix = /^KAFKA_(?:CFG_)?(.*)$/.exec(location)?.[1];
    const setting = brokerSetting(name);
    if (suffix === undefined || name.startsWith("kontiki.")) continue;
    if (setting === null ? !name.startsWith("listener.name.") : setting.use === "none") continue;
    const [plain, prefixed] = [`KAFKA_${suffix}`, `KAFKA_CFG_${suffix}`];
    const readsPlain = !isBitnami || (BITNAMI_ALIASES.test(suffix) && plain in variables);
    const [read, ignored] = readsPlain ? [plain, prefixed] : [prefixed, plain];
    if (!variables[ignored] || variables[ignored] === (variables[read] ?? setting?.default)) continue;
    const message = `${ignored} sets ${name} in Kontiki, but ${reader} the variable: remove it ${WARNING.toKeepBehaviour}, or set ${read} to the same value to apply it`;
    if (affectsDataOrAccess(name)) reject(message);
    else findings.note(message);
  }
  for (const [old, current] of isBitnami ? Object.entries(BITNAMI_RENAMED) : [])
    if (variables[old] && variables[old] !== variables[current])
      reject(`${old} was read by Bitnami's image, but Kontiki ignores it: rename it to ${current}`);
  if ((isBitnami || origin === "kraft") && !origins.has("advertised.listeners"))
    for (const variable of ["KAFKA_ADVERTISED_HOST_NAME", "KAFKA_ADVERTISED_PORT"].filter((one) => variables[one]))
      reject(
        `${variable} sets the advertised address in Kontiki, but this Kafka ignored it: remove it, or set KAFKA_ADVERTISED_LISTENERS`,
      );
  return findings.build();
}

function affectsDataOrAccess(name: string): boolean {
  return (
    STORABLE.some((one) => one === name) ||
    [...READ_AT_START].some(([one, tolerance]) => one === name && tolerance !== "any") ||
    /^log\.retention\.(hours|minutes)$|listener|^(ssl|sasl|security|authorizer|allow|super)\./.test(name)
  );
}
