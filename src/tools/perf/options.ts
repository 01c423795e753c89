/** The options of `kontiki perf`, and their parsers. */
import type { CodecName } from "../../protocol/records/batch.js";
import { UsageError } from "../../client/cluster/errors.js";
import { byteCount, type Reader } from "../common/parse-option-values.js";

export const TESTS = ["produce", "consume", "end-to-end"] as const;
export type TestName = (typeof TESTS)[number];

export type Rate = { readonly records: number } | { readonly bytes: number };
export type Acks = "all" | "1" | "0";

export interface PerfOptions {
  /** In the order of TESTS. */
  readonly tests: readonly TestName[];
  /** The size of each record's value, in bytes. */
  readonly size: number;
  readonly rate?: Rate;
  /** The duration of each test, in ms. */
  readonly duration?: number;
  readonly records?: number;
  readonly warmUp: number;
  readonly maxBytes?: number;
  readonly acks: Acks;
  readonly batchSize: number;
  readonly compression: CodecName;
  /** The number of connections per broker. */
  readonly connections: number;
  /** The maximum number of in-flight Produce requests per connection. */
  readonly inFlight: number;
  readonly topic?: string;
  readonly writeToExisting?: boolean;
  readonly keep?: boolean;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly config?: readonly (readonly [name: string, value: string])[];
}

const MULTIPLES: { readonly [letter: string]: number } = { "": 1, k: 1e3, m: 1e6 };

/** `5000`, `5,000`, `5_000`, `5k`, `1.5M`, `1e6`; NaN for anything else. */
function amount(text: string): number {
  const plain = text.replace(/[,_](?=\d{3}\b|\d{3}_)/g, "");
  const [, number, letter = ""] = /^\s*(\d+(?:\.\d+)?(?:e\d)?)\s*([km]?)\s*$/i.exec(plain) ?? [];
  return Number(number) * (MULTIPLES[letter.toLowerCase()] ?? NaN);
}

/** @throws UsageError */
export function recordCount(text: string): number {
  const count = Math.round(amount(text));
  if (!(count >= 1 && Number.isSafeInteger(count)))
    throw new UsageError("must be a number of records, such as 5000, 100k or 2M");
  return count;
}

/**
 * Parses a rate. A unit ending in `B` or `i` means bytes instead of records. `max`, or Kafka's `-1`, means unlimited.
 * @throws UsageError
 */
export function rate(text: string): Rate {
  const bare = text.trim().replace(/\s*\/\s*s(ec)?$/i, "");
  if (/^(max|-1)$/i.test(bare)) return { records: Infinity };
  if (/^[\d.]+\s*([kmgt]i?b|[kmgt]i|b)$/i.test(bare)) return { bytes: byteCount(bare) };
  const records = amount(bare);
  if (!(records > 0))
    throw new UsageError("must be records per second, such as 5000 or 20k, or bytes per second, such as 50MiB");
  return { records };
}

/** Half of the default socket.request.max.bytes. */
const SIZE_MAX_BYTES = 50 * 2 ** 20;

/** Parses a record or batch size. @throws UsageError */
export function size(text: string): number {
  const bytes = byteCount(text);
  if (bytes > SIZE_MAX_BYTES) throw new UsageError("must be at most 50MiB");
  return bytes;
}

function readAcks(text: string): Acks {
  const word = text.trim().toLowerCase();
  if (word === "all" || word === "-1") return "all";
  if (word === "1" || word === "0") return word;
  throw new UsageError("must be all, 1 or 0");
}
export const acks: Reader<Acks> = Object.assign(readAcks, { words: ["all", "1", "0"] });

function readTest(text: string): TestName | "all" {
  const word = text.toLowerCase().replace(/^(e2e|latency)$/, "end-to-end");
  const found = [...TESTS, "all" as const].find((one) => one === word);
  if (found === undefined)
    throw new UsageError("must be produce, consume or end-to-end; use --topic to specify a topic");
  return found;
}
export const testName: Reader<TestName | "all"> = Object.assign(readTest, { words: TESTS });
