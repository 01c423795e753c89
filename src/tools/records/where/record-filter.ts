/** The filter of `kontiki consume --where` and the console: an expression over the parts of a record. */
import { UsageError } from "../../../client/cluster/errors.js";
import { groupBy } from "../../../platform/base/group-by.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { asBuffer } from "../../../protocol/records/batch.js";
import type { RecordHeader } from "../../../protocol/records/record-reader.js";
import { hasReplacedBytes } from "../../../protocol/schemas/lossless-conversions.js";
import type { Json } from "../../../protocol/schemas/lossless-json.js";
import type { RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import { jsonIn } from "../same-json.js";
import { InvalidExpression } from "./cel.js";
import { Expression, Undecided } from "./expression.js";

const EXAMPLE = 'value.status == "FAILED" && value.total > 100';
/** How many characters an error shows around its position. A longer line would wrap on a phone. */
const EXCERPT_LENGTH = 34;

/** The limits for one record. */
export interface FilterLimits {
  readonly steps: number;
  /** The size of a value; a key gets a quarter. Parsed JSON can take 70 times the memory of its text. */
  readonly partBytes: number;
}

/** The methods are called only if the expression needs them. */
export interface FilterInput {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly nowMs: number;
  headers(): readonly RecordHeader[];
  /** Returns the JSON text of schema-decoded data, and otherwise the bytes. @throws Undecided */
  part(name: RecordPart): string | Uint8Array | null;
}

const VARIABLES: { readonly [name: string]: (record: FilterInput, maxBytes: number) => unknown } = {
  key: (record, maxBytes) => contentOf(record.part("key"), maxBytes / 4),
  value: (record, maxBytes) => contentOf(record.part("value"), maxBytes),
  headers: (record) => lastHeaders(record.headers()),
  allHeaders: (record) => {
    const byName = [...groupBy(record.headers(), ({ key }) => key)];
    return new Map(byName.map(([name, all]) => [name, all.map(({ value }) => textOrBytes(value))]));
  },
  timestamp: ({ timestamp }) => (timestamp === -1 ? null : new Date(timestamp)),
  now: ({ nowMs }) => new Date(nowMs),
  topic: ({ topic }) => topic,
  partition: ({ partition }) => BigInt(partition),
  offset: ({ offset }) => BigInt(offset),
};

export class RecordFilter {
  readonly #expression: Expression;
  #hasMatched = false;
  #skipped: string | null = null;

  /** @throws UsageError with the position of the mistake and an example */
  constructor(
    text: string,
    private readonly limits: FilterLimits,
  ) {
    try {
      this.#expression = new Expression(text, Object.keys(VARIABLES), limits.steps);
    } catch (error) {
      if (!(error instanceof InvalidExpression)) throw error;
      const { message, position } = error;
      const pointer = excerptAt(text, position);
      throw new UsageError(`invalid filter at position ${position + 1}: ${message}\n${pointer}\nExample: ${EXAMPLE}`);
    }
  }

  /** The likely reason why nothing has matched so far. */
  get hint(): string | null {
    return this.#hasMatched ? null : this.#expression.constantFailure;
  }

  /** Describes the first record that was skipped although it might match. */
  get skipped(): string | null {
    return this.#skipped;
  }

  matches(record: FilterInput): boolean {
    const values = new Map<string, unknown>();
    try {
      const isMatch = this.#expression.isTrue((name) => {
        if (!values.has(name)) values.set(name, VARIABLES[name]?.(record, this.limits.partBytes));
        return values.get(name);
      });
      this.#hasMatched ||= isMatch;
      return isMatch;
    } catch (error) {
      if (!(error instanceof Undecided)) throw error;
      const { topic, partition, offset } = record;
      this.#skipped ??= `${topic}-${partition} at offset ${offset} is skipped, as are others like it: ${error.message}`;
      return false;
    }
  }
}

function excerptAt(text: string, position: number): string {
  const from = Math.max(0, Math.min(position - EXCERPT_LENGTH / 2, text.length - EXCERPT_LENGTH));
  const end = from + EXCERPT_LENGTH;
  const before = (from > 0 ? "…" : "") + text.slice(from, position);
  const after = text.slice(position, end) + (end < text.length ? "…" : "");
  return `  ${(before + after).replace(/\s/g, " ")}\n  ${" ".repeat(before.length)}^`;
}

/** The last of repeated headers counts, as with `lastHeader` in Kafka's client. */
export const lastHeaders = (headers: readonly RecordHeader[]) =>
  new Map(headers.map(({ key, value }) => [key, textOrBytes(value)]));

/** Small binary integers are valid UTF-8, so a leading zero byte also means binary data. */
function textOrBytes(bytes: Uint8Array | null): string | Buffer | null {
  if (bytes === null) return null;
  const text = asBuffer(bytes).toString();
  return bytes[0] === 0 || hasReplacedBytes(text, bytes) ? asBuffer(bytes) : text;
}

/** Text such as `123` stays text, so that all of a topic's keys have one type. @throws Undecided */
export function contentOf(data: string | Uint8Array | null, maxBytes: number): Json | Buffer {
  if ((data?.length ?? 0) > maxBytes) throw new Undecided(`its key or value has more than ${sizeText(maxBytes)}`);
  if (typeof data === "string") return jsonIn(data) ?? null;
  const text = textOrBytes(data);
  return typeof text === "string" && /^\s*[{["]/.test(text) ? (jsonIn(text.trimStart()) ?? text) : text;
}
