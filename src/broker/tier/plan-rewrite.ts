/**
 * Plans an upload that replaces lost objects. Keys are never reused, and generations must follow offsets, so it covers
 * everything from the first lost local segment to the row's end. Calls may throw ObjectStoreError and UploadStopped.
 */
import type { BlockSource } from "./block-cache.js";
import { findLoss, findLostSegment } from "./find-loss.js";
import { cutSegment, type Manifest, type SegmentList } from "./object-formats.js";
import { type PlanParts, rejectDivergence } from "./plan-extension.js";
import { rebuildList } from "./rebuild-list.js";
import type { RemoteLog } from "./remote-log.js";
import { unlessLost } from "./restore/search-bucket.js";
import { UploadStopped } from "./tier-problems.js";
import type { UploadPlan } from "./uploader.js";

export async function planRewrite(parts: PlanParts, { replica, remote, row }: BlockSource): Promise<UploadPlan> {
  const { log, topic, partition } = replica;
  rejectDivergence({ replica, remote, row });
  await parts.location.verifyOnce(parts.coordination.image.tiers);
  const localStart = Math.max(row.start, log.start);
  if (localStart > row.end || log.writtenEnd < row.end) throw new UploadStopped();
  const loss = await findLoss(remote, row, { from: localStart, upTo: row.end, exactUpTo: row.end });
  // A quorum recovery can roll a row back so far that its manifest was deleted as garbage.
  if (loss?.kind === "manifest" && ((await remote.laterManifest(row))?.row.generation ?? 0) > row.generation + 1)
    throw new UploadStopped(`${loss.detail}, and later manifests exist: run "kontiki tier restore --dry-run"`);
  const lostFrom = loss === null || loss.kind === "state" ? row.end : Math.max(localStart, loss.base);
  const manifest = await unlessLost(remote.manifest(row)); // the cache may still have it
  const intact = manifest && (await unlessLost(listUpTo(remote, manifest, row.start, lostFrom)));
  // A rebuild also reads garbage, whose loss must not be recorded in `remote`.
  const list = intact ? { ...intact, copyFrom: Infinity } : await rebuildList(remote.asOf(row), log, row, lostFrom);
  // Replicas roll at different offsets, so a segment can continue in the local log.
  const shared = list.segments.find(({ base, next }) => base < lostFrom && lostFrom < next && next <= row.end);
  const isWhole = shared !== undefined && (await findLostSegment(remote, [shared], Infinity)) === null;
  const from = isWhole ? shared.next : lostFrom;
  const copies = list.segments
    .filter(({ base }) => base >= list.copyFrom && base < from)
    .map(({ id, base, next, appendedMs }) => ({
      base,
      next: Math.min(next, from),
      bytes: Infinity,
      lastAppendMs: appendedMs,
      storedId: id,
    }));
  const local = log.segments
    .filter(({ base, next }) => next > from && base < row.end)
    .map(({ base, next, bytes, lastAppendMs }) => ({
      base: Math.max(base, from),
      next: Math.min(next, row.end),
      bytes,
      lastAppendMs,
    }))
    .filter(({ base, next }) => base < next);
  if (log.start > from) throw new UploadStopped();
  remote.bucket.world.logger.warn(
    { topic, partition, from, to: row.end },
    from < row.end ? "uploading records again from the local log" : "writing a new manifest to replace lost objects",
  );
  const kept = cutAt(list, Math.min(from, list.copyFrom));
  return { replaced: row, start: row.start, end: row.end, kept, pieces: [...copies, ...local], state: "new" };
}

function cutAt({ pages, segments, endPosition }: SegmentList, end: number): SegmentList {
  const kept = segments.filter(({ base }) => base < end).map((one) => cutSegment(one, end));
  const last = kept.at(-1);
  return {
    pages,
    segments: kept,
    endPosition: last ? last.position + last.bytes : (segments[0]?.position ?? endPosition),
  };
}

/** The pages below `end`, followed by the segments around it. Throws if a page beyond `start` is lost. */
async function listUpTo(remote: RemoteLog, manifest: Manifest, start: number, end: number): Promise<SegmentList> {
  const pages = manifest.pages.filter(({ next }) => next <= end);
  for (const { id, next } of pages) if (next > start) await remote.read(id, "page");
  const cut = manifest.pages[pages.length];
  if (cut === undefined) return manifest;
  const segments = await remote.read(cut.id, "page");
  return { pages, segments, endPosition: (segments[0]?.position ?? 0) + cut.bytes };
}
