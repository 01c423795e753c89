/**
 * `kontiki consume`: prints the records of topics from a given position, and then follows new records.
 *
 *   ReadTopics ─▶ Reader ─▶ Printer ─▶ Output       with a group, a GroupConsumer makes a Reader for each assignment
 */
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import { Retriable, UsageError, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { retryFor } from "../../client/cluster/retry.js";
import { PAUSE_MS } from "../../client/cluster/topic-leaders.js";
import { visibleTopics } from "../../client/cluster/similar-names.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Moment } from "../../platform/format/times.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { decodedJson, schemasOf, withField } from "../schemas/format-decoded-records.js";
import { GroupConsumer } from "./group-consumer.js";
import { bytesOf, type Consumed, type Select } from "./fetch-records.js";
import { inTimeOrder, lastOfPartition } from "./last-records.js";
import type { Printed } from "./consume-format-string.js";
import { type Output, Printer } from "./printer.js";
import { type From, ReadTopics, type Start } from "./read-topics.js";
import { blockedText, GIVE_UP_MS, openTransactionNote, PartitionReader, type ReadPlan } from "./partition-reader.js";

export type { Consumed, Output };

export interface ConsumeOptions {
  /** An offset applies to every partition. If it is out of range, the nearest valid offset is used. */
  readonly from: From;
  /** Whether the user specified `from` explicitly. */
  readonly isStartNamed?: boolean;
  /** Starts with this many of each topic's newest records, instead of at `from`. Incompatible with `group`. */
  readonly last?: number;
  /** Reads as a member of this group. `from` applies to partitions without a committed offset. Not with `partition`. */
  readonly group?: string;
  /** Defaults to all partitions. */
  readonly partition?: number | readonly number[];
  /** Ends each partition before this offset, or before its first record from this time on. It overrides `follow`. */
  readonly until?: number | Moment;
  /** A record filter. `max` and `last` count matches. Incompatible with `group`, which would commit skipped records. */
  readonly select?: Select | undefined;
  readonly skipMissing?: boolean;
  readonly max?: number;
  /** If false, stops at the end offsets that the partitions had when the command started. */
  readonly follow: boolean;
  /** Whether to use the read_committed isolation level. */
  readonly committed?: boolean;
  /** Stops consuming, without an error, when it resolves. */
  readonly stop?: Promise<void> | undefined;
}

/** The memory limit for the records of `last`, which are buffered for sorting. */
const LAST_MAX_BYTES = 512 << 20;
const SUGGESTED_MAX = 20;

export async function consume(
  client: KafkaClient,
  names: string | readonly string[],
  options: ConsumeOptions,
  output: Output,
): Promise<void> {
  const { group, last, select, skipMissing, committed = false, isStartNamed = false } = options;
  const { stop = new Promise<void>(() => undefined) } = options;
  for (const name of [names].flat()) if (/[*?+|^$[(\\]/.test(name)) throw await patternError(client, name);
  await initCodecs();
  const topics = new ReadTopics(client, [...new Set([names].flat())], options.partition);
  const printer = new Printer(output, options.max);
  try {
    await topics.refresh();
    const start = await topics.startOf(options.from, (text) => output.note(text));
    const until = await endOf(topics, start, options.until, output);
    const plan = { start, until, follow: options.follow && until === undefined, committed, select, skipMissing };
    if (group !== undefined)
      return await new GroupConsumer(topics, { ...plan, group, isStartNamed }, printer).run(stop);
    const reading =
      last === undefined ? new PartitionReader(topics, plan, printer).run() : readLast(topics, last, plan, printer);
    await Promise.race([stop, reading]);
  } finally {
    printer.close();
    topics.cluster.close();
  }
}

/** The suggested topics contain the pattern's first word, which suits both regular expressions and shell patterns. */
async function patternError(client: KafkaClient, pattern: string): Promise<UserError> {
  const word = /[\w-]+/.exec(pattern)?.[0] ?? "";
  const similar = (await visibleTopics(client)).filter((name) => name.includes(word) && !name.startsWith("_")).sort();
  const example =
    similar.length > 0 && similar.length <= SUGGESTED_MAX ? `, as in "kontiki consume ${similar.join(" ")}"` : "";
  return new UserError(
    `${pattern} is a pattern, but exact topic names are required${example}; "kontiki topics list" lists them`,
  );
}

async function endOf(topics: ReadTopics, start: Start, given: ConsumeOptions["until"], output: Output) {
  if (given === undefined) return undefined;
  const end = await topics.startOf(given, (text) => output.note(text), "ending");
  const msOf = (position: Start) => (typeof position === "object" && "sinceMs" in position ? position.sinceMs : NaN);
  if (
    start === "latest" ||
    msOf(end) < msOf(start) ||
    (typeof start === "number" && typeof end === "number" && end < start)
  )
    throw new UsageError("--from is later than --until, and --until does not wait for new records");
  if (msOf(end) > topics.cluster.clock.wallMs()) output.note("--until is in the future: not waiting for new records");
  return end;
}

async function readLast(topics: ReadTopics, count: number, plan: ReadPlan, printer: Printer): Promise<void> {
  const resume = new Map<string, number>();
  let all: readonly Consumed[] = [];
  for (const partitions of groupBy(topics.partitions, ({ topic }) => topic).values()) {
    let newest: readonly Consumed[] = [];
    for (const partition of partitions) {
      const remainingBytes = [...all, ...newest].reduce(
        (remaining, record) => remaining - bytesOf(record),
        LAST_MAX_BYTES,
      );
      const { records, end } = await tailOf(topics, partition, { ...plan, count, remainingBytes }, printer.output);
      newest = inTimeOrder([...newest, ...records]).slice(-count);
      resume.set(partitionKey(partition), end);
    }
    if (newest.length === 0 && plan.select === undefined)
      printer.output.note(`${partitions[0]?.topic ?? ""} has no records`);
    all = [...all, ...newest];
  }
  await printer.print(inTimeOrder(all));
  if (plan.follow) await new PartitionReader(topics, { ...plan, start: "beginning", resume }, printer).run();
}

function tailOf(
  topics: ReadTopics,
  { topic, partition }: TopicPartition,
  wanted: Pick<ReadPlan, "committed" | "select" | "follow"> & {
    readonly count: number;
    readonly remainingBytes: number;
  },
  output: Output,
): Promise<{ readonly records: readonly Consumed[]; readonly end: number }> {
  const { cluster } = topics;
  /** The first high watermark, which a bounded read must reach. */
  let watermark: number | undefined;
  const read = async (leader: KafkaClient) => {
    const offsetAt = async (spec: "earliest" | "latest", committed = wanted.committed) =>
      (await listTopicOffsets(leader, topic, [partition], spec, { committed })).get(partition) ?? 0;
    const isFirst = watermark === undefined;
    watermark ??= wanted.committed && !wanted.follow ? await offsetAt("latest", false) : 0;
    const [from, end] = [await offsetAt("earliest"), await offsetAt("latest")];
    if (end < watermark) {
      const name = topics.named([{ topic, partition }]);
      if (isFirst) output.note(openTransactionNote(name, end, false));
      throw new Retriable(blockedText(name));
    }
    let { remainingBytes } = wanted;
    const keep = (record: Consumed) => {
      if ((remainingBytes -= bytesOf(record)) >= 0) return copyOf(record);
      throw new UserError(
        `--last buffers at most ${sizeText(LAST_MAX_BYTES)} of records; "--offset -${wanted.count}" prints the last ${wanted.count} of each partition, regardless of size`,
      );
    };
    const range = { topic, topicId: cluster.topicId(topic), partition, from, end };
    return { records: await lastOfPartition(leader, range, wanted, keep), end };
  };
  let tries = 0;
  return retryFor(cluster.clock, { forMs: GIVE_UP_MS, everyMs: PAUSE_MS }, async () => {
    if (tries++ > 0) await topics.refresh();
    return cluster.atLeader({ topic, partition }, read);
  }).catch((error: unknown) => {
    throw error instanceof Retriable
      ? error.prepend(`could not read everything within ${GIVE_UP_MS / 1000} s: `)
      : error;
  });
}

/** Copies the record, because a view would keep the whole fetch response in memory. */
function copyOf({ key, value, headers, ...rest }: Consumed): Consumed {
  const copy = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes);
  const copies = headers.map((one) => ({ key: one.key, value: copy(one.value) }));
  return { ...rest, key: copy(key), value: copy(value), headers: copies };
}

/**
 * Formats a record as a line: the value, preceded by the key if there is a separator.
 * @param nullText printed for null; by default, null prints like an empty value
 */
export function textOf(
  { key, value }: Pick<Consumed, "key" | "value">,
  keySeparator: string | null,
  nullText?: string,
): Uint8Array {
  const absent = Buffer.from(nullText ?? "");
  const isKeyShown = keySeparator !== null && (key !== null || nullText !== undefined);
  const front = isKeyShown ? [key ?? absent, Buffer.from(keySeparator)] : [];
  return Buffer.concat([...front, value ?? absent, Buffer.from("\n")]);
}

/**
 * Formats a record as one line of JSON. Bytes that are not UTF-8 become `{ "base64": … }`. Schema-decoded data is added
 * in separate fields.
 */
export function jsonOf(
  topic: string,
  { partition, offset, timestamp, key, value, headers, transaction, decoded }: Omit<Printed, "topic">,
): Uint8Array {
  const shown = {
    topic,
    partition,
    offset,
    timestamp,
    key: textOrBase64(key),
    value: textOrBase64(value),
    headers: headers.map((one) => ({ key: one.key, value: textOrBase64(one.value) })),
    transaction,
  };
  const schemas = decoded && schemasOf(decoded);
  if (!schemas) return Buffer.from(`${JSON.stringify(shown)}\n`);
  return Buffer.from(`${withField(JSON.stringify({ ...shown, schemas }), "decoded", decodedJson(decoded))}\n`);
}

export function textOrBase64(bytes: Uint8Array | null): string | null | { readonly base64: string } {
  if (bytes === null) return null;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString("utf8");
  return Buffer.from(text).equals(buffer) ? text : { base64: buffer.toString("base64") };
}
