/** Checks whether the metadata quorum has a leader. Commands that make changes wait for a leader first. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import { NO_CLUSTER_PREFIX, QUORUM_PREFIX, WAITING_FOR } from "../../platform/base/stable-error-message-phrases.js";
import { describeQuorum, hasQuorum, type Quorum } from "../../client/admin/quorum.js";
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";

export type QuorumStatus =
  | { readonly kind: "led"; readonly quorum: Quorum }
  /** `lasts` is true if the broker reports missing voters, so that the outage is more than an election. */
  | { readonly kind: "leaderless"; readonly why: string; readonly lasts: boolean }
  /** The cluster has no metadata quorum, or this user may not describe it. `why` says which. */
  | { readonly kind: "undescribed"; readonly why: string };

/** These errors reject the DescribeQuorum request, and imply nothing about the quorum's health. */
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

/** @throws Retriable if the broker does not respond */
export async function askQuorum(client: KafkaClient): Promise<QuorumStatus> {
  if (!hasQuorum(client)) return { kind: "undescribed", why: NONE };
  if (!(await client.may("describe"))) return { kind: "undescribed", why: HIDDEN };
  const { error, message: detail, quorum } = await describeQuorum(client);
  if (quorum !== null) return { kind: "led", quorum };
  if (NOT_DESCRIBED.has(error)) return { kind: "undescribed", why: HIDDEN };
  const message = detail ?? ""; // only this text distinguishes an election from missing voters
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

/** Most elections finish within this time. */
const ELECTION_MS = 1_200;
/** Allows for an election on a busy machine, for commands that the user would otherwise have to repeat. */
const SLOW_ELECTION_MS = 10_000;
const RETRY_MS = 100;
const SILENT_MS = 2_000;
const WAITS = "this command waits for a leader";
/** Without a leader, older versions do not respond for ten seconds. */
const SILENCE = `the metadata quorum does not respond: ${MAJORITY}`;

/** How long to wait for a leader: `lastingMs` if voters are reported missing, `passingMs` during an election. */
interface ElectionWait {
  readonly lastingMs: number;
  readonly passingMs: number;
}

/** Retries until there is a leader or the wait times out. @param note called once if the wait is long */
export async function waitForElection(
  client: KafkaClient,
  note: (text: string) => void,
  { lastingMs, passingMs }: ElectionWait = { lastingMs: 0, passingMs: ELECTION_MS },
): Promise<QuorumStatus> {
  const { clock } = client.connectOptions;
  const begunMs = clock.nowMs();
  let why = SILENCE;
  const slow = clock.after(SILENT_MS, () => note(`${why}; ${WAITS}`));
  try {
    for (;;) {
      const response = await askQuorum(client);
      if (response.kind !== "leaderless" || clock.nowMs() - begunMs >= (response.lasts ? lastingMs : passingMs))
        return response;
      why = response.why;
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
  const response = await waitForElection(client, note, { lastingMs: ELECTION_MS, passingMs: SLOW_ELECTION_MS });
  if (response.kind === "leaderless") throw new NoQuorum(response.why);
}

/** @param means describes how brokers behave without a quorum leader */
export async function warnWithoutQuorum(
  first: KafkaClient,
  note: (text: string) => void,
  means: string,
): Promise<void> {
  const why = await whyLeaderless(first, (client) => waitForElection(client, () => undefined));
  if (why !== null) note(`${why}; ${means}`);
}

const WATCH_MS = { first: 700, max: 5_000 };

/** Warns once if the quorum loses its leader while a command waits: a leader notices the loss of its majority late. */
export async function watchQuorum(first: KafkaClient, note: (text: string) => void): Promise<void> {
  if (!hasQuorum(first)) return;
  for (let ms = WATCH_MS.first; ; ms = Math.min(ms * 1.3, WATCH_MS.max)) {
    await first.connectOptions.clock.sleep(ms);
    const why = await whyLeaderless(first, askQuorum);
    if (why !== null) return note(`${why}; ${WAITS}`);
  }
}

/**
 * Uses a separate connection, because a broker responds to a connection's requests in order.
 *
 * @returns null if there is a leader, or the broker cannot be reached
 */
async function whyLeaderless(
  first: KafkaClient,
  ask: (client: KafkaClient) => Promise<QuorumStatus>,
): Promise<string | null> {
  if (!hasQuorum(first)) return null;
  const client = await nullOnError(KafkaClient.connect(first.connectOptions, [first.address], SILENT_MS), Retriable);
  if (client === null) return null;
  const response = await nullOnError(ask(client), Retriable).finally(() => client.close());
  return response === null ? SILENCE : response.kind === "leaderless" ? response.why : null;
}
