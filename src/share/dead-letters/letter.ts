/** A dead letter as a record: Kafka's six headers in Kafka's order, and the key and value of the source if the group asks for them. Pure. */
import { HEADER_BYTES } from "../../records/batch.js";
import { buildBatch, Section, type NewRecord } from "../../records/builder.js";
import { LETTER_HEADERS, type NotCopied } from "../../protocol/internal/dead-letter-headers.js";
import type { DeadRecords } from "./dead-letters.js";

/** Kafka's texts, by which tools tell the causes apart. */
const MESSAGES = {
  rejected: "Offset rejected by client.",
  "delivery-limit": "Offset delivery count exceeded the threshold.",
} as const;
/** A longer reason is cut. */
export const REASON_MAX_CHARS = 1_000;
/** Of a batch with more than one letter. */
const BATCH_MAX_BYTES = 1_000_000;

export interface Origin {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

/** The record at an offset, or why it cannot be read. */
export type Source = Pick<NewRecord, "key" | "value"> | Exclude<NotCopied, "too-large">;

/** Letters for one produce request. */
export class LetterBatch {
  readonly #letters: NewRecord[] = [];
  #bytes = HEADER_BYTES;
  /** Letters that were to have the key and value of their record, and have not. */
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

  /** The first letter is always taken, if need be without its copy. The source's bytes are copied. @returns false if the batch is full */
  add(offset: number, dead: DeadRecords, source: Source): boolean {
    const { copies, maxBytes, maxLetters } = this.rules;
    const isFirst = this.count === 0;
    if (!isFirst && this.count >= maxLetters) return false;
    let content: Source | NotCopied | null = copies ? source : null;
    let letter = this.#letter(offset, dead, content);
    let bytes = this.#sizeOf(letter);
    if (this.#bytes + bytes > (isFirst ? maxBytes : Math.min(maxBytes, BATCH_MAX_BYTES))) {
      if (!isFirst) return false;
      if (content !== null && typeof content !== "string") content = "too-large";
      letter = this.#letter(offset, dead, content);
      bytes = this.#sizeOf(letter);
    }
    if (typeof content === "string") this.notCopied++;
    this.#letters.push({ ...letter, key: copyOf(letter.key), value: copyOf(letter.value) });
    this.#bytes += bytes;
    return true;
  }

  build(): Uint8Array {
    return buildBatch(this.#letters);
  }

  #letter(offset: number, dead: DeadRecords, content: Source | NotCopied | null): NewRecord {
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
    return { key, value, headers, timestamp: this.rules.wallMs };
  }

  #sizeOf(letter: NewRecord): number {
    const section = new Section();
    section.record(letter, { timestamp: 0, offset: this.count });
    return section.view().length;
  }
}

function header(key: string, text: string) {
  return { key, value: Buffer.from(text) };
}

function copyOf(bytes: Uint8Array | null): Uint8Array | null {
  return bytes && Buffer.from(bytes);
}
