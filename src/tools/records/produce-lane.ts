/** Records that wait for one partition, in order: split into batches that fit, and into smaller ones where the leader refuses a batch. Pure. */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { HEADER_BYTES } from "../../protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../protocol/records/builder.js";

export interface Line {
  /** From 1 on. */
  readonly number: number;
  readonly record: NewRecord;
}

export interface Refused {
  readonly line: number;
  readonly reason: string;
}

export interface Answer {
  readonly error: ErrorName;
  readonly message: string | null;
  /** Records of the batch that were refused, where the leader names them. */
  readonly wrong: readonly { readonly index: number; readonly message: string | null }[];
}

/** Lengths, deltas and flags of a record without headers, at most. */
const RECORD_MOST_BYTES = 32;

/** Errors about the records themselves: a smaller batch may pass. */
const RECORD_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
]);

/** Idempotent: a batch keeps its sequence number until it is acknowledged or refused. One batch in flight. */
export class Lane {
  #waiting: readonly Line[] = [];
  #flight: { readonly lines: readonly Line[]; readonly bytes: Uint8Array } | null = null;
  #sequence = 0;
  /** How often the batch was sent. */
  #attempts = 0;
  /** How many records a batch may have, after one was refused. */
  #most = Infinity;

  constructor(
    readonly partition: number,
    readonly producer: { readonly id: bigint; readonly epoch: number },
  ) {}

  add(lines: readonly Line[]): void {
    this.#waiting = [...this.#waiting, ...lines];
  }

  get isEmpty(): boolean {
    return this.#flight === null && this.#waiting.length === 0;
  }

  /** The batch to send: the same one until it is acknowledged or refused. @param maxBytes of a batch with several records */
  next(maxBytes: number): Uint8Array {
    if (this.#flight === null) {
      let bytes = HEADER_BYTES;
      let count = 0;
      for (const { record } of this.#waiting) {
        bytes += RECORD_MOST_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
        if (count > 0 && (bytes > maxBytes || count >= this.#most)) break;
        count++;
      }
      assert(count > 0, "a batch is built only while records wait");
      const lines = this.#waiting.slice(0, count);
      this.#waiting = this.#waiting.slice(count);
      this.#flight = {
        lines,
        bytes: buildBatch(
          lines.map((one) => one.record),
          { producer: { ...this.producer, sequence: this.#sequence } },
        ),
      };
    }
    this.#attempts++;
    return this.#flight.bytes;
  }

  /** Lines that may be in the log or not. */
  get inFlight(): readonly number[] {
    return this.#flight?.lines.map((one) => one.number) ?? [];
  }

  /** @returns the lines that are in the log now */
  acknowledged(): readonly number[] {
    const lines = this.#land();
    this.#sequence = (this.#sequence + lines.length) & 0x7fffffff; // after the largest int32 comes 0
    this.#most *= 2;
    return lines.map((one) => one.number);
  }

  /**
   * No record of the batch is in the log: those that may pass in another batch wait again. Only if the batch was sent before, and the error is not about its
   * records, an earlier attempt may have written it.
   *
   * @returns the refused lines; null where the error is not about the records, so that no other batch would pass
   */
  refused({ error, message, wrong }: Answer): readonly Refused[] | null {
    if (!RECORD_ERRORS.has(error) && this.#attempts > 1) return null;
    const lines = this.#land();
    if (!RECORD_ERRORS.has(error)) return null;
    const reasons = new Map(wrong.map((one) => [one.index, one.message ?? message]));
    const alone = lines.length === 1;
    const isAtFault = (i: number) => alone || reasons.has(i);
    if (!lines.some((_, i) => isAtFault(i))) this.#most = Math.max(1, Math.floor(lines.length / 2));
    this.#waiting = [...lines.filter((_, i) => !isAtFault(i)), ...this.#waiting];
    return lines.flatMap((one, i) =>
      isAtFault(i) ? [{ line: one.number, reason: `${reasons.get(i) ?? message ?? "it was refused"} (${error})` }] : [],
    );
  }

  #land(): readonly Line[] {
    const lines = this.#flight?.lines ?? [];
    this.#flight = null;
    this.#attempts = 0;
    return lines;
  }
}
