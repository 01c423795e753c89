/** Reads a replica for the repair of another. Every checksum is verified, so corrupt records are never copied. */
import { offset } from "../../../platform/base/branded-id-types.js";
import { isCrowded } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { AwaitsRepair, LogError } from "../../log/partition-log.js";
import { INTERRUPTED } from "../../log/read/read-records.js";
import { encodeResumePoint } from "../../log/resume-point.js";
import { isCorruption, onCorruption, readIntact } from "../leader/corrupt-batch-read-handling.js";
import type { Replica } from "../replica.js";
import type { RepairQuery, RepairReply } from "./repair-messages.js";

const REPLY_MAX_BYTES = 1024 * 1024;

type Batches = Pick<RepairReply, "isCorrupt" | "next" | "records">;

/** @returns null if the replica must be asked again later */
export async function serveRepair(world: World, replica: Replica, query: RepairQuery): Promise<RepairReply | null> {
  const { log, role } = replica;
  if (replica.busy || log.isClosed) return null;
  const { cuts } = log;
  const batches = await (query.wantsProducers === true ? readProducers(replica, query) : read(world, replica, query));
  if (batches === null || log.cuts !== cuts || replica.role !== role) return null;
  const { anchorOffset } = query;
  return {
    ...batches,
    start: log.visibleStart,
    localStart: log.start,
    end: log.writtenEnd,
    highWatermark: replica.highWatermark,
    compactedTo: log.compactedTo,
    corruptEnd: log.repair.ranges.at(-1)?.next ?? 0,
    anchorEpoch: anchorOffset >= 0 && anchorOffset < log.end ? log.epochAt(offset(anchorOffset)) : -1,
  };
}

/**
 * Returns no records if this replica may have diverged. If its own producer state is incomplete at that offset, its
 * repair may still complete it, so it is asked again. Replicas only wait for one that needs an earlier state than they
 * do, or none, which rules out a cycle.
 */
async function readProducers(replica: Replica, query: RepairQuery): Promise<Batches | null> {
  const { log, highWatermark } = replica;
  const nothing = { isCorrupt: false, next: query.offset, records: null };
  if (!Number.isSafeInteger(query.offset) || query.offset > highWatermark) return nothing;
  try {
    const point = await log.resumePoint(query.offset, { mayReplay: false, mustBeComplete: true });
    return { ...nothing, records: encodeResumePoint(point) };
  } catch (error) {
    if (error instanceof AwaitsRepair) return replica.awaitedProducersAt < query.offset ? null : nothing;
    if (error instanceof LogError) return null;
    throw error;
  }
}

async function read(world: World, replica: Replica, query: RepairQuery): Promise<Batches | null> {
  const { log } = replica;
  const upTo = Math.min(query.upTo, log.writtenEnd);
  const nothing = { isCorrupt: false, next: query.offset, records: null };
  if (!Number.isSafeInteger(query.offset) || query.offset < log.start || query.offset >= upTo) return nothing;
  const from = offset(query.offset);
  try {
    const plan = log.plan(from, { maxBytes: REPLY_MAX_BYTES, upTo, wholeFirstBatch: true, defersCold: true });
    const batches = await readIntact(world, replica, plan, { from, verifiesAll: true });
    if (batches === INTERRUPTED) return null;
    if (typeof batches !== "string") {
      const records = query.verifiesOnly ? null : Buffer.concat(batches.parts);
      const next = batches.parts.length === 0 ? upTo : batches.next; // compaction may have left no batch
      batches.release();
      return { isCorrupt: false, next, records };
    }
  } catch (error) {
    if (isCrowded(error)) return null;
    if (!isCorruption(error)) throw error;
    onCorruption(world, replica, error, from);
  }
  // Until the extent is known, the other replica would have to ask for every offset. A range may follow a gap.
  const { base = from, next = from } = log.repair.ranges.find((range) => range.next > from) ?? {};
  if (next <= from || !log.repair.isLocated(base)) return null;
  try {
    return { isCorrupt: true, next, records: await log.repair.readDoubted(Math.max(from, base)) };
  } catch (error) {
    if (isCrowded(error) || error instanceof LogError) return null;
    throw error;
  }
}
