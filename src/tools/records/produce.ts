/** `kontiki produce`: writes each line, or each file, as a record, exactly once and acknowledged by all in-sync replicas. */
import { counted } from "../../platform/base/counted.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { topicLimits, violationOf } from "../../client/producer/limits.js";
import { newProducerId } from "../../client/producer/producer.js";
import type { CommandResult } from "../common/result.js";
import { Rounds } from "./produce-rounds.js";
import { Tally } from "./produce-tally.js";
import { readAhead, Stopping } from "./read-ahead.js";
import { asUtf8Lines, isLegacyEncoding, linesOf, LineTooLong } from "./record-input.js";

export interface ProduceOptions {
  /** Text between key and value; a line without it has no key. Null: no line has one. */
  readonly keySeparator: string | null;
  /** The key of every record; left out: as `keySeparator` says. */
  readonly key?: Uint8Array | undefined;
  /** Texts for null, which deletes a key from a compacted topic; left out: none. */
  readonly nulls?: NullText | undefined;
  /** True: each chunk of the input is a record, unchanged. Left out: each line is. */
  readonly whole?: boolean;
  /** A note for the user. */
  readonly note?: (text: string) => void;
  /** Called after each round with the acknowledged lines and bytes so far. */
  readonly onProgress?: (lines: number, bytes: number) => void;
  /** Resolves when the user stops the command: no more input is read, and batches in flight get a moment to be acknowledged. */
  readonly stop?: Promise<void>;
}

export async function produce(
  client: KafkaClient,
  topic: string,
  input: AsyncIterable<Uint8Array>,
  options: ProduceOptions,
): Promise<CommandResult> {
  const leaders = new TopicLeaders(client, topic, "Produce");
  let bytes = 0;
  let isKeyed = options.keySeparator === null;
  const noun = options.whole === true ? "file" : "line";
  let isLegacyNoted = options.whole === true;
  const tally = new Tally(noun);
  const stopping = new Stopping(options.stop);
  try {
    const note = options.note ?? (() => undefined);
    const { rules, producer } = await stopping.during(async () => {
      await leaders.refresh();
      const limits = await topicLimits(client, leaders);
      const own = await newProducerId(leaders);
      return {
        rules: limits,
        producer: new Rounds(leaders, own, { maxBytes: limits.maxBytes, tally, note, stop: options.stop }),
      };
    }, `stopped\n  ${tally.text()}`);
    try {
      const mostBytes = rules.maxBytes + Buffer.byteLength(options.keySeparator ?? "");
      const rounds = options.whole
        ? eachAlone(untilStopped(input, stopping))
        : linesOf(asUtf8Lines(untilStopped(readAhead(input), stopping), note), mostBytes);
      for await (const lines of rounds) {
        const old: number = isLegacyNoted ? -1 : lines.findIndex(isLegacyEncoding);
        if (old >= 0) note(`line ${tally.through + old + 1} is not valid UTF-8: such lines are sent unchanged`);
        isLegacyNoted ||= old >= 0;
        const read = lines.map((line, i) => ({
          number: tally.through + i + 1,
          record: { ...recordOf(line, options), timestamp: client.reach.clock.wallMs() },
        }));
        const faults = read.map(({ record }) => violationOf(record, rules));
        const wrong = faults.findIndex((fault) => fault !== null);
        await producer.send(wrong < 0 ? read : read.slice(0, wrong));
        if (wrong >= 0)
          throw new UserError(
            `${noun} ${tally.through + 1} ${faults[wrong]}${faults[wrong]?.startsWith("has no key") ? ": give them with --key-separator or --key" : ""}`,
          );
        isKeyed ||= read.some(({ record }) => record.key !== null);
        bytes += lines.reduce((sum, line) => sum + line.length, 0);
        options.onProgress?.(tally.through, bytes);
      }
    } catch (error) {
      if (error instanceof LineTooLong)
        throw new UserError(
          `line ${tally.through + 1} is too large: ${topic} accepts at most ${rules.maxBytes} bytes (max.message.bytes, segment.bytes)\n  ${tally.text()}`,
        );
      throw error instanceof UserError ? new UserError(`${error.message}\n  ${tally.text()}`, error.fault) : error;
    }
    if (!isKeyed && tally.through > 0)
      note(`no line contains the key separator ${JSON.stringify(options.keySeparator)}: the records have no keys`);
    return { text: `${counted(tally.through, "record")} acknowledged`, data: { topic, records: tally.through } };
  } finally {
    leaders.close();
  }
}

/** Each file in a round of its own, since it may be large. */
async function* eachAlone(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly Uint8Array[], void, void> {
  for await (const chunk of chunks) yield [chunk];
}

/** Texts for null, which a line cannot express otherwise. */
export interface NullText {
  /** An empty value is null: the text before it is the key to delete. */
  readonly emptyValue: boolean;
  /** A key or a value that is this text is null. */
  readonly marker: string | null;
}

type Pair = ReturnType<typeof keyAndValue>;

function recordOf(line: Uint8Array, { keySeparator, key, nulls }: ProduceOptions): Pair {
  const pair = keyAndValue(line, keySeparator);
  const given = key === undefined ? pair : { key, value: pair.value };
  return nulls === undefined ? given : withNulls(given, nulls);
}

function withNulls({ key, value }: Pair, { emptyValue, marker }: NullText): Pair {
  const isMarker = (text: Uint8Array | null) =>
    text !== null && marker !== null && Buffer.from(marker).compare(text) === 0;
  return {
    key: isMarker(key) ? null : key,
    value: isMarker(value) || (emptyValue && value?.length === 0) ? null : value,
  };
}

export function keyAndValue(
  line: Uint8Array,
  separator: string | null,
): { readonly key: Uint8Array | null; readonly value: Uint8Array | null } {
  const cut = separator === null ? -1 : Buffer.from(line.buffer, line.byteOffset, line.length).indexOf(separator);
  return separator === null || cut < 0
    ? { key: null, value: line }
    : { key: line.subarray(0, cut), value: line.subarray(cut + Buffer.byteLength(separator)) };
}

/** Throws when stopped, so that an incomplete line is not taken for the last one. */
async function* untilStopped(
  input: AsyncIterable<Uint8Array>,
  stopping: Stopping,
): AsyncGenerator<Uint8Array, void, void> {
  const chunks = input[Symbol.asyncIterator]();
  for (;;) {
    const next = await stopping.during(() => chunks.next());
    if (next.done === true) return;
    yield next.value;
  }
}
