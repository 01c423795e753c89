/** The sizes, upload lag and problems of one tiered replica, for DescribeTier and the metrics. */
import { hasRecords, pendingFrom } from "../../controller/metadata/tier-table.js";
import { isLoss } from "./bucket.js";
import { lossOf } from "./objects-state.js";
import type { LedPartition } from "./tier-leader.js";
import type { TierProblem } from "./tier-problems.js";

export interface TierStatus {
  readonly localBytes: number;
  readonly remoteBytes: number;
  /** The closed segments whose upload is due, and the time since the last append to the oldest. */
  readonly lagSegments: number;
  readonly lagBytes: number;
  readonly lagMs: number;
  /** All segments that are not in the bucket, including the active one, and the age of their oldest record. */
  readonly pendingBytes: number;
  readonly pendingMs: number;
  /** Why a job of this replica fails, or null. */
  readonly problem: string | null;
  /** The gravest problem that retries have not resolved, or null. */
  readonly lasting: TierProblem | null;
}

export function partitionStatus(partition: LedPartition, nowMs: number): TierStatus {
  const { replica, row, remote, jobs } = partition;
  const due = partition.due(Infinity);
  return {
    localBytes: replica.log.bytes,
    remoteBytes: row.bytes,
    lagSegments: due.length,
    lagBytes: due.reduce((sum, { bytes }) => sum + bytes, 0),
    lagMs: Math.max(0, nowMs - (due[0]?.lastAppendMs ?? nowMs)),
    ...pendingRecords(partition, nowMs),
    problem: jobs.problem,
    lasting: remote.bucket.store === null ? null : (unreadableRecords(partition) ?? failingJob(partition)),
  };
}

function pendingRecords({ replica, row }: LedPartition, nowMs: number) {
  const { segments, start } = replica.log;
  const from = Math.max(pendingFrom(row), start);
  const pending = segments.filter(({ next, bytes }) => next > from && bytes > 0);
  const [first] = pending;
  if (first === undefined) return { pendingBytes: 0, pendingMs: 0 };
  // After a restart, a closed segment's first append is unknown. The preceding record's time errs on the old side.
  const uploadedMs = hasRecords(row) && row.maxTimestampMs >= 0 ? row.maxTimestampMs : Infinity;
  const precedingMs = segments[segments.indexOf(first) - 1]?.lastAppendMs ?? uploadedMs;
  const appendedMs = first.firstAppendMs ?? Math.min(precedingMs < 0 ? Infinity : precedingMs, first.lastAppendMs);
  return {
    pendingBytes: pending.reduce((sum, { bytes }) => sum + bytes, 0),
    pendingMs: Math.max(0, nowMs - appendedMs),
  };
}

/** Records that this replica has on its disk are not lost, so the advice never is to delete them. */
function unreadableRecords({ replica, row, remote, jobs }: LedPartition): TierProblem | null {
  // A follower that misses the manifest may be using the wrong bucket, which is no reason to delete records.
  const isLeader = replica.role.name === "leader";
  const failures = remote.lost.of(row).filter(({ manifest }) => isLeader || manifest === undefined);
  const lost = failures.find(({ state }) => state === "lost");
  // The remedy for a lost object deletes all earlier records, so it is withheld while some of those may be archived.
  const unreadable = failures.find(({ state, error, end }) =>
    lost === undefined ? state === "unreadable" : !isLoss(error.code) && end <= lost.end,
  );
  const found = unreadable ?? lost;
  if (found === undefined || replica.log.start <= row.start) return null;
  const detail = [unreadable, lost].flatMap((one) => one?.error.message ?? []).join("; in addition, ");
  const lostEnd = Math.min((lost ?? found).end, replica.log.start, jobs.lostEnd ?? Infinity);
  if (found !== lost) return { code: "object-unreadable", detail, lostEnd };
  if (found.manifest === undefined) return { code: "object-lost", detail, lostEnd };
  // A lost manifest or page is a reason to delete records only once its rebuild has found some to be lost.
  return {
    code: jobs.lostEnd === undefined ? "upload-failing" : "object-lost",
    detail: `${detail}; ${jobs.uploadProblem ?? "the leader is rebuilding the list of segments"}`,
    lostEnd,
  };
}

function failingJob({ replica, objects, jobs }: LedPartition): TierProblem | null {
  const upload = jobs.lastingProblem("upload");
  if (upload !== null) return { code: "upload-failing", detail: upload };
  const detail = jobs.lastingProblem("expire") ?? jobs.lastingProblem("verify");
  if (detail === null) return null;
  const loss = lossOf(objects);
  if (loss === null || loss.kind === "manifest" || loss.kind === "state" || replica.role.name === "leader")
    return { code: "bucket-failing", detail };
  const [from, to] = [Math.max(loss.base, replica.log.start), Math.min(loss.next, replica.log.end)];
  return {
    code: "upload-failing",
    detail: `${loss.detail}. This follower keeps offsets ${from} to ${to - 1}: if it is in sync, make it the leader, which uploads them again. Otherwise restore the object, or copy its segment files and delete the records below offset ${loss.next}`,
  };
}
