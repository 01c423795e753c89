/** Handles ListOffsets and OffsetForLeaderEpoch for one partition on its leader. */
import { hasRecords } from "../../../controller/metadata/tier-table.js";
import { isWorkerFailure } from "../../../platform/world/worker-failure.js";
import { type Epoch, offset } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { LogError } from "../../log/types.js";
import type { FoundLeader } from "../found-leader.js";
import type { Replica } from "../replica.js";
import type { Isolation } from "../request-types.js";
import type { Tier } from "../tier-interface.js";
import { isCorruption, onCorruption } from "./corrupt-batch-read-handling.js";

export interface ListOffsetOptions {
  /** A time, or one of Kafka's special timestamps, which are negative. */
  readonly timestamp: bigint;
  readonly currentEpoch: number;
  readonly isolation: Isolation;
  readonly replicaId: number;
}

export type ListOffsetOutcome =
  | { readonly error: "NONE"; readonly timestamp: bigint; readonly offset: bigint; readonly epoch: number }
  | { readonly error: Exclude<ErrorName, "NONE"> };

const LATEST = -1n;
const EARLIEST = -2n;
const MAX_TIMESTAMP = -3n;
const EARLIEST_LOCAL = -4n;
const LATEST_TIERED = -5n;
const EARLIEST_PENDING_UPLOAD = -6n;

/** Kafka's replica id for a request that a follower may answer. */
const DEBUGGING_REPLICA = -2;

/** Tools ask followers for their local start, to preview the loss from disabling tiering. Null for other requests. */
export function followerStart(replica: Replica | undefined, options: ListOffsetOptions): ListOffsetOutcome | null {
  const isAsked = options.replicaId === DEBUGGING_REPLICA && options.timestamp === EARLIEST_LOCAL;
  if (!isAsked || replica?.role.name !== "follower") return null;
  return { error: "NONE", timestamp: -1n, offset: BigInt(boundaryOf(replica, EARLIEST_LOCAL) ?? 0), epoch: -1 };
}

/** ListOffsets of one partition: by timestamp, or by one of Kafka's special timestamps. */
export async function listOffset(
  world: World,
  found: FoundLeader,
  options: ListOffsetOptions,
  tier?: Tier,
): Promise<ListOffsetOutcome> {
  if (!found.ok) return errorOutcome(found.error);
  const { replica } = found;
  if (replica.role.name !== "leader") return errorOutcome("NOT_LEADER_OR_FOLLOWER");
  const { view } = replica.role;
  if (options.currentEpoch >= 0 && options.currentEpoch !== view.epoch)
    return errorOutcome(options.currentEpoch < view.epoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH");
  const { timestamp } = options;
  if (timestamp < EARLIEST_PENDING_UPLOAD) return errorOutcome("UNSUPPORTED_VERSION");

  const { log } = replica;
  const epoch = view.epoch;
  const nothing: ListOffsetOutcome = { error: "NONE", timestamp: -1n, offset: -1n, epoch: -1 };
  const asReplica = options.replicaId >= 0;
  const end = asReplica
    ? log.writtenEnd
    : options.isolation === "read-committed"
      ? replica.lastStable
      : replica.highWatermark;
  const isBounded = !asReplica && (timestamp >= LATEST || timestamp === MAX_TIMESTAMP);
  if (isBounded && options.isolation === "read-committed" && replica.mayHideTransaction)
    return errorOutcome("OFFSET_NOT_AVAILABLE");
  // While a new leader's high watermark is below the start of its epoch, it may be lower than the offsets that clients
  // have seen (KIP-207).
  const isBehind = !asReplica && view.highWatermark < view.epochStart;
  if (timestamp === LATEST)
    return isBehind
      ? errorOutcome("OFFSET_NOT_AVAILABLE")
      : { error: "NONE", timestamp: -1n, offset: BigInt(end), epoch };
  if (timestamp < 0n && timestamp !== MAX_TIMESTAMP) {
    const at = boundaryOf(replica, timestamp);
    if (at === null) return nothing;
    return {
      error: "NONE",
      timestamp: -1n,
      offset: BigInt(at),
      epoch: at === log.end ? epoch : log.epochAt(offset(at)),
    };
  }
  const wanted = timestamp === MAX_TIMESTAMP ? "max" : Number(timestamp);
  const findLocally = () => (wanted === "max" ? log.timestamps.findMax(end) : log.timestamps.find(wanted, end));
  const finding = replica.tier === null || tier === undefined ? findLocally() : tier.search(replica, wanted, end);
  const hit = await finding.catch((error: unknown): ErrorName => {
    if (error instanceof LogError && error.code === "closed") return "NOT_LEADER_OR_FOLLOWER";
    if (isWorkerFailure(error)) return "REQUEST_TIMED_OUT";
    if (!isCorruption(error)) throw error;
    return replica.epoch === epoch ? onCorruption(world, replica, error, log.start) : "NOT_LEADER_OR_FOLLOWER";
  });
  if (typeof hit === "string") return errorOutcome(hit);
  if (hit === null) return isBehind ? errorOutcome("OFFSET_NOT_AVAILABLE") : nothing;
  return { error: "NONE", timestamp: BigInt(hit.timestampMs), offset: BigInt(hit.offset), epoch: hit.epoch };
}

function boundaryOf({ log, tier }: Replica, timestamp: bigint): number | null {
  if (timestamp === EARLIEST) return log.visibleStart;
  if (timestamp === EARLIEST_LOCAL) return Math.max(log.visibleStart, log.start);
  if (tier === null || !hasRecords(tier.row)) return null;
  return timestamp === LATEST_TIERED ? tier.row.end - 1 : tier.row.end;
}

function errorOutcome(error: ErrorName): ListOffsetOutcome {
  return { error: error === "NONE" ? "UNKNOWN_SERVER_ERROR" : error };
}

export interface EpochEnd {
  readonly error: ErrorName;
  readonly epoch: number;
  readonly end: bigint;
}

/** OffsetForLeaderEpoch of one partition: where an epoch ends in the leader's log (KIP-101, KIP-320). */
export function endOfEpoch(
  found: FoundLeader,
  { currentEpoch, epoch }: { readonly currentEpoch: number; readonly epoch: number },
): EpochEnd {
  if (!found.ok) return { error: found.error, epoch: -1, end: -1n };
  const current = found.replica.epoch;
  if (currentEpoch >= 0 && currentEpoch !== current)
    return { error: currentEpoch < current ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH", epoch: -1, end: -1n };
  if (epoch > current || epoch < 0) return { error: "NONE", epoch: -1, end: -1n };
  const end = found.replica.log.endOfEpoch(epoch as Epoch);
  return { error: "NONE", epoch: end.epoch, end: BigInt(end.end) };
}
