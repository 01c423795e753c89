/**
 * Detects whether a cluster exists. An unresponsive cluster must not be mistaken for an absent one, or its nodes would
 * be removed with their data.
 */
import { type DialEnd, dialOnce, isAbsent, majorityMayRun } from "../../platform/world/tcp-port-probe.js";
import type { Address, ConnectOptions } from "../../client/cluster/single-broker-client.js";

/**
 * - absent: the host name does not resolve, as before the first start
 * - down: no port is open
 * - there: a port is open, or the result is inconclusive
 */
type Presence = "absent" | "down" | "there";

const DIAL_MS = 3_000;
const LOOK_MS = 1_000;
/** How long a cluster must stay unreachable to count as down. A restart takes less time. */
const LASTS_MS = 10_000;

export function presenceOf(ends: readonly DialEnd[]): Presence {
  if (ends.every((end) => end === "nameless")) return "absent";
  return ends.every(isAbsent) ? "down" : "there";
}

/** Polls for `LASTS_MS` before reporting that the cluster is absent or down. */
export async function lastingPresence(
  { network, clock }: ConnectOptions,
  addresses: readonly Address[],
): Promise<Presence> {
  for (const untilMs = clock.nowMs() + LASTS_MS; ; await clock.sleep(LOOK_MS)) {
    const presence = presenceOf(await Promise.all(addresses.map((address) => dialOnce(network, address, DIAL_MS))));
    if (presence === "there" || clock.nowMs() >= untilMs) return presence;
  }
}

/** Whether fewer than a majority of the voters are running, continuously for `LASTS_MS`. */
export async function isQuorumDown({ network, clock }: ConnectOptions, voters: readonly Address[]): Promise<boolean> {
  if (voters.length === 0) return false;
  for (const untilMs = clock.nowMs() + LASTS_MS; ; await clock.sleep(LOOK_MS)) {
    const ends = await Promise.all(voters.map((address) => dialOnce(network, address, DIAL_MS)));
    if (majorityMayRun({ count: voters.length, absent: ends.filter(isAbsent).length })) return false;
    if (clock.nowMs() >= untilMs) return true;
  }
}
