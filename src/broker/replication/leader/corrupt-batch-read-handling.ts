/**
 * Reads from the log and handles batches that are corrupt on disk. Corrupt batches are never served, but the intact
 * batches around them are. Marking them starts a repair from the other replicas (repair/). If none has them, readers
 * get an error until an operator accepts the loss.
 */
import { offset as toOffset, type Offset } from "../../../platform/base/branded-id-types.js";
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import { AwaitsRepair, LogError, type ReadPlan } from "../../log/partition-log.js";
import type { LostRange } from "../../log/repair/log-repair.js";
import { DiskFault, isFull } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";
import { readRecords } from "../../log/read/read-records.js";
import type { INTERRUPTED, ReadOptions, ReadRecords } from "../../log/read/read-records.js";

/**
 * The records up to `next`, or an error for the reader. KAFKA_STORAGE_ERROR means that a replica may still supply the
 * records, and CORRUPT_MESSAGE that none can.
 */
export type Read = ReadRecords | CorruptionError | typeof INTERRUPTED;
export type CorruptionError = "KAFKA_STORAGE_ERROR" | "CORRUPT_MESSAGE";

/** Reads hot ranges immediately, and cold ones through the thread pool. */
export function readIntact(world: World, replica: Replica, plan: ReadPlan, options: ReadOptions): Read | Promise<Read> {
  const { log } = replica;
  const { from } = options;
  return attempt(
    () => readRecords(log, plan, options),
    (error) => {
      const corruptionError = onCorruption(world, replica, error, from);
      const { at } = error;
      if (at === undefined || at <= from || log.isClosed || from < log.start) return corruptionError;
      const before = { maxBytes: plan.bytes, upTo: at as Offset, wholeFirstBatch: true, defersCold: true };
      const orCorruptionError = (read: Read) =>
        typeof read === "string" || read.parts.length > 0 ? read : corruptionError;
      const read = attempt(
        () => readRecords(log, log.plan(from, before), options),
        () => corruptionError, // the next read reports the offset
      );
      return isPromise(read) ? read.then(orCorruptionError) : orCorruptionError(read);
    },
  );
}

function attempt(read: () => Read | Promise<Read>, onCorrupt: (error: LogError) => Read | Promise<Read>) {
  const failed = (error: unknown) => {
    if (!isCorruption(error)) throw error;
    return onCorrupt(error);
  };
  try {
    const result = read();
    return isPromise(result) ? result.catch(failed) : result;
  } catch (error) {
    return failed(error);
  }
}

export function isCorruption(error: unknown): error is LogError {
  return error instanceof LogError && error.code === "corrupt-batch";
}

/** @param from the requested offset, which is the assumed location of the corruption unless the error specifies one */
export function onCorruption(world: World, replica: Replica, error: LogError, from: Offset): CorruptionError {
  const { topic, partition, role, log } = replica;
  if (error instanceof AwaitsRepair) return "KAFKA_STORAGE_ERROR";
  // the corrupt header may be below the log start offset
  const corruptOffset = toOffset(Math.max(error.at ?? from, log.start));
  log.repair.mark(corruptOffset);
  const { isExpected } = log.repair;
  if (replica.shouldLogCorruption()) {
    const fields = { event: "corruption-found", topic, partition, detail: error.message, repairs: isExpected } as const;
    world.logger.error(fields, "records on disk are corrupt or missing");
    const hasOtherCopy = role.name === "leader" ? role.view.isr.length > 1 : role.name === "follower";
    world.events.notePartition(replica, { kind: "damage-found", offset: corruptOffset, hasOtherCopy });
  }
  return isExpected ? "KAFKA_STORAGE_ERROR" : "CORRUPT_MESSAGE";
}

/**
 * Checks a replica before it becomes leader in `epoch`. A higher epoch in its log is a bit flip, which only a
 * comparison with the metadata can detect. Followers would truncate their intact copy of that batch, so the replica
 * reports the corruption and waits for the next election.
 */
export function mayLead(world: World, replica: Replica, epoch: number): boolean {
  const { topic, partition, log } = replica;
  if (log.lastEpoch <= epoch) return true;
  const fields = { topic, partition, epoch, found: log.lastEpoch };
  const at = log.repair.dropEpochsAbove(epoch);
  world.logger.error(
    { ...fields, damagedAt: at },
    "log contains an invalid leader epoch, higher than the partition's current epoch",
  );
  if (at === null) return true;
  world.events.notePartition(replica, { kind: "damage-found", offset: at, hasOtherCopy: null });
  world.own(replica.reportCorruption(at), "reporting corruption");
  return false;
}

/** Returns the offset ranges that discarding a leader's corrupt records would lose. Empty if it is not the leader. */
export async function findCorruptRanges(replica: Replica): Promise<readonly LostRange[]> {
  if (replica.role.name !== "leader" || replica.corruptFrom === null) return [];
  // Only the wait for missing oldest files can be ended while a broker is down, so they are given up separately.
  const { start, repair } = replica.log;
  if (repair.missingOldestEnd !== null) return [{ base: start, next: repair.missingOldestEnd, isKept: false }];
  return repair.find().catch((error: unknown) => {
    if (error instanceof LogError || error instanceof DiskFault) return []; // the log was closed meanwhile
    throw error;
  });
}

/** Discards the corrupt records. @returns an error message, or null on success */
export async function discardCorruptRecords(
  world: World,
  replica: Replica,
  ranges: readonly LostRange[],
): Promise<string | null> {
  try {
    await replica.log.repair.giveUp();
  } catch (error) {
    if (isFull(error)) return "not enough disk space to save a copy of the corrupt segment";
    if (error instanceof LogError || error instanceof DiskFault) return error.message;
    throw error;
  }
  replica.onRepairProgress();
  world.logger.warn({ topic: replica.topic, partition: replica.partition, ranges }, "corrupt records were discarded");
  for (const { base: from, next: to, isKept } of ranges)
    if (!isKept) world.events.notePartition(replica, { kind: "records-given-up", from, to });
  return null;
}
