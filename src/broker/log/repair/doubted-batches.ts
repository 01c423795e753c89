/**
 * A doubted batch has a valid checksum and fitting offsets, but its leader epoch, which the checksum does not
 * cover, contradicts its neighbors or the leader epoch cache. It counts as corrupt, so that another replica supplies
 * the true epoch. If none can, its own bytes are the last source of its offsets.
 */
import {
  HEADER_BYTES,
  MAGIC,
  readBatchHeader,
  isIntact,
  stampBase,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import type { LogState } from "../log-state.js";
import { matchesChecksum, scanBatches, type FoundBatch } from "../recover/batch-scan.js";
import type { CorruptRange } from "../recover/corrupt-range.js";
import { skipCorruptBatches } from "../recover/skip-corrupt-batches.js";
import type { Segment } from "../segment.js";

/** Offsets, and their byte range [from, to) in the segment file. */
export interface Extent extends CorruptRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Splits a corrupt range so that each doubted batch is a range of its own, with the compaction gaps around it.
 * @param endsWhole whether offsets after the range's last batch are missing records, and not a compaction gap
 */
export function splitAtDoubted(
  state: LogState,
  segment: Segment,
  range: Extent,
  endsWhole: boolean,
): Promise<readonly (Extent & { readonly isDoubted: boolean })[]> {
  return withoutPlaceholders(state, segment, range.to, async (file) => {
    const parts = [];
    const hasGaps = !endsWhole && range.next <= state.compactedTo;
    let rest = range;
    for (let found; (found = await findDoubted(state, file, rest, endsWhole || hasGaps)) !== null;) {
      const { position: from, header } = found;
      const to = from + header.bytes;
      const batch = {
        base: from === rest.from ? rest.base : header.baseOffset,
        next: hasGaps && to === rest.to ? rest.next : header.lastOffset + 1,
        from,
        to,
      };
      if (from > rest.from) parts.push({ ...rest, next: batch.base, to: from, isDoubted: false });
      parts.push({ ...batch, isDoubted: true });
      rest = { ...rest, base: batch.next, from: batch.to };
    }
    return parts.length > 0 && rest.base === rest.next ? parts : [...parts, { ...rest, isDoubted: false }];
  });
}

async function findDoubted(
  state: LogState,
  file: DiskFile,
  range: Extent,
  mayEndEarly: boolean,
): Promise<FoundBatch | null> {
  const { base, next, from, to } = range;
  const bytes = Buffer.alloc(HEADER_BYTES);
  if (to - from < HEADER_BYTES || (await file.read(from, bytes)) < HEADER_BYTES) return null;
  const header = readBatchHeader(bytes);
  const isFramed = header.magic === MAGIC && header.bytes >= HEADER_BYTES && from + header.bytes <= to;
  let found: FoundBatch = { position: from, header };
  if (base < state.compactedTo) {
    if (!isFramed || !(await hasTrustedOffset(state, file, range, header))) return null;
    if (!(await matchesChecksum(file, from, bytes))) return null;
  } else if (!isFramed || header.baseOffset !== base || !(await matchesChecksum(file, from, bytes))) {
    const skipped = await skipCorruptBatches({ file, position: from, base, size: to }, { base: next, epoch: -1 });
    if (!("intact" in skipped)) return null;
    found = skipped.intact;
  }
  const { lastOffset, recordCount } = found.header;
  const isLast = found.position + found.header.bytes === to;
  const fits = lastOffset + 1 === next ? isLast : lastOffset < next && (!isLast || mayEndEarly);
  return fits && recordCount >= 0 ? found : null;
}

/**
 * Where compaction may have left gaps, records cannot be counted. The base offset of the range's first batch is then
 * trusted as in any scan, unless a wrong one would explain why the range is corrupt.
 */
async function hasTrustedOffset(
  { services, compactedTo, epochs }: LogState,
  file: DiskFile,
  { base, next, from, to }: Extent,
  { baseOffset, leaderEpoch }: BatchHeader,
): Promise<boolean> {
  const isEpochOfRange = leaderEpoch >= epochs.epochAt(base) && leaderEpoch <= epochs.epochAt(next - 1);
  if (isEpochOfRange && leaderEpoch !== epochs.epochAt(baseOffset)) return false;
  if (baseOffset === base) return true;
  const offsets = { minOffset: base, following: { base: next, epoch: -1 }, compactedTo, contiguousFrom: compactedTo };
  const options = { ...offsets, from, to, checksums: true, isEpochRight: () => true };
  return (await scanBatches(file, services.buffers, options, () => true)).reason === "end";
}

/**
 * @param latest the highest epoch that the batch may have had, or null if the leader epoch cache has its epoch
 * @returns the batch with a leader epoch that fits the log, or null if the disk has altered it since the scan
 */
export async function readDoubted(
  state: LogState,
  segment: Segment,
  { base, next, from, to }: Extent,
  latest: number | null,
): Promise<Buffer | null> {
  const batch = Buffer.alloc(to - from);
  await withoutPlaceholders(state, segment, to, (file) => file.read(from, batch));
  const { baseOffset, lastOffset, bytes, magic, leaderEpoch } = readBatchHeader(batch);
  if (bytes !== batch.length || magic !== MAGIC || !isIntact(batch, 0, bytes)) return null;
  if (baseOffset < base || lastOffset >= next) return null;
  const cached = state.epochs.epochAt(Math.max(baseOffset, state.start));
  stampBase(batch, 0, { offset: baseOffset, epoch: Math.max(0, chooseEpoch(leaderEpoch, cached, latest ?? cached)) });
  return batch;
}

/** The leader of `latest` had this batch too, so that epoch never hides a divergence, as a lower one could. */
function chooseEpoch(stored: number, cached: number, latest: number): number {
  if (cached < 0) return latest;
  const originals = [stored, ...Array.from({ length: 32 }, (_, bit) => stored ^ (1 << bit))];
  const mayBeLater = originals.some((epoch) => epoch > cached && epoch <= latest);
  return stored === cached || (originals.includes(cached) && !mayBeLater) ? cached : latest;
}

/** The log's own handle returns placeholders in place of corrupt bytes. */
export async function withoutPlaceholders<T>(
  { services }: LogState,
  { file }: Segment,
  size: number,
  use: (file: DiskFile) => Promise<T>,
): Promise<T> {
  const raw = services.files.existing(file.path, size);
  raw.hasBadSector = file.hasBadSector;
  return await use(raw).finally(() => raw.retire());
}
