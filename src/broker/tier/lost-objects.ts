/** Remembers a partition's missing and corrupt objects until they are readable again, or no longer needed. */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import { isLoss, storeError } from "./bucket.js";

/** Further losses are recorded when they are read after earlier ones were resolved. */
const LOSSES_MAX = 8;

interface Needed {
  /** The object is no longer needed once the log starts at this offset. */
  readonly end: number;
  /** Set for a manifest, which is also no longer needed once it is replaced. */
  readonly manifest?: string;
}

interface Loss extends Needed {
  readonly message: string;
  readonly read: () => Promise<unknown>;
  /** Repeating the read has failed too, so the cause was not one faulty response. */
  isConfirmed: boolean;
}

export class LostObjects {
  /** Keyed by message, which names the object. */
  readonly #losses = new Map<string, Loss>();

  /** Performs a read, and records a loss before rethrowing it. */
  async watch<T>(needed: Needed, read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      const { code, message } = storeError(error);
      if (isLoss(code) && !this.#losses.has(message) && this.#losses.size < LOSSES_MAX)
        this.#losses.set(message, { ...needed, message, read, isConfirmed: false });
      throw error;
    }
  }

  /** The losses that affect this row, highest offsets first. */
  of(row: TierRow): readonly Loss[] {
    for (const { message, end, manifest = row.manifest } of this.#losses.values())
      if (end <= row.start || manifest !== row.manifest) this.#losses.delete(message);
    return [...this.#losses.values()].sort((a, b) => b.end - a.end);
  }

  /** @throws ObjectStoreError at the first object that is still unreadable */
  async reread(row: TierRow): Promise<void> {
    for (const loss of this.of(row)) {
      await loss.read().catch((error: unknown) => {
        loss.isConfirmed ||= isLoss(storeError(error).code);
        throw error;
      });
      this.#losses.delete(loss.message);
    }
  }
}
