/** Executes reassignments in batches with a temporary replication throttle, and reports their progress. */
import { counted } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { describeElections } from "../../client/admin/elections.js";
import { partitionSizes } from "../../client/admin/log-dirs.js";
import { alterPartitionReassignments, type ReassignmentTarget } from "../../client/admin/reassignments.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeMetadata } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { unchangedCommand } from "../../client/cluster/connection-error-messages.js";
import { UserError } from "../../client/cluster/errors.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { PROPAGATION, readBack } from "../common/read-back.js";
import { commandOn } from "../common/suggested-commands.js";
import { logDirectories, type PartitionState, untilDecided } from "./cluster-state.js";
import { prepareBatch, type SpaceOptions } from "./disk-space-check.js";
import { type Accepts, moveOutcomes, ongoing } from "./move-outcomes.js";
import type { Move } from "./placement.js";
import {
  clearThrottles,
  type EarlierRates,
  endThrottle,
  manuallyThrottled,
  raiseThrottle,
  setThrottle,
  sharedRateWarnings,
} from "./throttle.js";
import { THROTTLED_REPLICAS } from "./throttled-replica-list.js";

export { beforeOf } from "./cluster-state.js";

/** The number of partitions that move concurrently. Each temporarily needs disk space for an extra replica. */
const PORTION = 100;
const POLL_MS = 500;
const RAISE_MS = 5_000;
const NOTE_MS = 15_000;

export interface ReassignOptions extends SpaceOptions {
  /** The replication throttle in bytes per second, per broker and direction. If null or omitted, there is no limit. */
  readonly throttle?: number | null;
  /** If false, returns as soon as all moves have started. */
  readonly wait?: boolean;
  /** Shows progress every `everyMs`, which defaults to 15 s. */
  readonly note?: (text: string) => void;
  readonly everyMs?: number;
  /** Reports problems that need an administrator's attention. Defaults to `note`. */
  readonly warn?: (text: string) => void;
}

/** How a command with a purpose beyond its planned moves reacts to other commands. */
export interface Purpose {
  /** By default, only the planned replicas fulfil a move. */
  readonly accepts?: Accepts;
  /** Called before each batch and with each poll. @throws UserError if the moves are no longer wanted */
  readonly check?: () => Promise<void>;
}

/** Like `reassignCurrent`, but fails if it has skipped a move, or a topic was deleted. */
export async function reassign(
  cluster: ClusterClient,
  moves: readonly Move[],
  options: ReassignOptions,
): Promise<void> {
  const started = new Set(await reassignCurrent(cluster, moves, options));
  const skipped = moves.filter((move) => !started.has(move));
  if (skipped.length > 0) throw new UserError(skippedText(skipped));
}

export const skippedText = (moves: readonly Move[]): string =>
  `skipped ${someNames(moves.map(partitionKey), 3)}, because the cluster has changed since the plan: run the command again`;

/**
 * @returns the moves that the cluster shows as complete, or without `wait`, those that it has accepted. This excludes
 *   planned moves that had become outdated, and moves of deleted topics.
 * @throws UserError if a move is rejected, after cancelling its own moves and removing the throttle; or if another
 *   command has overridden a move, once the rest of its batch is complete
 */
export async function reassignCurrent(
  cluster: ClusterClient,
  moves: readonly Move[],
  options: ReassignOptions,
  purpose: Purpose = {},
): Promise<readonly Move[]> {
  const { throttle = null, wait = true, note = () => undefined, warn = note, everyMs = NOTE_MS } = options;
  await clearThrottles(cluster, moves);
  if (throttle === null) await warnOfManualThrottles(cluster, moves, warn);
  const progress = new Progress(cluster, moves, { note, warn, everyMs });
  const made: (readonly Move[])[] = [];
  const size = wait ? PORTION : moves.length;
  for (let left = moves; left.length > 0;) {
    const { batch: portion, later } = await prepareBatch(cluster, left.slice(0, size), wait, options);
    left = [...later, ...left.slice(size)];
    if (portion.length === 0) continue;
    await purpose.check?.();
    const adopted = new Set((await ongoing(cluster, portion)).map(partitionKey));
    let earlier: EarlierRates | null = null;
    let raisedMs = cluster.clock.nowMs();
    const check = async () => {
      await purpose.check?.();
      if (earlier === null || cluster.clock.nowMs() - raisedMs < RAISE_MS) return;
      earlier = await raiseThrottle(cluster, portion, earlier);
      raisedMs = cluster.clock.nowMs();
    };
    try {
      if (throttle !== null) earlier = await setThrottle(cluster, portion, throttle);
      if (earlier !== null) for (const text of sharedRateWarnings(earlier, wait)) warn(text);
      await submit(cluster, portion, portion.every(keepsFactor));
      made.push(wait ? await waitForMoves(cluster, portion, progress, { ...purpose, check }) : portion);
    } catch (error) {
      await abandon(cluster, portion, adopted, earlier).catch(() => undefined); // report the original error
      throw error;
    }
    if (wait && earlier !== null) await endThrottle(cluster, portion, earlier);
  }
  return made.flat();
}

async function warnOfManualThrottles(cluster: ClusterClient, moves: readonly Move[], warn: (text: string) => void) {
  const topics = await manuallyThrottled(cluster, [...new Set(moves.map(({ topic }) => topic))]);
  if (topics[0] === undefined) return;
  const remove = commandOn("topics alter", topics[0], ...THROTTLED_REPLICAS.map((name) => `--remove-config ${name}`));
  warn(`the settings of ${someNames(topics, 3)} throttle reassignments: "${cluster.aim(remove)}" removes a throttle`);
}

/** Cancels the moves that this command has started, but none that another command has started or replaced. */
async function abandon(
  cluster: ClusterClient,
  portion: readonly Move[],
  adopted: ReadonlySet<string>,
  earlier: EarlierRates | null,
): Promise<void> {
  const own = (await ongoing(cluster, portion)).filter((one) => !adopted.has(partitionKey(one)));
  await submit(cluster, own.map(cancellationOf));
  await (earlier === null ? clearThrottles(cluster) : endThrottle(cluster, portion, earlier));
}

const cancellationOf = ({ topic, partition }: TopicPartition) => ({ topic, partition, replicas: null });

/** For these moves, the controller also catches a new factor or cordon that is more recent than the batch's check. */
const keepsFactor = ({ targets, before, replicas, adding = [] }: Move) =>
  targets !== undefined && adding.length === 0 && before.length === replicas.length;

/** Cancels these moves, and ends their throttle. @returns the moves that were still in progress */
export async function cancelReassignment(
  cluster: ClusterClient,
  moves: readonly TopicPartition[],
): Promise<readonly TopicPartition[]> {
  const cancelled = await submit(cluster, moves.map(cancellationOf));
  await clearThrottles(cluster, moves, true);
  return cancelled;
}

/** Results that are not failures, including a move that already completed and a concurrently deleted topic. */
const IGNORED: readonly string[] = ["NONE", "NO_REASSIGNMENT_IN_PROGRESS", "UNKNOWN_TOPIC_OR_PARTITION"];

/** @returns the partitions whose targets the controller has accepted */
async function submit(
  cluster: ClusterClient,
  targets: readonly ReassignmentTarget[],
  isFactorKept = false,
): Promise<readonly TopicPartition[]> {
  if (targets.length === 0) return [];
  const what = targets.every(({ replicas }) => replicas === null) ? "cannot cancel the move of" : "cannot move";
  // A retry for one partition finds no reassignment for those that an earlier attempt has cancelled.
  const accepted = new Set<string>();
  const attempt = async (client: KafkaClient) => {
    const response = await alterPartitionReassignments(client, targets, isFactorKept);
    for (const one of response.partitions) if (!hasFailed(one)) accepted.add(partitionKey(one));
    return response;
  };
  const result = await untilDecided(cluster, `${what} partitions`, attempt, (whole) => [whole, ...whole.partitions]);
  if (hasFailed(result)) throw rejectionOf(`${what} partitions`, result);
  const failure = result.partitions.find(({ error }) => !IGNORED.includes(error));
  if (failure !== undefined) throw rejectionOf(`${what} ${partitionKey(failure)}`, failure);
  return result.partitions.filter((one) => accepted.has(partitionKey(one)));
}

/** @returns the completed moves @throws UserError if another command has overridden a move */
async function waitForMoves(
  cluster: ClusterClient,
  portion: readonly Move[],
  progress: Progress,
  { accepts, check }: Purpose,
): Promise<readonly Move[]> {
  const { clock } = cluster;
  const readOngoing = async () => {
    await check?.();
    const left = await ongoing(cluster, portion, accepts);
    if (left.length > 0) await progress.show(portion, left, accepts);
    return left;
  };
  const readOutcomes = async () => {
    await check?.();
    return moveOutcomes(cluster, portion, accepts);
  };
  for (;;) {
    await readBack(clock, { forMs: Infinity, everyMs: POLL_MS }, readOngoing, (left) => left.length === 0);
    const { state } = await readBack(clock, PROPAGATION, readOutcomes, (all) => !all.includes("overridden"));
    if (state.includes("moving")) continue;
    const overridden = portion.filter((_, i) => state[i] === "overridden").map(partitionKey);
    if (overridden.length > 0)
      throw new UserError(
        `${someNames(overridden, 3)} ${overridden.length === 1 ? "is" : "are"} not on the new brokers: another command has cancelled the move or changed it. Completed moves are kept`,
      );
    const moved = portion.filter((_, i) => state[i] === "moved");
    progress.done(moved);
    return moved;
  }
}

class Progress {
  readonly #bytes: number;
  #shownMs: number;
  #doneMoves = 0;
  #doneBytes = 0;
  #blocked = "";
  /** The progress when the previous line was shown, for computing the rate. */
  #before: { readonly bytes: number; readonly atMs: number };

  constructor(
    readonly cluster: ClusterClient,
    readonly moves: readonly Move[],
    readonly shown: Required<Pick<ReassignOptions, "note" | "warn" | "everyMs">>,
  ) {
    this.#bytes = moves.reduce((sum, one) => sum + toMove(one), 0);
    this.#shownMs = cluster.clock.nowMs();
    this.#before = { bytes: 0, atMs: this.#shownMs };
  }

  done(portion: readonly Move[]): void {
    this.#doneMoves += portion.length;
    this.#doneBytes += portion.reduce((sum, one) => sum + toMove(one), 0);
  }

  async show(
    portion: readonly Move[],
    left: readonly Pick<PartitionState, "topic" | "partition" | "adding">[],
    accepts?: Accepts,
  ): Promise<void> {
    const nowMs = this.cluster.clock.nowMs();
    if (nowMs - this.#shownMs < this.shown.everyMs) return;
    this.#shownMs = nowMs;
    const waiting = new Map(left.map((one) => [partitionKey(one), one]));
    const receivers = [...new Set(left.flatMap(({ adding }) => adding))];
    const found = new Map(
      await Promise.all(receivers.map(async (id) => [id, await logDirectories(this.cluster, id)] as const)),
    );
    const sizes = new Map([...found].map(([id, directories]) => [id, partitionSizes(directories)]));
    const ended = portion.filter((one) => !waiting.has(partitionKey(one)));
    const outcomes = ended.length === 0 ? [] : await moveOutcomes(this.cluster, ended, accepts);
    const dropped = new Set(ended.filter((_, i) => outcomes[i] !== "moved"));
    const kept = portion.filter((one) => !dropped.has(one));
    const total = this.#bytes - [...dropped].reduce((sum, one) => sum + toMove(one), 0);
    const copied = (one: Move) => {
      const moving = waiting.get(partitionKey(one));
      return moving === undefined
        ? toMove(one)
        : moving.adding.reduce((sum, id) => sum + Math.min(one.bytes, sizes.get(id)?.get(partitionKey(one)) ?? 0), 0);
    };
    const bytes = this.#doneBytes + kept.reduce((sum, one) => sum + copied(one), 0);
    const rate = Math.max(0, ((bytes - this.#before.bytes) / (nowMs - this.#before.atMs)) * 1_000);
    this.#before = { bytes, atMs: nowMs };
    const moved = this.#doneMoves + kept.length - left.length;
    const silent = receivers.filter((id) => found.get(id)?.length === 0);
    this.shown.note(
      `${moved} of ${counted(this.moves.length, "partition")} moved, ${dropped.size === 0 ? "" : `${dropped.size} no longer moving, `}${sizeText(bytes)} of ${sizeText(total)}, ${sizeText(rate)}/s${rate > 0 ? `, about ${durationText(((total - bytes) / rate) * 1_000)} left` : ""}`,
    );
    const blocked = await this.#blockedBy(left, silent);
    if (blocked !== "" && blocked !== this.#blocked) this.shown.warn(blocked);
    this.#blocked = blocked;
  }

  /** @param silent the target brokers that do not respond */
  async #blockedBy(left: readonly TopicPartition[], silent: readonly number[]): Promise<string> {
    const names = [...new Set(left.map(({ topic }) => topic))];
    const { brokers, topics } = await this.cluster.anyBroker((client) => describeMetadata(client, names));
    const isDown = (id: number) => !brokers.includes(id);
    const moving = new Set(left.map(partitionKey));
    const leaderless = topics
      .flatMap(({ partitions }) => partitions)
      .filter((partition) => partition.leader < 0 && moving.has(partitionKey(partition)));
    const elections = await this.cluster.anyBroker((client) => describeElections(client, leaderless));
    const awaited = leaderless.flatMap((one) => {
      const election = elections.get(partitionKey(one));
      return election?.wait?.awaited ?? election?.eligible ?? one.isr;
    });
    return blockedText(
      leaderless[0]?.topic ?? names[0] ?? "",
      {
        sources: [...new Set(awaited)].filter(isDown),
        down: silent.filter(isDown),
        silent,
      },
      this.cluster.aim,
    );
  }
}

/** Explains why moves are blocked. Returns an empty string if they are not. */
export function blockedText(
  topic: string,
  brokers: {
    readonly sources: readonly number[];
    readonly down: readonly number[];
    readonly silent: readonly number[];
  },
  formatCommand = unchangedCommand,
): string {
  const waitingFor = (ids: readonly number[], singular: string, plural: string) =>
    `waiting for ${named(
      "broker",
      [...ids].sort((a, b) => a - b),
    )}, which ${ids.length === 1 ? singular : plural}`;
  const { sources, down, silent } = brokers;
  if (sources.length > 0) {
    const state = waitingFor(
      sources,
      "is down and has records that no other broker has: start it again with its disk",
      "are down and have records that no other broker has: start them again with their disks",
    );
    return `${state}. If the data is lost, see "kontiki topics give-up --help"`;
  }
  if (down.length > 0) {
    const state = waitingFor(down, "is down: start it again", "are down: start them again");
    return `${state}, or cancel the move with "${formatCommand(commandOn("topics move", topic, "--cancel"))}"`;
  }
  if (silent.length === 0) return "";
  return `${waitingFor(silent, "does not respond", "do not respond")} (see "${formatCommand("kontiki check")}")`;
}

/** Bytes that a move copies. */
export const toMove = ({ bytes, before, replicas }: Move): number =>
  bytes * replicas.filter((id) => !before.includes(id)).length;
