/**
 * Detects whether a cluster exists. An unresponsive cluster must not be mistaken for an absent one, or its nodes would
 * be removed with their data.
 */
import { type DialEnd, dialOnce, isAbsent, majorityMayRun } from "../../platform/world/tcp-port-probe.js";
import type { Connection } from "../../platform/world/network.js";
import type { Address, ConnectOptions } from "../../client/cluster/kafka-client.js";

/**
 * - absent: the host name does not resolve, as before the first start
 * - down: no port is open
 * - there: a port is open, or the result is inconclusive
 */
type Presence = "absent" | "down" | "there";

export interface PodAddresses {
  /** The client address of each broker after the change. */
  readonly brokers: readonly Address[];
  /** The first pod of each pool beyond its new size. Its name resolves only if the change removes nodes. */
  readonly removed: readonly Address[];
}

const DIAL_MS = 3_000;
/** How long a proxy may take to close a connection that the node has refused. */
const HOLD_MS = 2_000;
const POLL_MS = 1_000;
/** How long a cluster must stay unreachable to count as down. A restart takes less time. */
const LASTS_MS = 10_000;

export function presenceOf(ends: readonly DialEnd[]): Presence {
  if (ends.every((end) => end === "nameless")) return "absent";
  return ends.every(isAbsent) ? "down" : "there";
}

/** Polls for `LASTS_MS` before reporting that the cluster is absent or down. */
export async function lastingPresence(
  connectOptions: ConnectOptions,
  addresses: readonly Address[],
  pods?: PodAddresses,
): Promise<Presence> {
  const { clock } = connectOptions;
  for (const untilMs = clock.nowMs() + LASTS_MS; ; await clock.sleep(POLL_MS)) {
    let presence = presenceOf(await dialAll(connectOptions, addresses));
    // A proxy connects to only one address of a shared name, so each broker is probed under its own name too.
    if (presence === "there" && pods !== undefined && (await removesNoNode(connectOptions, pods)))
      presence = (await dialThroughProxy(connectOptions, [...addresses, ...pods.brokers])).every(isAbsent)
        ? "down"
        : "there";
    if (presence === "there" || clock.nowMs() >= untilMs) return presence;
  }
}

/** Whether fewer than a majority of the voters are running, continuously for `LASTS_MS`. */
export async function isQuorumDown(
  connectOptions: ConnectOptions,
  voters: readonly Address[],
  pods?: PodAddresses,
): Promise<boolean> {
  if (voters.length === 0) return false;
  const { clock } = connectOptions;
  for (const untilMs = clock.nowMs() + LASTS_MS; ; await clock.sleep(POLL_MS)) {
    const dial = pods !== undefined && (await removesNoNode(connectOptions, pods)) ? dialThroughProxy : dialAll;
    const ends = await dial(connectOptions, voters);
    if (majorityMayRun({ count: voters.length, absent: ends.filter(isAbsent).length })) return false;
    if (clock.nowMs() >= untilMs) return true;
  }
}

function dialAll({ network }: ConnectOptions, addresses: readonly Address[]): Promise<readonly DialEnd[]> {
  return Promise.all(addresses.map((address) => dialOnce(network, address, DIAL_MS)));
}

async function removesNoNode(connectOptions: ConnectOptions, { removed }: PodAddresses): Promise<boolean> {
  return (await dialAll(connectOptions, removed)).every((end) => end === "nameless");
}

/**
 * A service mesh's proxy accepts every connection, and closes it if the node refuses. A slow or frozen node keeps it
 * open. A mesh policy or a connection limit also closes it, so this evidence is too weak for removing a node.
 */
async function dialThroughProxy({ network, clock }: ConnectOptions, addresses: readonly Address[]) {
  const hold = (connection: Connection) =>
    new Promise<DialEnd>((resolve) => {
      const timer = clock.after(HOLD_MS, () => resolve(null));
      const endWith = (end: DialEnd) => () => {
        timer.cancel();
        resolve(end);
      };
      connection.onData(endWith(null));
      connection.onFinish(endWith("refused"));
      connection.onEnd(endWith("refused"));
    });
  const ends = await Promise.all(addresses.map((address) => dialOnce(network, address, DIAL_MS, hold)));
  return ends.map((end) => (end === "reset" ? "refused" : end)); // the proxy was faster than the connect call
}
