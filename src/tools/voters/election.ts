/** Whether the metadata quorum has a leader, and why not. Commands that change something wait for one first. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import { NO_CLUSTER_PREFIX, QUORUM_PREFIX, WAITING_FOR } from "../../platform/base/wire-phrases.js";
import { describeQuorum, hasQuorum, type Quorum } from "../../client/admin/quorum.js";
import { answered, Retriable, UserError } from "../../client/cluster/errors.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";

export type QuorumAnswer =
  | { readonly kind: "led"; readonly quorum: Quorum }
  /** Why, in words. `lasts`: it names missing voters, so this is more than an election. */
  | { readonly kind: "leaderless"; readonly why: string; readonly lasts: boolean }
  /** The cluster has no such quorum, or this user may not describe it: which of both, in words. */
  | { readonly kind: "undescribed"; readonly why: string };

/** These refuse the request, and say nothing about the quorum. */
const NOT_DESCRIBED: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "CLUSTER_AUTHORIZATION_FAILED",
  "UNSUPPORTED_VERSION",
  "INVALID_REQUEST",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);
const NONE = "this cluster has no metadata quorum, and so no voters: it is coordinated by ZooKeeper or another service";
const HIDDEN = "this cluster does not describe its voters";
const NO_LEADER = "the metadata quorum has no leader";
const MAJORITY = "a majority of its voters must be running and able to reach each other";

/** @throws Retriable when the broker does not answer */
export async function askQuorum(client: KafkaClient): Promise<QuorumAnswer> {
  if (!hasQuorum(client)) return { kind: "undescribed", why: NONE };
  if (!(await client.may("describe"))) return { kind: "undescribed", why: HIDDEN };
  const { error, message: detail, quorum } = await describeQuorum(client);
  if (quorum !== null) return { kind: "led", quorum };
  if (NOT_DESCRIBED.has(error)) return { kind: "undescribed", why: HIDDEN };
  const message = detail ?? ""; // only this text of the broker's tells an election from missing voters
  return {
    kind: "leaderless",
    why:
      message === ""
        ? `${NO_LEADER}: ${MAJORITY}`
        : message.startsWith(QUORUM_PREFIX) || message.startsWith(NO_CLUSTER_PREFIX)
          ? message
          : `${NO_LEADER}: ${message}`,
    lasts: message.includes(WAITING_FOR),
  };
}

/** Most elections are over by then. */
const ELECTION_MS = 1_200;
/** The same on a busy machine, for commands that would otherwise have to be repeated. */
const SLOW_ELECTION_MS = 10_000;
const RETRY_MS = 100;
const SILENT_MS = 2_000;
const WAITS = "this command waits for a leader";
/** Nodes of older builds do not answer for ten seconds. */
const SILENCE = `the metadata quorum does not respond: ${MAJORITY}`;

/** How long to wait for a leader: `lastingMs` where missing voters are named, `passingMs` during an election. */
interface ElectionWait {
  readonly lastingMs: number;
  readonly passingMs: number;
}

/** Retries until there is a leader, or the time is over. @param note called once if that takes long */
export async function waitForElection(
  client: KafkaClient,
  note: (text: string) => void,
  { lastingMs, passingMs }: ElectionWait = { lastingMs: 0, passingMs: ELECTION_MS },
): Promise<QuorumAnswer> {
  const { clock } = client.reach;
  const begunMs = clock.nowMs();
  let why = SILENCE;
  const slow = clock.after(SILENT_MS, () => note(`${why}; ${WAITS}`));
  try {
    for (;;) {
      const answer = await askQuorum(client);
      if (answer.kind !== "leaderless" || clock.nowMs() - begunMs >= (answer.lasts ? lastingMs : passingMs))
        return answer;
      why = answer.why;
      await clock.sleep(RETRY_MS);
    }
  } finally {
    slow.cancel();
  }
}

export class NoQuorum extends UserError {
  constructor(readonly why: string) {
    super(`${why}\n  nothing was changed`);
  }
}

/**
 * A command checks this before it sends a change, which could otherwise be carried out after the command has failed.
 *
 * @throws NoQuorum
 */
export async function requireQuorum(client: KafkaClient, note: (text: string) => void): Promise<void> {
  const answer = await waitForElection(client, note, { lastingMs: ELECTION_MS, passingMs: SLOW_ELECTION_MS });
  if (answer.kind === "leaderless") throw new NoQuorum(answer.why);
}

/** @param means what brokers do without a leader, in words */
export async function warnWithoutQuorum(
  first: KafkaClient,
  note: (text: string) => void,
  means: string,
): Promise<void> {
  const why = await whyLeaderless(first, (client) => waitForElection(client, () => undefined));
  if (why !== null) note(`${why}; ${means}`);
}

const WATCH_MS = { first: 700, most: 5_000 };

/** Warns once if the quorum loses its leader while a command waits: a leader notices the loss of its majority late. */
export async function watchQuorum(first: KafkaClient, note: (text: string) => void): Promise<void> {
  if (!hasQuorum(first)) return;
  for (let ms = WATCH_MS.first; ; ms = Math.min(ms * 1.3, WATCH_MS.most)) {
    await first.reach.clock.sleep(ms);
    const why = await whyLeaderless(first, askQuorum);
    if (why !== null) return note(`${why}; ${WAITS}`);
  }
}

/**
 * It asks on a connection of its own, since a broker answers the requests of a connection in order.
 *
 * @returns null if there is a leader, or the broker cannot be reached
 */
async function whyLeaderless(
  first: KafkaClient,
  ask: (client: KafkaClient) => Promise<QuorumAnswer>,
): Promise<string | null> {
  if (!hasQuorum(first)) return null;
  const client = await answered(KafkaClient.connect(first.reach, [first.address], SILENT_MS), Retriable);
  if (client === null) return null;
  const answer = await answered(ask(client), Retriable).finally(() => client.close());
  return answer === null ? SILENCE : answer.kind === "leaderless" ? answer.why : null;
}
