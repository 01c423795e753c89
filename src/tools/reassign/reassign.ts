/** Executes reassignments in batches with a temporary replication throttle, and reports their progress. */
import { counted } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { partitionSizes } from "../../client/admin/log-dirs.js";
import { alterPartitionReassignments, type ReassignmentTarget } from "../../client/admin/reassignments.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeMetadata } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { unchangedCommand } from "../../client/cluster/connection-error-messages.js";
import { UserError } from "../../client/cluster/errors.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import { logDirectories, movingPartitions, type PartitionState, untilDecided } from "./cluster-state.js";
import { prepareBatch, type SpaceOptions } from "./disk-space-check.js";
import type { Move } from "./placement.js";
import { clearThrottles, type EarlierRates, endThrottle, setThrottle } from "./throttle.js";

export { beforeOf } from "./cluster-state.js";

/** The number of partitions that move concurrently. Each temporarily needs disk space for an extra replica. */
const PORTION = 100;
const LOOK_MS = 500;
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

/** Like `reassignCurrent`, but fails if it has skipped a move. */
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
 * @returns the moves that it started, which excludes planned moves that had become outdated
 * @throws UserError if a move is rejected, after cancelling the moves in progress and removing the throttle
 */
export async function reassignCurrent(
  cluster: ClusterClient,
  moves: readonly Move[],
  options: ReassignOptions,
): Promise<readonly Move[]> {
  const { throttle = null, wait = true, note = () => undefined, warn = note, everyMs = NOTE_MS } = options;
  await clearThrottles(cluster, moves);
  const progress = new Progress(cluster, moves, { note, warn, everyMs });
  const started: (readonly Move[])[] = [];
  const size = wait ? PORTION : moves.length;
  for (let left = moves; left.length > 0;) {
    const { batch: portion, later } = await prepareBatch(cluster, left.slice(0, size), wait, options);
    left = [...later, ...left.slice(size)];
    if (portion.length === 0) continue;
    started.push(portion);
    let earlier: EarlierRates | null = null;
    try {
      if (throttle !== null) earlier = await setThrottle(cluster, portion, throttle);
      await submit(cluster, portion, portion.every(keepsFactor));
      if (wait) await waitForMoves(cluster, portion, progress);
    } catch (error) {
      const rates = earlier;
      await cancelReassignment(cluster, portion)
        .then(() => (rates === null ? undefined : endThrottle(cluster, portion, rates)))
        .catch(() => undefined); // report the original error, not a cleanup failure
      throw error;
    }
    if (wait && earlier !== null) await endThrottle(cluster, portion, earlier);
  }
  return started.flat();
}

/** For these moves, the controller also catches a new factor or cordon that is more recent than the batch's check. */
const keepsFactor = ({ targets, before, replicas, adding = [] }: Move) =>
  targets !== undefined && adding.length === 0 && before.length === replicas.length;

/** Cancels these moves, and ends their throttle. */
export async function cancelReassignment(cluster: ClusterClient, moves: readonly TopicPartition[]): Promise<void> {
  await submit(
    cluster,
    moves.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
  );
  await clearThrottles(cluster, moves);
}

/** Results that are not failures, including a move that already completed and a concurrently deleted topic. */
const IGNORED: readonly string[] = ["NONE", "NO_REASSIGNMENT_IN_PROGRESS", "UNKNOWN_TOPIC_OR_PARTITION"];

async function submit(
  cluster: ClusterClient,
  targets: readonly ReassignmentTarget[],
  isFactorKept = false,
): Promise<void> {
  if (targets.length === 0) return;
  const result = await untilDecided(
    cluster,
    (client) => alterPartitionReassignments(client, targets, isFactorKept),
    (whole) => [whole, ...whole.partitions],
  );
  if (hasFailed(result)) throw rejectionOf("cannot move partitions", result);
  const failure = result.partitions.find(({ error }) => !IGNORED.includes(error));
  if (failure !== undefined) throw rejectionOf(`cannot move ${partitionKey(failure)}`, failure);
}

async function waitForMoves(cluster: ClusterClient, portion: readonly Move[], progress: Progress): Promise<void> {
  const ours = new Set(portion.map(partitionKey));
  for (;;) {
    const left = (await movingPartitions(cluster)).filter((one) => ours.has(partitionKey(one)));
    if (left.length === 0) return progress.done(portion);
    await progress.show(portion, left);
    await cluster.clock.sleep(LOOK_MS);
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
    const copied = (one: Move) => {
      const moving = waiting.get(partitionKey(one));
      return moving === undefined
        ? toMove(one)
        : moving.adding.reduce((sum, id) => sum + Math.min(one.bytes, sizes.get(id)?.get(partitionKey(one)) ?? 0), 0);
    };
    const bytes = this.#doneBytes + portion.reduce((sum, one) => sum + copied(one), 0);
    const rate = Math.max(0, ((bytes - this.#before.bytes) / (nowMs - this.#before.atMs)) * 1_000);
    this.#before = { bytes, atMs: nowMs };
    const moved = this.#doneMoves + portion.length - left.length;
    const silent = receivers.filter((id) => found.get(id)?.length === 0);
    this.shown.note(
      `${moved} of ${counted(this.moves.length, "partition")} moved, ${sizeText(bytes)} of ${sizeText(this.#bytes)}, ${sizeText(rate)}/s${rate > 0 ? `, about ${durationText(((this.#bytes - bytes) / rate) * 1_000)} left` : ""}`,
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
    return blockedText(
      leaderless[0]?.topic ?? names[0] ?? "",
      {
        sources: [...new Set(leaderless.flatMap(({ isr }) => isr))].filter(isDown),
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
