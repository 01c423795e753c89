/** The broker's access to the object store: counts requests and errors, and caches manifests, pages and indexes. */
import { crc32c } from "../../platform/base/crc32c.js";
import { Lease } from "../../platform/world/memory-backpressure-pool.js";
import { type ListedObject, type ObjectStore, ObjectStoreError } from "../../platform/world/object-store.js";
import type { World } from "../../platform/world/world.js";
import { decodeDocument } from "./object-formats.js";
import { extendStreak, type FailureStreak, isPersistent, STREAK_GAP_MS, withoutKey } from "./tier-problems.js";

/** How the memory share is divided. */
export const MEMORY = { blocks: 1 / 2, uploads: 3 / 8, documents: 1 / 8 } as const;
/** A decoded document takes about this multiple of its encoded size. */
const HEAP_FACTOR = 2;
const WARNING_INTERVAL_MS = 30_000;

export type Operation = "put" | "get" | "list" | "remove";

export interface BucketError {
  readonly code: ObjectStoreError["code"];
  readonly message: string;
  readonly wallMs: number;
}

class OperationCounts {
  requests = 0;
  errors = 0;
  bytes = 0;
  /** The error of the latest request, or null if it succeeded. */
  failure: BucketError | null = null;
}

/** For `catch`: turns a failure of the bucket into a value, and rethrows anything else. */
export function storeError(error: unknown): ObjectStoreError {
  if (error instanceof ObjectStoreError) return error;
  throw error;
}

export const isLoss = (code: ObjectStoreError["code"]): boolean => code === "missing" || code === "corrupt";

export class Bucket {
  readonly counts: Readonly<Record<Operation, OperationCounts>> = {
    put: new OperationCounts(),
    get: new OperationCounts(),
    list: new OperationCounts(),
    remove: new OperationCounts(),
  };
  /** Idle buffers for data objects, at most as many as the memory for uploads allows concurrently. */
  readonly spareBuffers: Buffer[] = [];
  /** Least recently used first. */
  readonly #documents = new Map<string, { readonly value: unknown; readonly bytes: number }>();
  readonly #loading = new Map<string, Promise<unknown>>();
  readonly #memory: Lease;
  readonly #streaks = new Map<Operation, FailureStreak>();
  #warnedMs = -Infinity;

  /**
   * @param store null if this broker has no `remote.log.storage.url`
   * @param cleanupMs the interval at which the cleaner repeats its requests
   */
  constructor(
    readonly world: World,
    readonly store: ObjectStore | null,
    readonly cleanupMs: () => number = () => 0,
  ) {
    this.#memory = new Lease(this.share);
  }

  get share() {
    return this.world.memoryBudget.shares["tiered-storage"];
  }

  /** Takes over the memory of `bytes`. */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { length } = bytes;
    await this.#call("put", key, (store) => store.put(key, bytes));
    this.counts.put.bytes += length;
  }

  /**
   * A corrupt object counts as lost, which can replace objects or suspend deletion. So it takes two equal responses:
   * if they differ, the fault is in the transfer.
   * @param decode throws if the bytes are corrupt, which counts as a failed request
   */
  get<T>(key: string, decode: (bytes: Uint8Array) => T, range?: Parameters<ObjectStore["get"]>[1]): Promise<T> {
    return this.#call("get", key, async (store) => {
      const bytes = await store.get(key, range);
      this.counts.get.bytes += bytes.length;
      try {
        return decode(bytes);
      } catch (error) {
        const { code, message } = storeError(error);
        if (code !== "corrupt") throw error;
        const checksum = crc32c(bytes);
        this.counts.get.requests++;
        const again = await store.get(key, range);
        this.counts.get.bytes += again.length;
        if (crc32c(again) === checksum) throw error;
        throw new ObjectStoreError("unavailable", `${message}, and a second response differed`);
      }
    });
  }

  async *list(prefix: string, after?: string): AsyncGenerator<ListedObject> {
    for (let last = after; ;) {
      const { objects, isTruncated } = await this.#call("list", prefix, (store) => store.list(prefix, last));
      yield* objects;
      if (!isTruncated) return;
      last = objects.at(-1)?.key;
    }
  }

  remove(key: string): Promise<void> {
    return this.#call("remove", key, (store) => store.remove(key));
  }

  /** Tells a failure of one object from an outage. It asks for an absent key, which cannot be archived or encrypted. */
  async answersReads(path: string): Promise<boolean> {
    const key = `${path}absent`;
    const accept = (error: unknown) => {
      if (storeError(error).code !== "missing") throw error;
    };
    const outcome = await this.#call("get", key, (store) => store.get(key).catch(accept)).catch(storeError);
    return !(outcome instanceof ObjectStoreError);
  }

  /** Objects are immutable, so a cached document is never stale. */
  document(key: string): Promise<unknown> {
    const cached = this.#documents.get(key);
    if (cached !== undefined) return Promise.resolve(this.remember(key, cached.value, cached.bytes));
    const decode = (bytes: Uint8Array) => this.remember(key, decodeDocument(key, bytes), bytes.length);
    const loading = this.#loading.get(key) ?? this.get(key, decode).finally(() => this.#loading.delete(key));
    this.#loading.set(key, loading);
    return loading;
  }

  remember<T>(key: string, value: T, bytes: number): T {
    let usedBytes = this.#memory.bytes + (this.#documents.delete(key) ? 0 : HEAP_FACTOR * bytes);
    this.#documents.set(key, { value, bytes });
    for (const [oldest, entry] of this.#documents) {
      if (usedBytes <= this.share.limitBytes * MEMORY.documents) break;
      this.#documents.delete(oldest);
      usedBytes -= HEAP_FACTOR * entry.bytes;
    }
    this.#memory.resize(usedBytes);
    return value;
  }

  close(): void {
    this.#warnedMs = Infinity;
    this.store?.close();
  }

  /** The error of an operation that keeps failing, or null. It names no topic. */
  get lastingError(): string | null {
    return [...this.#streaks.keys()].flatMap((one) => this.#streak(one) ?? []).find(isPersistent)?.message ?? null;
  }

  #streak(operation: Operation): FailureStreak | undefined {
    const streak = this.#streaks.get(operation);
    const gapMs = STREAK_GAP_MS + (operation === "get" ? 0 : this.cleanupMs());
    return streak !== undefined && this.world.clock.nowMs() - streak.lastMs < gapMs ? streak : undefined;
  }

  async #call<T>(operation: Operation, key: string, request: (store: ObjectStore) => Promise<T>): Promise<T> {
    const counts = this.counts[operation];
    counts.requests++;
    try {
      if (this.store === null) throw new ObjectStoreError("denied", "remote.log.storage.url is not set on this broker");
      const result = await request(this.store);
      counts.failure = null;
      this.#streaks.delete(operation);
      return result;
    } catch (error) {
      const { code, message } = storeError(error);
      const { clock, logger } = this.world;
      counts.errors++;
      if (isLoss(code)) this.#streaks.delete(operation);
      else this.#streaks.set(operation, extendStreak(this.#streak(operation), withoutKey(message, key), clock.nowMs()));
      counts.failure = { code, message, wallMs: clock.wallMs() };
      if (clock.nowMs() - this.#warnedMs >= WARNING_INTERVAL_MS) {
        this.#warnedMs = clock.nowMs();
        logger.warn({ operation, code, detail: message }, "tiered storage request failed");
      }
      throw error;
    }
  }
}
