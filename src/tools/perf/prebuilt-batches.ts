/**
 * The records of `kontiki perf`. A batch is built once and sent many times, so that the cluster is measured rather than
 * this process.
 */
import { buildBatch, type NewRecord } from "../../protocol/records/build-batch.js";
import type { Clock } from "../../platform/world/clock.js";
import type { Random } from "../../platform/world/random.js";
import type { PerfOptions } from "./options.js";
import { RECORD_OVERHEAD_BYTES } from "./test-durations-and-rates.js";

/** The header that identifies a batch in the end-to-end test. */
export const MARK = "kontiki-perf";

/** How old a batch's timestamps may be when it is sent. */
const FRESH_MS = 1_000;
const KEPT_MAX_BYTES = 32 * 2 ** 20;
const WORDS = 256;

export class PrebuiltBatches {
  /** The number of records in a full batch. */
  readonly maxRecords: number;
  readonly #values: readonly Uint8Array[];
  /** Cached batches, keyed by record count. */
  readonly #kept = new Map<number, Uint8Array>();
  #keptBytes = 0;
  #keptSinceMs = -Infinity;

  constructor(
    readonly world: { readonly clock: Clock; readonly random: Random },
    readonly options: Pick<PerfOptions, "size" | "batchSize" | "compression">,
  ) {
    const { size, batchSize } = options;
    this.maxRecords = Math.max(1, Math.floor(batchSize / (size + RECORD_OVERHEAD_BYTES)));
    const text = randomText(world.random, this.maxRecords * size);
    this.#values = Array.from({ length: this.maxRecords }, (_, i) => text.subarray(i * size, (i + 1) * size));
  }

  /** Returns a cached batch, which the caller must not modify. */
  plain(count: number, nowMs: number): Uint8Array {
    if (nowMs - this.#keptSinceMs > FRESH_MS || this.#keptBytes > KEPT_MAX_BYTES) {
      this.#kept.clear();
      this.#keptBytes = 0;
      this.#keptSinceMs = nowMs;
    }
    let batch = this.#kept.get(count);
    if (batch === undefined) {
      this.#kept.set(count, (batch = this.#build(count, null)));
      this.#keptBytes += batch.length;
    }
    return batch;
  }

  /** Builds a new batch whose first record has the `MARK` header. */
  marked(count: number, mark: string): Uint8Array {
    return this.#build(count, mark);
  }

  #build(count: number, mark: string | null): Uint8Array {
    const timestamp = this.world.clock.wallMs();
    const headers = mark === null ? [] : [{ key: MARK, value: Buffer.from(mark) }];
    const records = this.#values
      .slice(0, count)
      .map((value, i): NewRecord => ({ key: null, value, timestamp, headers: i === 0 ? headers : [] }));
    return buildBatch(records, { codec: this.options.compression });
  }
}

/**
 * Generates random words from a small vocabulary. Unlike zeros or random bytes, this text compresses about as well as
 * logs and JSON.
 */
function randomText(random: Random, bytes: number): Buffer {
  const letters = (count: number) => Array.from(random.bytes(count), (one) => 97 + (one % 26));
  const words = Array.from({ length: WORDS }, (_, i) => Buffer.from([...letters(3 + (i % 9)), 32]));
  const text = Buffer.alloc(bytes);
  for (let at = 0; at < bytes;)
    for (const choice of random.bytes(1_024)) if (at < bytes) at += words[choice]?.copy(text, at) ?? 0;
  return text;
}
