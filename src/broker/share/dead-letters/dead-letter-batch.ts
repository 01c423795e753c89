/**
 * Builds dead-letter records. Each has Kafka's six headers in Kafka's order, and the original key and value if the
 * group is configured to copy them.
 */
import { HEADER_BYTES } from "../../../protocol/records/batch.js";
import { buildBatch, RecordsSection, type NewRecord } from "../../../protocol/records/build-batch.js";
import { LETTER_HEADERS, type NotCopied } from "../../../protocol/records/dead-letter-headers.js";
import type { DeadRecords } from "./dead-letters.js";

/** Kafka's exact messages, which tools use to distinguish the causes. */
const MESSAGES = {
  rejected: "Offset rejected by client.",
  "delivery-limit": "Offset delivery count exceeded the threshold.",
} as const;
/** Longer rejection reasons are truncated. */
export const REASON_MAX_CHARS = 1_000;
/** The size limit of a batch with more than one dead letter. */
const BATCH_MAX_BYTES = 1_000_000;

export interface Origin {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

/** The record at an offset, or why it cannot be read. */
export type Source = Pick<NewRecord, "key" | "value"> | Exclude<NotCopied, "too-large">;

interface Letter {
  readonly record: NewRecord;
  readonly bytes: number;
  readonly lacksCopy: boolean;
}

/** The dead letters for one Produce request. */
export class DeadLetterBatch {
  readonly #letters: NewRecord[] = [];
  #bytes = HEADER_BYTES;
  /** The number of dead letters whose original key and value should have been copied, but could not be. */
  notCopied = 0;

  constructor(
    readonly origin: Origin,
    readonly rules: {
      readonly copies: boolean;
      readonly maxBytes: number;
      readonly maxLetters: number;
      readonly wallMs: number;
    },
  ) {}

  get count(): number {
    return this.#letters.length;
  }

  /**
   * Adds a dead letter, copying the source's bytes. The first one is always accepted, without the original key and
   * value if it only fits that way.
   * @returns false if the batch is full
   */
  add(offset: number, dead: DeadRecords, source: Source): boolean {
    const { copies, maxBytes, maxLetters } = this.rules;
    const whole = this.#letter(offset, dead, copies ? source : null);
    if (this.count > 0) {
      if (this.count >= maxLetters || this.#bytes + whole.bytes > Math.min(maxBytes, BATCH_MAX_BYTES)) return false;
      return this.#take(whole);
    }
    if (this.#bytes + whole.bytes <= maxBytes) return this.#take(whole);
    const bare = this.#letter(offset, dead, "too-large");
    return this.#take(this.#bytes + bare.bytes <= maxBytes ? bare : whole);
  }

  build(): Uint8Array {
    return buildBatch(this.#letters);
  }

  #take({ record, bytes, lacksCopy }: Letter): true {
    this.#letters.push({ ...record, key: copyOf(record.key), value: copyOf(record.value) });
    this.#bytes += bytes;
    if (lacksCopy) this.notCopied++;
    return true;
  }

  #letter(offset: number, dead: DeadRecords, content: Source | NotCopied | null): Letter {
    const { groupId, topic, partition } = this.origin;
    const headers = [
      header(LETTER_HEADERS.topic, topic),
      header(LETTER_HEADERS.partition, String(partition)),
      header(LETTER_HEADERS.offset, String(offset)),
      header(LETTER_HEADERS.group, groupId),
      header(LETTER_HEADERS.deliveryCount, String(dead.deliveryCount)),
      header(LETTER_HEADERS.message, MESSAGES[dead.cause]),
    ];
    if (dead.reason !== null) headers.push(header(LETTER_HEADERS.reason, dead.reason.slice(0, REASON_MAX_CHARS)));
    if (typeof content === "string") headers.push(header(LETTER_HEADERS.notCopied, content));
    const { key, value } = content === null || typeof content === "string" ? { key: null, value: null } : content;
    const record = { key, value, headers, timestamp: this.rules.wallMs };
    const section = new RecordsSection();
    section.record(record, { timestamp: 0, offset: this.count });
    return { record, bytes: section.view().length, lacksCopy: typeof content === "string" };
  }
}

function header(key: string, text: string) {
  return { key, value: Buffer.from(text) };
}

function copyOf(bytes: Uint8Array | null): Uint8Array | null {
  return bytes && Buffer.from(bytes);
}
