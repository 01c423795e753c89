/**
 * Determines whether a broker that is unreachable from this machine is running. It relies on the other nodes' view,
 * which does not depend on the broker's advertised address.
 */
import { WAITING_FOR } from "../../platform/base/stable-error-message-phrases.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { askQuorum, type QuorumStatus } from "../voters/await-quorum-leader.js";
import { brokerSettings } from "./fetch-broker-configs.js";

/** Quorum members send several requests per second, so a member that is silent for this long is down. */
const QUIET_MS = 2_000;
/** Allows for the delay between a broker's session expiry and its fencing. */
const FENCING_MS = 1_000;
const DEADLINE_MS = 10_000;
const RETRY_MS = 250;

/** The state of the cluster at one moment. */
export interface LivenessSnapshot {
  readonly atMs: number;
  /** Brokers that the cluster lists as up. */
  readonly listed: ReadonlySet<number>;
  readonly quorum: QuorumStatus;
}

/**
 * Returns true if the cluster has received a request from the broker since the `first` poll, or null if undecided.
 * @param sessionMs how long an unresponsive broker remains listed, or Infinity if unknown
 */
export function isRunning(
  id: number,
  first: LivenessSnapshot,
  last: LivenessSnapshot,
  sessionMs: number,
): boolean | null {
  if (!last.listed.has(id)) return false;
  const { quorum } = last;
  if (quorum.kind === "leaderless") return isAwaited(quorum.why, id) ? false : null;
  if (quorum.kind === "undescribed" || first.quorum.kind !== "led") return null;
  const [before, now] = [heardMs(first.quorum, id), heardMs(quorum, id)];
  if (before !== null && now !== null) return now > before ? true : last.atMs - first.atMs >= QUIET_MS ? false : null;
  return last.atMs - first.atMs >= sessionMs + FENCING_MS ? true : null;
}

/** Returns the node's last fetch time by the quorum leader's clock, or null if it is not a quorum member. */
function heardMs({ quorum }: Extract<QuorumStatus, { kind: "led" }>, id: number): number | null {
  const members = [...quorum.voters, ...quorum.observers].filter((member) => member.id === id);
  const times = members.flatMap(({ lastFetchMs }) => lastFetchMs ?? []);
  return times.length === 0 ? null : Math.max(...times);
}

const isAwaited = (why: string, id: number): boolean =>
  new RegExp(`\\bnode ${id}\\b`).test(why.split(WAITING_FOR)[1] ?? "");

/** @returns whether each broker is running, by id, or null if unknown */
export async function runningBrokers(
  client: KafkaClient,
  ids: readonly number[],
): Promise<ReadonlyMap<number, boolean | null>> {
  const { clock } = client.connectOptions;
  const found = new Map<number, boolean | null>(ids.map((id) => [id, null]));
  const open = () => ids.filter((id) => found.get(id) === null);
  try {
    const own = (await client.reportedState())?.nodeId ?? null;
    if (own !== null && found.has(own)) found.set(own, true); // the broker that responded is running
    const sessionMs = open().length === 0 || own === null ? Infinity : await sessionMsOf(client, own);
    const startedMs = clock.nowMs();
    let first: LivenessSnapshot | null = null;
    while (open().length > 0 && clock.nowMs() - startedMs < DEADLINE_MS) {
      const last = await takeSnapshot(client);
      // Fetch times from different quorum leaders are not comparable.
      if (first === null || termOf(first) !== termOf(last)) first = last;
      for (const id of open()) found.set(id, isRunning(id, first, last, sessionMs));
      const lasts = last.quorum.kind === "led" && sessionMs < DEADLINE_MS ? sessionMs + FENCING_MS : QUIET_MS;
      if (last.atMs - first.atMs >= lasts) break;
      if (open().length > 0) await clock.sleep(RETRY_MS);
    }
  } catch (error) {
    if (!(error instanceof Retriable)) throw error; // `Retriable` means that the queried broker has also stopped
  }
  return found;
}

const termOf = ({ quorum }: LivenessSnapshot): number | string =>
  quorum.kind === "led" ? quorum.quorum.term : quorum.kind;

async function takeSnapshot(client: KafkaClient): Promise<LivenessSnapshot> {
  const { brokers } = await client.metadata([]);
  const quorum = await askQuorum(client);
  return { atMs: client.connectOptions.clock.nowMs(), listed: new Set(brokers.map((one) => one.nodeId)), quorum };
}

const SESSION = "broker.session.timeout.ms";
const sessionMsOf = async (client: KafkaClient, own: number): Promise<number> =>
  Number((await brokerSettings(client, own, [SESSION])).get(SESSION) ?? Infinity);
