/** `kontiki produce`: writes each line, or each file, as a record, exactly once and acknowledged by all in-sync replicas. */
import { counted } from "../../platform/base/counted.js";
import { groupBy } from "../../platform/base/group-by.js";
import { errorName } from "../../protocol/wire/errors.js";
import { partitionOfKey } from "../../protocol/wire/hashes.js";
import { ProduceRequest, ProduceResponse } from "../../protocol/wire/messages/00-produce.js";
import { initProducerId, type ProducerId } from "../../client/admin/producers.js";
import { retryWhileMoving } from "../../client/cluster/cluster-client.js";
import { refusalIn, Retriable, UserError } from "../../client/cluster/errors.js";
import { faultText } from "../../client/cluster/fault-text.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, grantAdvice, refusalOf, rightTo } from "../../client/cluster/refusals.js";
import { PAUSE_MS, TopicLeaders } from "../../client/cluster/topic-leaders.js";
import type { CommandResult } from "../common/result.js";
import { Lane, type Line, type Refused } from "./produce-lane.js";
import { topicLimits, type TopicLimits, violationOf } from "./produce-rules.js";
import { spansOf, Tally } from "./produce-tally.js";
import { readAhead, Stopping } from "./read-ahead.js";
import { asUtf8Lines, isLegacyEncoding, linesOf, LineTooLong } from "./record-input.js";

const ALL_IN_SYNC = -1;
const ACKS_MS = 8_000;
const GIVE_UP_MS = 60_000;
const NOTE_MS = 2_500;
/** After Ctrl-C batches in flight have this long to be acknowledged. */
const STOP_MS = 1_000;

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
      const limits = await topicLimits(leaders);
      const own = await retryWhileMoving(client, () => producerOf(client, topic));
      return { rules: limits, producer: new Producer(leaders, limits, own, { tally, note, stop: options.stop }) };
    }, `stopped\n  ${tally.text()}`);
    try {
      const mostBytes = rules.lineMaxBytes + Buffer.byteLength(options.keySeparator ?? "");
      const rounds = options.whole
        ? eachAlone(untilStopped(input, stopping))
        : linesOf(asUtf8Lines(untilStopped(readAhead(input), stopping), note), mostBytes);
      for await (const lines of rounds) {
        const old: number = isLegacyNoted ? -1 : lines.findIndex(isLegacyEncoding);
        if (old >= 0) note(`line ${tally.through + old + 1} is not valid UTF-8: such lines are sent unchanged`);
        isLegacyNoted ||= old >= 0;
        const read = lines.map((line, i): Line => ({
          number: tally.through + i + 1,
          record: { ...recordOf(line, options), timestamp: client.reach.clock.wallMs() },
        }));
        const faults = read.map(({ record }) => violationOf(record, rules));
        const wrong = faults.findIndex((fault) => fault !== null);
        await producer.send(wrong < 0 ? read : read.slice(0, wrong));
        if (wrong >= 0) throw new UserError(`${noun} ${tally.through + 1} ${faults[wrong]}`);
        isKeyed ||= read.some(({ record }) => record.key !== null);
        bytes += lines.reduce((sum, line) => sum + line.length, 0);
        options.onProgress?.(tally.through, bytes);
      }
    } catch (error) {
      if (error instanceof LineTooLong)
        throw new UserError(
          `line ${tally.through + 1} is too large: ${topic} accepts at most ${rules.lineMaxBytes} bytes (max.message.bytes, segment.bytes)\n  ${tally.text()}`,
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

/** @throws Retriable for a moment after the cluster has started, UserError */
function producerOf(client: KafkaClient, topic: string): Promise<ProducerId> {
  const what =
    'cannot get a producer id from the metadata quorum, which needs a majority of its voters ("kontiki status" shows them)';
  return initProducerId(client, what).catch((error: unknown) => {
    const refusal = refusalIn(error);
    if (refusal?.error !== "CLUSTER_AUTHORIZATION_FAILED") throw error;
    const right = rightTo(client, "Produce", topic);
    const { message } = refusalOf("this user may not write to any topic", refusal);
    throw new UserError(message + grantAdvice(right), { ...refusal, right });
  });
}

/** What the command shares with its producer. */
interface Context {
  readonly stop: Promise<void> | undefined;
  readonly tally: Tally;
  readonly note: (text: string) => void;
}

/** Sends a round of lines until each is acknowledged or refused. */
class Producer {
  readonly #lanes = new Map<number, Lane>();
  #turn = 0;
  /** Why a partition was not written in this attempt. */
  #fault: UserError | null = null;
  #notedFault = "";

  readonly #stopping: Stopping;

  constructor(
    readonly leaders: TopicLeaders,
    readonly rules: TopicLimits,
    readonly producer: ProducerId,
    readonly context: Context,
  ) {
    this.#stopping = new Stopping(context.stop?.then(() => leaders.first.reach.clock.sleep(STOP_MS)));
  }

  /** @throws UserError for lines that are refused, once all others are acknowledged; after a timeout; or when stopped */
  async send(lines: readonly Line[]): Promise<void> {
    const { clock } = this.leaders.first.reach;
    const untilMs = clock.nowMs() + GIVE_UP_MS;
    this.#assign(lines);
    const refused: Refused[] = [];
    try {
      while (this.#open.length > 0) {
        refused.push(...(await this.#stopping.during(() => this.#attempt())));
        if (this.#fault === null) continue;
        this.#noteFault(this.#fault, untilMs - clock.nowMs());
        if (clock.nowMs() >= untilMs)
          throw new UserError(
            `not acknowledged within ${GIVE_UP_MS / 1000} s: ${this.#fault.message}`,
            this.#fault.fault,
          );
        await clock.sleep(PAUSE_MS);
        await this.#stopping.during(() => this.leaders.refresh().catch((error: unknown) => this.#retryAfter(error)));
      }
    } finally {
      for (const line of this.#open.flatMap((lane) => lane.inFlight)) this.context.tally.unknown.add(line);
    }
    if (refused.length === 0) return this.context.tally.passed(lines.length);
    const reasons = [...groupBy(refused, (one) => one.reason)].map(
      ([reason, ones]) => `${this.context.tally.names(spansOf(ones.map((one) => one.line)))}: ${reason}`,
    );
    throw new UserError(reasons.join("\n  "));
  }

  /** Notes an error that lasts, since the user may be waiting. */
  #noteFault({ message: whole, fault }: UserError, leftMs: number): void {
    const lastAttempt = fault?.code === "no-broker" ? fault.attempts.at(-1) : undefined;
    const { reach, aim } = this.leaders.first;
    const message = lastAttempt === undefined ? whole : (reach.wording ?? faultText)(lastAttempt, aim);
    if (leftMs > GIVE_UP_MS - NOTE_MS || message === this.#notedFault) return;
    this.#notedFault = message;
    this.context.note(`${message}: trying again for ${Math.ceil(leftMs / 1000)} s`);
  }

  get #open(): readonly Lane[] {
    return [...this.#lanes.values()].filter((lane) => !lane.isEmpty);
  }

  /** Keys go to the same partitions as with every Kafka client; records without a key go to one partition per round, which keeps lines together. */
  #assign(lines: readonly Line[]): void {
    const { partitions } = this.leaders;
    const led = partitions.filter((one) => one.id >= 0);
    const keyless = led[this.#turn++ % led.length]?.index ?? 0;
    const partitionOf = ({ record: { key } }: Line) =>
      key === null ? keyless : partitionOfKey(key, partitions.length);
    for (const [partition, ones] of groupBy(lines, partitionOf)) {
      const lane = this.#lanes.get(partition) ?? new Lane(partition, this.producer);
      this.#lanes.set(partition, lane);
      lane.add(ones);
    }
  }

  /** Sends one batch per partition. @returns the lines that were refused */
  async #attempt(): Promise<readonly Refused[]> {
    const open = this.#open;
    const groups = [...this.leaders.byLeader(open, (one) => one.partition)];
    const areAllLed = groups.reduce((sum, [, lanes]) => sum + lanes.length, 0) === open.length;
    this.#fault = areAllLed ? null : new Retriable("a partition has no leader");
    const answers = await Promise.allSettled(groups.map(([leader, lanes]) => this.#ask(leader, lanes)));
    for (const one of answers) if (one.status === "rejected") this.#retryAfter(one.reason); // after all responses, so that as few lines as possible have an unknown outcome
    return answers.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
  }

  async #ask(leader: number, lanes: readonly Lane[]): Promise<readonly Refused[]> {
    const { topic, topicId } = this.leaders;
    const client = await this.leaders.client(leader);
    const answer = await client.ask(ProduceRequest, ProduceResponse, {
      acks: ALL_IN_SYNC,
      timeoutMs: ACKS_MS,
      topicData: [
        {
          name: topic,
          topicId,
          partitionData: lanes.map((one) => ({ index: one.partition, records: one.next(this.rules.batchMaxBytes) })),
        },
      ],
    });
    const results = new Map((answer.responses[0]?.partitionResponses ?? []).map((one) => [one.index, one]));
    const faults: UserError[] = [];
    const refused = lanes.flatMap((lane) => {
      const one = results.get(lane.partition) ?? { errorCode: -1, errorMessage: null, recordErrors: [] };
      const error = errorName(one.errorCode);
      if (error === "NONE" || error === "DUPLICATE_SEQUENCE_NUMBER") {
        for (const line of lane.acknowledged()) this.context.tally.acknowledged.add(line);
        return [];
      }
      const fault = errorOf(`partition ${lane.partition} of ${topic}`, one, rightTo(client, "Produce", topic));
      if (!(fault instanceof Retriable) && error !== "UNKNOWN_SERVER_ERROR") {
        // after UNKNOWN_SERVER_ERROR the batch may be in the log
        const wrong = one.recordErrors.map(({ batchIndex: index, batchIndexErrorMessage: message }) => ({
          index,
          message,
        }));
        const lines = lane.refused({ error, message: one.errorMessage, wrong });
        if (lines !== null) return lines;
      }
      faults.push(fault);
      return [];
    });
    for (const fault of faults) this.#retryAfter(fault);
    return refused;
  }

  /** Remembers an error that may pass. @throws errors that no retry can solve */
  #retryAfter(error: unknown): void {
    if (!(error instanceof Retriable)) throw error;
    this.#fault = error;
  }
}
