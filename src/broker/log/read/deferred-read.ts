/** Records that stay in their segment until a socket has space for them, so that a slow reader holds no memory. */
import { DEFERRED_MAX_BYTES, DeferredBytes } from "../../../platform/base/deferred-bytes.js";
import { DiskFault, type DiskFile, type FileRegion } from "../../../platform/world/disk.js";
import { bytesTotal } from "../../../platform/base/bytes.js";
import type { LogState } from "../log-state.js";
import { LogError, type LentBytes, type ReadPlan } from "../types.js";

/** Verified records stay in memory for this long, within this total, so that a fast reader's are not read twice. */
const KEPT = { ms: 1_000, maxBytes: 16 * 2 ** 20 };

/** The state shared by all deferred parts of one read. */
export class DeferredRead {
  kept: LentBytes | null = null;
  readonly #cuts: number;
  /** The page cache generation in which the records were read for verification; null if they were not read. */
  readonly #generation: number | null;

  /** @param onFault receives a corruption or a disk fault. It throws if the broker cannot continue. */
  constructor(
    private readonly state: LogState,
    private readonly plan: ReadPlan,
    readonly onFault: (error: unknown) => void,
  ) {
    this.#cuts = state.cuts;
    this.#generation = plan.fromDisk ? state.services.cacheTraffic.generation : null;
  }

  /** After a truncation, other records may be at the same positions. */
  get isValid(): boolean {
    return !this.state.closed && this.state.cuts === this.#cuts;
  }

  /** Whether the page cache probably has the records: see page-cache-residency-estimate.ts. */
  get isCached(): boolean {
    const { state } = this;
    if (this.#generation === null) return state.isHot(this.plan.begin);
    return state.services.cacheTraffic.generation - this.#generation <= 1;
  }

  /** Takes over the records that were read to verify them. @returns a function that releases them early */
  keep(records: LentBytes): () => void {
    const { clock, memoryBudget } = this.state.services.world;
    const { responses: share } = memoryBudget.shares;
    const bytes = bytesTotal(records.parts);
    const release = () => {
      if (this.kept === null) return;
      this.kept = null;
      timer.cancel();
      share.add(-bytes);
      records.release();
    };
    const timer = clock.after(KEPT.ms, release);
    this.kept = records;
    share.add(bytes);
    if (share.usedBytes > Math.min(KEPT.maxBytes, share.limitBytes / 2)) release();
    return release;
  }

  /** @param from the byte position relative to the start of the plan */
  parts(from: number, bytes: number): DeferredBytes[] {
    const parts: StoredBytes[] = [];
    let rangeAt = 0;
    for (const range of this.plan.ranges) {
      const end = Math.min(range.bytes, from + bytes - rangeAt);
      for (let at = Math.max(0, from - rangeAt); at < end; at += DEFERRED_MAX_BYTES)
        parts.push(
          new StoredBytes(this, range.file, range.position + at, rangeAt + at, Math.min(DEFERRED_MAX_BYTES, end - at)),
        );
      rangeAt += range.bytes;
    }
    return parts;
  }
}

class StoredBytes extends DeferredBytes {
  constructor(
    private readonly source: DeferredRead,
    private readonly file: DiskFile,
    private readonly position: number,
    private readonly positionInPlan: number,
    length: number,
  ) {
    super(length);
  }

  get isCached(): boolean {
    return this.source.kept !== null || this.source.isCached;
  }

  region(from: number): FileRegion | null {
    if (this.source.kept !== null || !this.source.isValid || !this.source.isCached) return null;
    try {
      return this.file.region?.(this.position + from, this.length - from) ?? null;
    } catch (error) {
      if (error instanceof DiskFault) return null;
      throw error;
    }
  }

  readNow(from: number, into: Uint8Array): boolean {
    if (this.source.kept !== null) return copyOut(this.source.kept.parts, this.positionInPlan + from, into);
    try {
      return this.source.isValid && this.#isComplete(from, into, this.file.readAt(this.position + from, into));
    } catch (error) {
      return this.#fail(error);
    }
  }

  async read(from: number, into: Uint8Array): Promise<boolean> {
    try {
      return this.source.isValid && this.#isComplete(from, into, await this.file.read(this.position + from, into));
    } catch (error) {
      return this.#fail(error);
    }
  }

  #isComplete(from: number, into: Uint8Array, count: number): boolean {
    const end = this.position + from + into.length;
    // A truncation shortens the file before `isValid` reflects it.
    if (!this.source.isValid || this.file.size() < end) return false;
    if (count < into.length) throw new LogError("corrupt-batch", `${this.file.path} ends before byte ${end}`);
    return true;
  }

  #fail(error: unknown): false {
    const isRemoved = error instanceof DiskFault && (error.code === "closed" || error.code === "crowded");
    if (!isRemoved && this.source.isValid) this.source.onFault(error);
    return false;
  }
}

function copyOut(parts: readonly Uint8Array[], position: number, into: Uint8Array): true {
  let at = position;
  for (const part of parts) {
    if (at < part.length && at + into.length > 0)
      into.set(part.subarray(Math.max(0, at), at + into.length), Math.max(0, -at));
    at -= part.length;
  }
  return true;
}
