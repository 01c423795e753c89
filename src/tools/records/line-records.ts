/** Converts each input line of `kontiki produce` into a record and a partition, and reports warnings. */
import { counted } from "../../platform/base/plurals.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { NewRecord } from "../../protocol/records/build-batch.js";
import { type TopicLimits, violationOf } from "../../client/producer/topic-limit-checks.js";
import type { RecordToWrite } from "../../client/producer/write-record.js";
import {
  BadLine,
  fieldsOf,
  isJsonRecord,
  isObject,
  recordOf,
  recordOfJson,
  savedBytes,
  transactionOf,
} from "./parse-json-record.js";
import { fromKcat } from "./kcat-json.js";
import type { Line, Saved } from "./chunk-sender.js";
import { isLegacyEncoding } from "./split-input-lines.js";

/** These options apply to every record, and override the fields of JSON input. */
export interface RecordOptions {
  /** The text between key and value. A line without it has no key. If null, lines contain only values. */
  readonly keySeparator: string | null;
  /** A fixed key for every record. If omitted, `keySeparator` applies. */
  readonly key?: Uint8Array | undefined;
  /** How the input represents null, for example for tombstones. By default, no text means null. */
  readonly nulls?: NullText | undefined;
  /** If true, each input chunk becomes one record, unchanged. By default, each line is a record. */
  readonly whole?: boolean;
  /** With `json`, each line is a record in the format of `consume --json`. Defaults to `lines`. */
  readonly format?: "lines" | "json" | undefined;
  /** Appended after the headers that a line specifies. */
  readonly headers?: NewRecord["headers"] | undefined;
  /** `auto` partitions by key. `keep` uses the saved partition, even if that spreads a key over partitions. */
  readonly partition?: number | "auto" | "keep" | undefined;
  /** Epoch milliseconds, `now` for when the line is read, or `keep` for the saved time even if it is past retention. */
  readonly timestamp?: number | "now" | "keep" | undefined;
  /** How to handle saved records of aborted and pending transactions. By default, they cause an error. */
  readonly uncommitted?: "skip" | "write" | undefined;
  /** Skips the records that were saved from other topics. */
  readonly onlyTopic?: string | readonly string[] | undefined;
  readonly mergeTopics?: boolean | undefined;
  /** Whether a line without the key separator is an error. */
  readonly requireKey?: boolean | undefined;
  readonly codec?: CodecName | undefined;
  /** If omitted, keys and values are written unchanged. */
  readonly encoder?: RecordEncoder | undefined;
}

/** Encodes keys or values with their schemas. Its methods throw BadLine. */
export interface RecordEncoder {
  readonly hasValueSchema: boolean;
  /** Rewrites a `consume --json` line so that each key or value to be encoded is a string that contains JSON. */
  withJsonTexts(line: Uint8Array): Uint8Array;
  encode(record: RecordToWrite): RecordToWrite;
}

/** The input texts that represent null, which a line cannot express otherwise. */
export interface NullText {
  /** Whether an empty value is treated as null, making the record a tombstone. */
  readonly emptyValue: boolean;
  /** A key or a value that is this text is null. */
  readonly marker: string | null;
}

const SPACE = 0x20;
const PARTS = ["key", "value"] as const;

type Subject = "encoding" | "partition" | "timestamp";

export class LineRecords {
  readonly #noted = new Set<Subject>();
  /** Lines that the options have skipped, and lines without the key separator. */
  readonly counts = { uncommitted: 0, otherTopics: 0, unseparated: 0 };

  constructor(
    private readonly options: RecordOptions,
    private readonly target: TopicLimits & { readonly partitionCount: number },
    private readonly note: (text: string) => void,
  ) {}

  /** @throws BadLine if the line is invalid, or the topic would reject its record */
  read(bytes: Uint8Array, number: number, nowMs: number): Line {
    if (this.options.format === "json") return this.#json(fromKcat(bytes), number, nowMs);
    const read = this.#plain(bytes, number);
    return read === null ? { number, record: null } : this.#lineOf(this.#encoded(read), number, nowMs);
  }

  #lineOf(given: RecordToWrite, number: number, nowMs: number, saved?: Saved): Line {
    const { options } = this;
    const timestamp = options.timestamp === "now" ? undefined : (unlessKeep(options.timestamp) ?? given.timestamp);
    const record = {
      key: given.key,
      value: given.value,
      headers: given.headers?.concat(options.headers ?? []) ?? options.headers ?? [],
      timestamp: timestamp ?? nowMs,
    };
    const violation = violationOf(record, this.target, options.codec);
    if (violation !== null) throw new BadLine(violation + this.#keyAdvice(record));
    if (timestamp !== undefined) this.#checkTimestamp(timestamp, nowMs);
    const partition = this.#partitionOf(record, unlessKeep(options.partition) ?? given.partition);
    return { number, record, partition, saved };
  }

  #encoded(record: RecordToWrite): RecordToWrite {
    const { encoder, whole, format, keySeparator } = this.options;
    try {
      return encoder?.encode(record) ?? record;
    } catch (error) {
      const isLine = encoder?.hasValueSchema === true && whole !== true && format !== "json" && keySeparator === null;
      if (!(error instanceof BadLine) || !isLine || !isContinued(record.value)) throw error;
      throw error.append(
        "; each line is a record: for JSON on several lines use --file PATH, or --file - for standard input",
      );
    }
  }

  #json(line: Uint8Array, number: number, nowMs: number): Line {
    const { encoder, key, onlyTopic, uncommitted } = this.options;
    const fields = fieldsOf(line);
    if (fields === null) return { number, record: null };
    const [topic, transaction] = [
      typeof fields["topic"] === "string" ? fields["topic"] : undefined,
      transactionOf(fields),
    ];
    const isOfOtherTopic = onlyTopic !== undefined && ![onlyTopic].flat().some((one) => one === topic);
    if (isOfOtherTopic || (transaction !== undefined && uncommitted === "skip")) {
      this.counts[isOfOtherTopic ? "otherTopics" : "uncommitted"]++;
      return { number, record: null };
    }
    const given = (encoder && recordOfJson(encoder.withJsonTexts(line))) ?? recordOf(fields);
    const { decoded } = fields;
    const decodedParts = isObject(decoded) ? PARTS.filter((part) => part in decoded) : [];
    const encoded = this.#encoded(key === undefined ? given : { ...given, key });
    const isKeyChanged = encoded.key !== given.key && !isSame(encoded.key, savedBytes(fields["key"]));
    const saved = { line, fields, topic, partition: given.partition, transaction, decodedParts, isKeyChanged };
    return this.#lineOf(encoded, number, nowMs, saved);
  }

  #plain(line: Uint8Array, number: number): RecordToWrite | null {
    const { key, keySeparator, nulls, whole, encoder } = this.options;
    const isJson = encoder?.hasValueSchema === true;
    if (isJson && whole !== true && nulls === undefined && line.every((byte) => byte <= SPACE)) return null;
    if (whole !== true && number === 1 && isJsonRecord(line))
      this.note(
        'the input looks like the output of "kontiki consume --json", but each whole line is stored as a value: use --input-format json to load the original records',
      );
    if (whole !== true && !isJson && !this.#noted.has("encoding") && isLegacyEncoding(line))
      this.#noteOnce("encoding", `line ${number} is not valid UTF-8: such lines are sent unchanged`);
    const pair = key === undefined ? keyAndValue(line, keySeparator) : { key, value: line };
    if (keySeparator !== null && pair.key === null) {
      if (this.options.requireKey === true) throw new BadLine(`has no key separator ${JSON.stringify(keySeparator)}`);
      this.counts.unseparated++;
    }
    return nulls === undefined ? pair : withNulls(pair, nulls);
  }

  #keyAdvice({ key }: NewRecord): string {
    if (key !== null || !this.target.needsKeys) return "";
    return this.options.format === "json"
      ? ': add a "key" to each line, or set one key for all records with --key'
      : ": specify keys with --key-separator or --key";
  }

  /**
   * Keeps records with the same key, or keyless records from the same saved partition, together and in order.
   * @returns undefined to partition by key
   */
  #partitionOf({ key }: NewRecord, wanted: number | "auto" | undefined): number | undefined {
    const { topic, partitionCount } = this.target;
    if (wanted === undefined || wanted === "auto") return undefined;
    if (wanted < partitionCount) return wanted;
    this.#noteOnce(
      "partition",
      `${topic} has only ${counted(partitionCount, "partition")}: records saved from higher partitions are partitioned by key, or if they have no key, by their saved partition modulo ${partitionCount}. Other records keep their saved partitions, even if producers would send their keys elsewhere; --partition auto partitions all records by key`,
    );
    return key === null ? wanted % partitionCount : undefined;
  }

  #checkTimestamp(timestamp: number, nowMs: number): void {
    const { topic, isLogAppendTime, retentionMs } = this.target;
    if (isLogAppendTime)
      this.#noteOnce(
        "timestamp",
        `${topic} replaces timestamps with the broker's time (message.timestamp.type=LogAppendTime)`,
      );
    else if (typeof this.options.timestamp === "number" && nowMs - timestamp > retentionMs)
      this.#noteOnce(
        "timestamp",
        `timestamps are older than the retention.ms of ${topic}, so these records may be deleted within minutes: raise that setting, or write them with --timestamp now`,
      );
  }

  #noteOnce(subject: Subject, text: string): void {
    if (!this.#noted.has(subject)) this.note(text);
    this.#noted.add(subject);
  }
}

const unlessKeep = <T>(option: T | "keep"): T | undefined => (option === "keep" ? undefined : option);

const isSame = (a: Uint8Array | null, b: Uint8Array | null) => (a && b ? Buffer.compare(a, b) === 0 : a === b);

/** Whether the value ends like the first line of multi-line JSON. */
function isContinued(value: Uint8Array | null): boolean {
  return "{[,".includes(String.fromCharCode(value?.findLast((byte) => byte > SPACE) ?? SPACE));
}

type Pair = Pick<NewRecord, "key" | "value">;

function withNulls({ key, value }: Pair, { emptyValue, marker }: NullText): Pair {
  const isMarker = (text: Uint8Array | null) =>
    text !== null && marker !== null && Buffer.from(marker).compare(text) === 0;
  return {
    key: isMarker(key) ? null : key,
    value: isMarker(value) || (emptyValue && value?.length === 0) ? null : value,
  };
}

export function keyAndValue(line: Uint8Array, separator: string | null): Pair {
  const cut = separator === null ? -1 : Buffer.from(line.buffer, line.byteOffset, line.length).indexOf(separator);
  return separator === null || cut < 0
    ? { key: null, value: line }
    : { key: line.subarray(0, cut), value: line.subarray(cut + Buffer.byteLength(separator)) };
}
