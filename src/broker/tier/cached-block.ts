/**
 * A block of the cache, and the connection that reads it.
 *
 *   queued ──memory──▶ loading ──▶ ready ──▶ evicted
 *    ▲  ▲                 │          │
 *    │  └──── failed ◀────┘          │ evicted while partly read
 *    └─────── outlined ◀─────────────┘
 */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import type { AbortedTransaction } from "../log/producers/aborted-transaction-index-format.js";
import type { Replica } from "../replication/replica.js";
import type { BlockMemory } from "./block-memory.js";
import { BLOCK_BYTES } from "./object-formats.js";
import type { BlockContent, BlockLocation, RemoteLog } from "./remote-log.js";

/** How long a downloaded block is safe from other readers, and how long a failed download is not repeated. */
export const HOLD_MS = 1_000;
/** After this time without use, a block may no longer be needed. */
export const IDLE_MS = 10_000;
/** A consumer that processes records may take `max.poll.interval.ms` to return for its block. */
const AWAITED_MS = 300_000;
/** Smaller blocks count as this size, which bounds their number. */
export const BLOCK_MIN_BYTES = 64 * 1024;

export interface BlockSource {
  readonly replica: Replica;
  readonly remote: RemoteLog;
  readonly row: TierRow;
}

interface LastRead {
  readonly from: number;
  readonly next: number;
  readonly bytes: number;
  /** When reads first began at this offset, and for how long they have been repeated. */
  readonly firstMs: number;
  readonly repeatedMs: number;
}

export class BlockReader {
  /** In the order of their first request, so that a connection's partitions take turns. */
  readonly queued = new Set<CachedBlock>();
  /** Its blocks that are loading or ready, and not yet read to their end. */
  readonly held = new Set<CachedBlock>();
  askedMs = -Infinity;
  /** When it last read a block, or one became ready for it. */
  fedMs = -Infinity;
  /** Since this time, it has kept fetching, and has read each block soon after its download. */
  promptSinceMs = 0;

  get heldBytes(): number {
    let bytes = 0;
    for (const block of this.held) if (!block.isStuck) bytes += block.bytes;
    return bytes;
  }

  isPrompt(nowMs: number): boolean {
    return nowMs - this.promptSinceMs >= HOLD_MS && nowMs - this.askedMs < HOLD_MS;
  }

  /** Nothing is downloaded for a reader that may have left, but its queue keeps its order. */
  isPresent(nowMs: number): boolean {
    return nowMs - this.askedMs < 2 * HOLD_MS;
  }
}

export class CachedBlock {
  state: "outlined" | "queued" | "loading" | "ready" | "failed" = "outlined";
  /** A read of [from, end) begins in this block. The range changes whenever the block is located. */
  end: number;
  location: BlockLocation | undefined;
  /** Set for a slice of a block, whose download has only batches. */
  aborted: readonly AbortedTransaction[] | undefined;
  /** Null for a ready block if the range has no records. */
  content: BlockContent | null = null;
  memory: BlockMemory | null = null;
  /** The memory that the block holds while it is loading or ready. */
  bytes = BLOCK_BYTES;
  queuedMs = 0;
  readyMs = 0;
  /** Stays set during retries. */
  failedMs: number | null = null;
  /** The number of blocks that were read ahead of its predecessor. */
  window = 0;
  use: "unread" | "awaited" | "begun" | "finished" = "unread";
  lastRead: LastRead | null = null;

  /** @param reader the last one that asked for the block */
  constructor(
    readonly source: BlockSource,
    public from: number,
    public reader: BlockReader,
    public usedMs: number,
  ) {
    this.end = from + 1;
  }

  locate(location: BlockLocation): void {
    const { base, recordsEnd, bytes, abortedBytes } = location.entry;
    this.location = location;
    this.from = Math.min(this.from, base);
    this.end = recordsEnd; // a retry may find a shorter block, if the records were uploaded again
    this.bytes = bytesOf(bytes, abortedBytes);
  }

  /** How long its reader has fetched without asking for it, for example after a seek. */
  get skippedMs(): number {
    return this.reader.askedMs - this.usedMs;
  }

  /** Its reader repeats the same read, so it would never finish the block. */
  get isStuck(): boolean {
    return this.lastRead !== null && this.lastRead.repeatedMs >= HOLD_MS;
  }

  /** Notes a read that has returned records. */
  onRead(read: Pick<LastRead, "from" | "next" | "bytes">, nowMs: number): void {
    const firstMs = this.lastRead?.from === read.from ? this.lastRead.firstMs : nowMs;
    this.lastRead = { ...read, firstMs, repeatedMs: nowMs - firstMs };
  }

  isExpired(nowMs: number): boolean {
    if (this.state === "loading") return false;
    if (this.state === "queued" && this.skippedMs >= 2 * HOLD_MS) return true;
    return nowMs - this.usedMs >= (this.state === "failed" || this.use === "finished" ? IDLE_MS : AWAITED_MS);
  }
}

export const bytesOf = (batchBytes: number, abortedBytes: number): number =>
  Math.max(BLOCK_MIN_BYTES, batchBytes + 4 * abortedBytes);
