/** The filter of `kontiki consume --where` and the console: an expression over the parts of a record. */
import { UsageError } from "../../../client/cluster/errors.js";
import { groupBy } from "../../../platform/base/group-by.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { asBuffer } from "../../../protocol/records/batch.js";
import type { RecordHeader } from "../../../protocol/records/record-reader.js";
import { addFinding, type Doubt, type FilterReport, type Finding } from "../../../protocol/reports/filter-report.js";
import { hasReplacedBytes } from "../../../protocol/schemas/lossless-conversions.js";
import type { Json } from "../../../protocol/schemas/parse-json.js";
import type { RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import { hasIntegerSize } from "../binary-integers.js";
import { jsonIn } from "../same-json.js";
import { InvalidExpression } from "./cel.js";
import type { Warn, ZoneOffsetMs } from "./conversions.js";
import { Expression, isAbsent, Undecided } from "./expression.js";
import { integerOrCorrupt, IntegerReader } from "./integer-reader.js";

const EXAMPLE = 'value.status == "FAILED" && value.total > 100';
/** How many characters an error shows around its position. A longer line would wrap on a phone. */
const EXCERPT_LENGTH = 34;
/** Reading from the end evaluates records twice. This many positions are remembered, so that they count once. */
const COUNTED_MAX = 100_000;
const DOUBTS_PER_RECORD_MAX = 20;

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
  bytes(name: RecordPart): Uint8Array | null;
  /** Returns the JSON text of schema-decoded data, the error if it does not match, or null. @throws Undecided */
  decoded(name: RecordPart): string | Undecided | null;
}

interface Readers {
  part(name: RecordPart): unknown;
  header(header: RecordHeader): unknown;
}

const VARIABLES: { readonly [name: string]: (record: FilterInput, read: Readers) => unknown } = {
  key: (_, read) => read.part("key"),
  value: (_, read) => read.part("value"),
  headers: (record, read) => new Map(record.headers().map((header) => [header.key, read.header(header)])),
  allHeaders: (record, read) => {
    const byName = [...groupBy(record.headers(), ({ key }) => key)];
    return new Map(byName.map(([name, all]) => [name, all.map((header) => read.header(header))]));
  },
  timestamp: ({ timestamp }) => (timestamp === -1 ? null : new Date(timestamp)),
  now: ({ nowMs }) => new Date(nowMs),
  topic: ({ topic }) => topic,
  partition: ({ partition }) => BigInt(partition),
  offset: ({ offset }) => BigInt(offset),
};

export class RecordFilter {
  readonly #expression: Expression;
  readonly #integers = new IntegerReader();
  readonly #findings = new Map<string, Finding>();
  readonly #counted = new Set<string>();
  /** The doubts about the current record. */
  #doubts: Doubt[] = [];
  #skipped: string | null = null;
  #isIncomplete = false;

  /** @throws UsageError with the position of the mistake and an example */
  constructor(
    text: string,
    private readonly limits: FilterLimits,
    zoneOffsetMs: ZoneOffsetMs = () => 0,
  ) {
    try {
      const onDoubt = (doubt: Doubt) => this.#doubt(doubt);
      this.#expression = new Expression(text, Object.keys(VARIABLES), {
        maxSteps: limits.steps,
        zoneOffsetMs,
        onDoubt,
      });
    } catch (error) {
      if (!(error instanceof InvalidExpression)) throw error;
      const { message, position } = error;
      const pointer = excerptAt(text, position);
      throw new UsageError(`invalid filter at position ${position + 1}: ${message}\n${pointer}\nExample: ${EXAMPLE}`);
    }
  }

  get report(): FilterReport {
    return { ...this.#expression.outcomes, findings: [...this.#findings.values()] };
  }

  /** Describes the first record that was skipped although it might match. */
  get skipped(): string | null {
    return this.#skipped;
  }

  /** Whether a record was left out because it could not be read or evaluated. A missing field does not count. */
  get isIncomplete(): boolean {
    return this.#isIncomplete;
  }

  /** Takes a key or value as evidence of whether the topic has binary integers, before any record is evaluated. */
  observe(topic: string, name: RecordPart, bytes: Uint8Array | null, isDecoded: boolean): void {
    this.#integers.observe(`${topic} ${name}`, bytes, isDecoded);
  }

  matches(record: FilterInput): boolean {
    const [values, readers] = [new Map<string, unknown>(), this.#readersOf(record)];
    let isMatch = false;
    this.#doubts = [];
    try {
      isMatch = this.#expression.isTrue((name) => {
        if (!values.has(name)) values.set(name, VARIABLES[name]?.(record, readers));
        return values.get(name);
      });
    } catch (error) {
      if (!(error instanceof Undecided)) throw error;
      this.#skipped ??= `${positionOf(record)} is skipped, as are others like it: ${error.message}`;
      this.#doubts = [{ subject: "the filter", guess: null, reason: error.message }];
    }
    if (this.#doubts.length > 0) this.#count(positionOf(record));
    this.#isIncomplete ||= !isMatch && this.#doubts.some((doubt) => doubt.guess === null && !isAbsent(doubt));
    return isMatch;
  }

  #readersOf(record: FilterInput): Readers {
    const warnAbout =
      (subject: string): Warn =>
      (reason, guess) =>
        this.#doubt({ subject, guess, reason });
    return {
      part: (name) => {
        const [bytes, json, warn] = [record.bytes(name), record.decoded(name), warnAbout(name)];
        if (json instanceof Undecided) {
          if (bytes === null || !hasIntegerSize(bytes)) throw json;
          return integerOrCorrupt(bytes, json);
        }
        const content = contentOf(json ?? bytes, this.limits.partBytes / (name === "key" ? 4 : 1), warn);
        return this.#integers.read(`${record.topic} ${name}`, bytes, json !== null, content, warn);
      },
      header: ({ key, value }) => {
        const subject = `headers[${JSON.stringify(key.slice(0, EXCERPT_LENGTH))}]`;
        return this.#integers.read(`${record.topic} ${subject}`, value, false, textOrBytes(value), warnAbout(subject));
      },
    };
  }

  #doubt(doubt: Doubt): void {
    const isKnown = this.#doubts.some(({ subject, reason }) => subject === doubt.subject && reason === doubt.reason);
    if (!isKnown && this.#doubts.length < DOUBTS_PER_RECORD_MAX) this.#doubts.push(doubt);
  }

  #count(position: string): void {
    if (this.#counted.has(position)) return;
    if (this.#counted.size < COUNTED_MAX) this.#counted.add(position);
    for (const { subject, guess, reason } of this.#doubts)
      addFinding(this.#findings, { subject, guess, reason, count: 1, example: position });
  }
}

const positionOf = ({ topic, partition, offset }: FilterInput) => `${topic}-${partition} at offset ${offset}`;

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
export function contentOf(data: string | Uint8Array | null, maxBytes: number, warn?: Warn): Json | Buffer {
  if ((data?.length ?? 0) > maxBytes) throw new Undecided(`its key or value has more than ${sizeText(maxBytes)}`);
  if (typeof data === "string") return jsonIn(data) ?? null;
  const text = textOrBytes(data);
  if (typeof text === "string") return /^\s*[{["]/.test(text) ? (jsonIn(text.trimStart(), true) ?? text) : text;
  if (text === null || hasIntegerSize(text) || !/^\s*[{[]/.test(text.toString("latin1", 0, 64))) return text;
  const json = jsonIn(text.toString("latin1"), true);
  if (json !== undefined) warn?.("it is not valid UTF-8", "was read as Latin-1");
  return json ?? text;
}
