/**
 * Verifies the base offset of a batch after bytes whose records cannot be counted, such as a bad sector. Each later
 * header, and the end of the segment, implies a base offset for it, and the majority decides.
 *
 *   stored base offset    |▒▒▒▒▒▒|  56 | 125 | 130 |  135 (next segment)
 *   implied for the first           56   120   120    120
 */
import type { OffsetGaps } from "../types.js";
import type { FoundBatch, NextSegment } from "./batch-scan.js";
import { restoreHeader, type BadBatch } from "./skip-corrupt-batches.js";

const COMPARED_BATCHES = 5;

interface Vote {
  /** The implied base offset of the first batch. */
  readonly base: number;
  /** The batch that implies it, if its checksum is valid. */
  readonly batch: FoundBatch | null;
}

/** The first batch whose offset can be trusted, or else the position of the last one that is in doubt. */
export type Confirmed = { readonly intact: FoundBatch } | { readonly doubtedAt: number };

export async function confirmBaseOffset(
  first: FoundBatch,
  bad: BadBatch,
  following: NextSegment | null,
  gaps: OffsetGaps,
): Promise<Confirmed> {
  const stored = first.header.baseOffset;
  const votes: Vote[] = [{ base: stored, batch: first }];
  let position = first.position + first.header.bytes;
  let count = first.header.lastOffsetDelta + 1;
  const mayVote = (base: number, isExact: boolean) =>
    votes.some((vote) => vote.base === base) ||
    (base > bad.base && base + count <= (following?.base ?? bad.base + 2 ** 31) && (isExact || isOneBit(base, stored)));
  for (let compared = 1; compared < COMPARED_BATCHES; compared++) {
    const restored = await restoreHeader(bad.file, position, bad.size);
    if (restored === null) break;
    const { header, state } = restored;
    const base = header.baseOffset - count;
    count += header.lastOffsetDelta + 1;
    if (mayVote(base, gaps === "corrupt")) votes.push({ base, batch: state === "whole" ? { position, header } : null });
    position += header.bytes;
  }
  // The file may have been shortened, so its end contradicts the first batch only if a flipped bit explains that.
  if (position === bad.size && following !== null && mayVote(following.base - count, false))
    votes.push({ base: following.base - count, batch: null });
  if (votes.length === 1) return { intact: first };

  // A real gap also divides the votes, so if there may be one, any two that agree are enough.
  const enough = gaps === "corrupt" ? Infinity : 2;
  const support = (vote: Vote) => Math.min(enough, votes.filter(({ base }) => base === vote.base).length);
  const most = Math.max(2, ...votes.map(support));
  const intact = votes.find((vote) => vote.batch !== null && support(vote) === most)?.batch ?? null;
  if (intact !== null) return { intact };
  return { doubtedAt: (votes.findLast(({ batch }) => batch !== null)?.batch ?? first).position };
}

function isOneBit(a: number, b: number): boolean {
  const difference = BigInt(a) ^ BigInt(b);
  return (difference & (difference - 1n)) === 0n;
}
