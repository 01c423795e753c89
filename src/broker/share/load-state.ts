/**
 * Loads the stored state of a share partition. If it has no start offset yet, `share.auto.offset.reset` determines one.
 */
import type { OffsetReset } from "../../controller/metadata/effective-group-settings.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { World } from "../../platform/world/world.js";
import type { Persister, SharePartitionKey, ShareState } from "./persister.js";
import { NOT_LEADER, rejection, type Rejection } from "./request-error-type.js";
import type { Failed } from "./state-writer.js";

const RETRY_MS = 20;
const LATEST = -1n;
const EARLIEST = -2n;

export interface LoadParts {
  readonly persister: Persister;
  readonly replicas: Pick<ReplicaManager, "listOffset">;
}

export interface Loading {
  readonly key: SharePartitionKey;
  readonly leaderEpoch: number;
  readonly offsetReset: OffsetReset;
  readonly isWanted: () => boolean;
}

export interface Loaded {
  readonly stored: ShareState;
  readonly startOffset: number;
}

/** Retries while the coordinator or the log end offset is unavailable, until `isWanted` returns false. */
export async function loadState(world: World, parts: LoadParts, loading: Loading): Promise<Loaded | Rejection> {
  const { key, leaderEpoch, isWanted } = loading;
  for (; isWanted(); await world.clock.sleep(RETRY_MS)) {
    const read = await parts.persister.read(key, leaderEpoch, { isWanted });
    if (!read.ok && read.error === "COORDINATOR_NOT_AVAILABLE") continue;
    if (!read.ok) return toRejection(read);
    const stored = read.value;
    const startOffset = stored.startOffset >= 0 ? stored.startOffset : await resetOffset(world, parts, loading);
    if (typeof startOffset === "number") return { stored, startOffset };
    if (startOffset !== "OFFSET_NOT_AVAILABLE") return rejection(startOffset);
  }
  return NOT_LEADER;
}

async function resetOffset(world: World, parts: LoadParts, loading: Loading): Promise<number | ErrorName> {
  const { key, leaderEpoch: currentEpoch, offsetReset } = loading;
  const find = async (timestamp: bigint) => {
    const options = { timestamp, currentEpoch, isolation: "read-uncommitted", replicaId: -1 } as const;
    const found = await parts.replicas.listOffset({ topicId: key.topicId, partition: key.partition }, options);
    return found.error === "NONE" ? Number(found.offset) : found.error;
  };
  if (offsetReset.kind === "earliest") return await find(EARLIEST);
  const latest = await find(LATEST); // Read this first, because a record may be appended during the timestamp search.
  if (offsetReset.kind !== "by-duration") return latest;
  const found = await find(BigInt(Math.max(0, world.clock.wallMs() - offsetReset.durationMs)));
  return found === -1 ? latest : found;
}

/** Maps a persister error to the error that Kafka clients expect. */
export function toRejection({ error, message }: Failed): Rejection {
  if (error === "FENCED_LEADER_EPOCH" || error === "FENCED_STATE_EPOCH")
    return rejection("NOT_LEADER_OR_FOLLOWER", message);
  if (error !== "INVALID_REQUEST") return rejection(error, message);
  return rejection(
    "UNKNOWN_SERVER_ERROR",
    "The share group has no state for this partition, because it has not been assigned to a member.",
  );
}
