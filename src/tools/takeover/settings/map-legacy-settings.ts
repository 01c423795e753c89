/** Handles settings of Kafka 2.8 to 4.x that Kontiki's Raft mode does not have, and maps them to replacements. */
import { hostText } from "../../../platform/world/host-port-format.js";
import type { Overlay } from "../../../node/kafka-migration-marker-file.js";
import type { Findings, Origin } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { Given } from "./resolve-data-directories.js";

const DIFFERENCE = "log.message.timestamp.difference.max.ms";

/** Settings to drop silently: they concern ZooKeeper or upgrades, or `withoutOldSettings` translates them. */
const NEEDLESS =
  /^((kontiki\.)?zookeeper\..*|kontiki\.coordination|password\.encoder\..*|control\.plane\.listener\.name|broker\.id\.generation\.enable|reserved\.broker\.max\.id|inter\.broker\.protocol\.version|controlled\.shutdown\.(max\.retries|retry\.backoff\.ms)|auto\.include\.jmx\.reporter|offsets\.commit\.required\.acks|leader\.imbalance\.per\.broker\.percentage|group\.coordinator\.new\.enable|group\.share\.(enable|max\.groups)|eligible\.leader\.replicas\.enable|unstable\.metadata\.versions\.enable|(advertised\.)?(host\.name|port)|log\.message\.timestamp\.difference\.max\.ms)$/;

/** Removed settings whose absence clients may notice. */
const MISSED: ReadonlyMap<string, string> = new Map([
  ["log.message.format.version", "all records are written in format 2"],
  ["log.message.downconversion.enable", "records are never converted for old clients"],
  ["quota.producer.default", 'set a default with "kontiki quotas set"'],
  ["quota.consumer.default", 'set a default with "kontiki quotas set"'],
  ["delegation.token.master.key", "clients cannot authenticate with delegation tokens"],
]);

export function withoutOldSettings(given: Given, origin: Origin): Findings & { readonly overlay: Overlay } {
  const overlay: Record<string, string | null> = {};
  const notes: string[] = [];
  for (const name of given.keys()) {
    if (NEEDLESS.test(name) || MISSED.has(name)) overlay[name] = null;
    if (MISSED.has(name)) notes.push(`${WARNING.notCarriedOver}: ${name} is no longer a setting; ${MISSED.get(name)}`);
  }
  const text = (name: string) => given.get(name)?.trim() || null;
  const difference = text(DIFFERENCE);
  if (difference !== null)
    for (const side of ["before", "after"]) overlay[`log.message.timestamp.${side}.max.ms`] = difference;

  const addresses = oldAddresses(text);
  const lines = Object.entries(addresses)
    .map(([name, value]) => `${name}=${value}`)
    .join(" and ");
  if (lines === "") return { overlay, notes, refusals: [] };
  const names = ADDRESS_SETTINGS.filter((name) => text(name) !== null).join(", ");
  // ZooKeeper does not record Kafka's version. The protocol version is a lower bound, and NaN if it is not set.
  const major = Number.parseInt(text("inter.broker.protocol.version") ?? "");
  if (origin !== "zookeeper" || major >= 3)
    return { overlay, notes: [...notes, `${names}: ignored, as in Kafka since 3.0`], refusals: [] };
  if (major < 3 && text("listeners") === null) {
    const note = `using ${lines}, derived from ${names} as in Kafka 2. If this is Kafka 3, which ignores the old settings, remove them`;
    return { overlay: { ...overlay, ...addresses }, notes: [...notes, note], refusals: [] };
  }
  const message = `${names}: Kafka 2 derives its address from these settings but Kafka 3 ignores them, and ZooKeeper does not record the version. For Kafka 2, add ${lines}. For Kafka 3, remove ${names}`;
  return { overlay, notes, refusals: [{ code: "ambiguous-address", message }] };
}

const ADDRESS_SETTINGS: readonly string[] = ["host.name", "port", "advertised.host.name", "advertised.port"];

/** The listeners that Kafka 2 derives from `ADDRESS_SETTINGS`, if they differ from the listeners of Kafka 3. */
function oldAddresses(text: (name: string) => string | null): Readonly<Record<string, string>> {
  const [host = null, port = null, shownHost = null, shownPort = null] = ADDRESS_SETTINGS.map(text);
  const listener = (at: string | null, atPort: string | null) => `PLAINTEXT://${hostText(at ?? "")}:${atPort ?? 9092}`;
  const bound = text("listeners") ?? listener(host, port);
  const shown = (shownHost ?? shownPort) === null ? bound : listener(shownHost ?? host, shownPort ?? port);
  return {
    ...(text("listeners") === null && bound !== listener(null, null) && { listeners: bound }),
    ...(text("advertised.listeners") === null && shown !== bound && { "advertised.listeners": shown }),
  };
}
