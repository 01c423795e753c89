/** Is a broker running that cannot be reached from here? The other nodes know, whatever its advertised address is. */
import { WAITING_FOR } from "../../platform/base/wire-phrases.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { askQuorum, type QuorumAnswer } from "../voters/election.js";
import { brokerSettings } from "./settings.js";

/** Members of the quorum send several requests a second. */
const QUIET_MS = 2_000;
/** A broker is fenced a moment after its session has ended. */
const FENCING_MS = 1_000;
const DEADLINE_MS = 10_000;
const RETRY_MS = 250;

/** The state of the cluster at one moment. */
export interface Look {
  readonly atMs: number;
  /** Brokers that the cluster lists as up. */
  readonly listed: ReadonlySet<number>;
  readonly quorum: QuorumAnswer;
}

/**
 * True: the other nodes have heard it since the first look. Null: unknown, perhaps only so far.
 * @param sessionMs how long a silent broker stays listed; Infinity where that is unknown
 */
export function isRunning(id: number, first: Look, last: Look, sessionMs: number): boolean | null {
  if (!last.listed.has(id)) return false;
  const { quorum } = last;
  if (quorum.kind === "leaderless") return isAwaited(quorum.why, id) ? false : null;
  if (quorum.kind === "undescribed" || first.quorum.kind !== "led") return null;
  const [before, now] = [heardMs(first.quorum, id), heardMs(quorum, id)];
  if (before !== null && now !== null) return now > before ? true : last.atMs - first.atMs >= QUIET_MS ? false : null;
  return last.atMs - first.atMs >= sessionMs + FENCING_MS ? true : null;
}

/** Its last request by the leader's clock; null for a node that is no member. */
function heardMs({ quorum }: Extract<QuorumAnswer, { kind: "led" }>, id: number): number | null {
  const members = [...quorum.voters, ...quorum.observers].filter((member) => member.id === id);
  const times = members.flatMap(({ lastFetchMs }) => lastFetchMs ?? []);
  return times.length === 0 ? null : Math.max(...times);
}

const isAwaited = (why: string, id: number): boolean =>
  new RegExp(`\\bnode ${id}\\b`).test(why.split(WAITING_FOR)[1] ?? "");

/** @returns by broker; null where it is unknown */
export async function runningBrokers(
  client: KafkaClient,
  ids: readonly number[],
): Promise<ReadonlyMap<number, boolean | null>> {
  const { clock } = client.reach;
  const found = new Map<number, boolean | null>(ids.map((id) => [id, null]));
  const open = () => ids.filter((id) => found.get(id) === null);
  try {
    const own = (await client.reportedState())?.nodeId ?? null;
    if (own !== null && found.has(own)) found.set(own, true); // this is the broker that answers
    const sessionMs = open().length === 0 || own === null ? Infinity : await sessionMsOf(client, own);
    const startedMs = clock.nowMs();
    let first: Look | null = null;
    while (open().length > 0 && clock.nowMs() - startedMs < DEADLINE_MS) {
      const last = await look(client);
      if (first === null || termOf(first) !== termOf(last)) first = last; // a new leader has other times
      for (const id of open()) found.set(id, isRunning(id, first, last, sessionMs));
      const lasts = last.quorum.kind === "led" && sessionMs < DEADLINE_MS ? sessionMs + FENCING_MS : QUIET_MS;
      if (last.atMs - first.atMs >= lasts) break;
      if (open().length > 0) await clock.sleep(RETRY_MS);
    }
  } catch (error) {
    if (!(error instanceof Retriable)) throw error; // the broker that was asked has stopped, too
  }
  return found;
}

const termOf = ({ quorum }: Look): number | string => (quorum.kind === "led" ? quorum.quorum.term : quorum.kind);

async function look(client: KafkaClient): Promise<Look> {
  const { brokers } = await client.metadata([]);
  const quorum = await askQuorum(client);
  return { atMs: client.reach.clock.nowMs(), listed: new Set(brokers.map((one) => one.nodeId)), quorum };
}

const SESSION = "broker.session.timeout.ms";
const sessionMsOf = async (client: KafkaClient, own: number): Promise<number> =>
  Number((await brokerSettings(client, own, [SESSION])).get(SESSION) ?? Infinity);
