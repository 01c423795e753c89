/** Settings of Kafka 2.8 to 4.x that a node with a quorum does not have, and what stands for them. */
import { hostText } from "../../../platform/world/address.js";
import type { Overlay } from "../../../node/taken-over.js";
import type { Given } from "./places.js";

const DIFFERENCE = "log.message.timestamp.difference.max.ms";

/** They were about ZooKeeper or upgrades, or `withoutOldSettings` carries them over. */
const NEEDLESS =
  /^((kontiki\.)?zookeeper\..*|kontiki\.coordination|password\.encoder\..*|control\.plane\.listener\.name|broker\.id\.generation\.enable|reserved\.broker\.max\.id|inter\.broker\.protocol\.version|controlled\.shutdown\.(max\.retries|retry\.backoff\.ms)|auto\.include\.jmx\.reporter|offsets\.commit\.required\.acks|leader\.imbalance\.per\.broker\.percentage|group\.coordinator\.new\.enable|group\.share\.(enable|max\.groups)|eligible\.leader\.replicas\.enable|unstable\.metadata\.versions\.enable|(advertised\.)?(host\.name|port)|log\.message\.timestamp\.difference\.max\.ms)$/;

/** Clients may notice that these are gone. */
const MISSED: ReadonlyMap<string, string> = new Map([
  ["log.message.format.version", "all records are written in format 2"],
  ["log.message.downconversion.enable", "records are never converted for old clients"],
  ["quota.producer.default", 'set a default with "kontiki quotas set"'],
  ["quota.consumer.default", 'set a default with "kontiki quotas set"'],
  ["delegation.token.master.key", "nobody can log in with a delegation token"],
]);

export function withoutOldSettings(given: Given): { readonly overlay: Overlay; readonly notes: readonly string[] } {
  const overlay: Record<string, string | null> = {};
  const notes: string[] = [];
  for (const name of given.keys()) {
    if (NEEDLESS.test(name) || MISSED.has(name)) overlay[name] = null;
    if (MISSED.has(name)) notes.push(`not carried over: ${name} is no longer a setting; ${MISSED.get(name)}`);
  }
  const text = (name: string) => given.get(name)?.trim() || null;
  const difference = text(DIFFERENCE);
  if (difference !== null)
    for (const side of ["before", "after"]) overlay[`log.message.timestamp.${side}.max.ms`] = difference;

  const [host, port] = [text("host.name"), text("port")];
  const [shownHost, shownPort] = [text("advertised.host.name"), text("advertised.port")];
  const listener = (at: string | null, atPort: string | null) => `PLAINTEXT://${hostText(at ?? "")}:${atPort ?? 9092}`;
  const carry = (name: string, value: string) => {
    overlay[name] = value;
    notes.push(`${name}=${value} stands for the host and port in Kafka's settings`);
  };
  if (text("listeners") === null && (host ?? port) !== null) carry("listeners", listener(host, port));
  if (text("advertised.listeners") === null && (shownHost ?? shownPort) !== null)
    carry("advertised.listeners", listener(shownHost ?? host, shownPort ?? port));
  return { overlay, notes };
}
