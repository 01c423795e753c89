/**
 * Reads from the log, and handles batches that the disk has corrupted. These are never served; the intact ones around them are. If other replicas are in sync,
 * the corruption is reported to the controller, which elects one of them. This replica fetches the batches again once the new leader has shown that it has them
 * (follower-steps.ts). If it has the only copy, the log stays as it is and readers get an error, until an operator gives the batches up.
 */
import { offset as toOffset, type Offset } from "../../../platform/base/ids.js";
import { isPromise } from "../../../platform/base/realm.js";
import { LogError, type ReadPlan } from "../../log/partition-log.js";
import type { LostRange } from "../../log/recover/log-repair.js";
import { DiskFault, isFull } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";
import { readRecords } from "../../log/read/read-records.js";
import type { INTERRUPTED, ReadOptions, ReadRecords } from "../../log/read/read-records.js";

/** What was read, up to `next`; or the reader's error. KAFKA_STORAGE_ERROR: another leader will serve it. CORRUPT_MESSAGE: no replica can. */
export type Read = ReadRecords | CorruptionError | typeof INTERRUPTED;
export type CorruptionError = "KAFKA_STORAGE_ERROR" | "CORRUPT_MESSAGE";

/** Reads hot ranges immediately, and cold ones through the thread pool. */
export function readIntact(world: World, replica: Replica, plan: ReadPlan, options: ReadOptions): Read | Promise<Read> {
  const { log } = replica;
  const { from } = options;
  return attempt(
    () => readRecords(log, plan, options),
    (error) => {
      const damage = onCorruption(world, replica, error, from);
      const { at } = error;
      if (at === undefined || at <= from || log.isClosed || from < log.start) return damage;
      const before = { maxBytes: plan.bytes, upTo: at as Offset, wholeFirstBatch: true, defersCold: true };
      const orDamage = (read: Read) => (typeof read === "string" || read.parts.length > 0 ? read : damage);
      const read = attempt(
        () => readRecords(log, log.plan(from, before), options),
        () => damage, // the next read reports the offset
      );
      return isPromise(read) ? read.then(orDamage) : orDamage(read);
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

/** @param from the requested offset: the corruption is there, unless the error names another place */
export function onCorruption(world: World, replica: Replica, { message, at }: LogError, from: Offset): CorruptionError {
  const { topic, partition, role, log } = replica;
  const place = toOffset(Math.max(at ?? from, log.start)); // a header below the start may be in the way
  const repairs = role.name === "leader" ? role.view.isr.length > 1 : role.name === "follower"; // compaction reads on followers too
  if (replica.shouldLogCorruption()) {
    world.logger.error({ topic, partition, detail: message, repairs }, "batch on disk has an invalid checksum");
    world.events.notePartition(replica, { kind: "damage-found", offset: place, hasOtherCopy: repairs });
  }
  replica.noteCorruption(place);
  if (!repairs) return "CORRUPT_MESSAGE";
  world.own(replica.reportCorruption(place), "reporting corruption");
  return "KAFKA_STORAGE_ERROR";
}

/** After a change of the ISR. Damage that was found without another copy may never be read again: a coordinator tries only once. */
export function reportIfRepairable(world: World, replica: Replica): void {
  const { role, corruptFrom } = replica;
  if (role.name === "leader" && role.view.isr.length > 1 && corruptFrom !== null)
    world.own(replica.reportCorruption(corruptFrom), "reporting corruption");
}

/**
 * Before a replica leads in `epoch`. A later epoch in its log is a flipped bit that only the metadata shows. The other replicas would truncate their intact copy of that batch
 * for this leader, so it reports the damage and waits for the next election.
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

/** What giving up the damage of a leader's log would lose; nothing for another replica. */
export async function damageOf(replica: Replica): Promise<readonly LostRange[]> {
  if (replica.role.name !== "leader" || replica.corruptFrom === null) return [];
  return replica.log.repair.find(replica.corruptFrom).catch((error: unknown) => {
    if (error instanceof LogError || error instanceof DiskFault) return []; // closed meanwhile
    throw error;
  });
}

/** @returns why it was not done; null if it was */
export async function giveUpDamage(
  world: World,
  replica: Replica,
  ranges: readonly LostRange[],
): Promise<string | null> {
  try {
    await replica.log.repair.giveUp(replica.corruptFrom);
  } catch (error) {
    if (isFull(error)) return "not enough disk space to save a copy of the corrupt segment";
    if (error instanceof LogError || error instanceof DiskFault) return error.message;
    throw error;
  }
  replica.forgetCorruption();
  world.logger.warn({ topic: replica.topic, partition: replica.partition, ranges }, "corrupt records were discarded");
  for (const { base: from, next: to, isKept } of ranges)
    if (!isKept) world.events.notePartition(replica, { kind: "records-given-up", from, to });
  return null;
}
