/** `kontiki consume`: the records of a topic from any place on, then new ones, also while leaders move. */
import { timeOf, timeText } from "../../platform/format/times.js";
import { AbortedRecords, type AbortedTransaction } from "../../protocol/records/aborted.js";
import { isIntact, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { initCodecs } from "../../protocol/records/codecs.js";
import { eachRecord, type RecordView } from "../../protocol/records/record.js";
import { errorName } from "../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../protocol/wire/messages/01-fetch.js";
import { listTopicOffsets } from "../../client/admin/offsets.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, rightTo } from "../../client/cluster/refusals.js";
import { PAUSE_MS, TopicLeaders } from "../../client/cluster/topic-leaders.js";
import type { PartitionLeader } from "../../client/connection/cluster-metadata.js";
import type { StartAt } from "../common/input-values.js";

export interface ConsumeOptions {
  /** An offset applies to every partition; where it does not exist, the nearest one does. */
  readonly from: StartAt;
  /** Left out: all. */
  readonly partition?: number;
  readonly max?: number;
  /** False: stops at the offsets where the partitions ended at the start. */
  readonly follow: boolean;
  /** True: records of transactions only once they are committed. */
  readonly committed?: boolean;
}

export interface Consumed extends RecordView {
  readonly partition: number;
}

export interface Output {
  /** Resolves when the output takes more. */
  show(records: readonly Consumed[]): Promise<void>;
  /** A note for the user. */
  note(text: string): void;
}

const WAIT_MS = 500;
const RESPONSE_MAX_BYTES = 4 << 20;
const PARTITION_MAX_BYTES = 1 << 20;
/** How often metadata is refreshed without an error: new partitions are read from then on. */
const REFRESH_MS = 30_000;
const LEADERLESS_MS = 1_000;
/** After the first of these a partition that cannot be read is noted; after the second the command gives up with --no-follow. A failover takes less. */
const NOTE_MS = 3_000;
const GIVE_UP_MS = 30_000;

export async function consume(
  client: KafkaClient,
  topic: string,
  options: ConsumeOptions,
  output: Output,
): Promise<void> {
  await initCodecs();
  const leaders = new TopicLeaders(client, topic, "Fetch");
  try {
    await leaders.refresh();
    const start = await startOf(leaders, options.from);
    if (typeof start === "object" && start.note !== null) output.note(start.note);
    const reader = new Reader(leaders, options, start, output);
    for (;;) {
      await reader.round();
      if (reader.done) return;
      await client.reach.clock.sleep(PAUSE_MS);
      await leaders.refresh();
    }
  } finally {
    leaders.close();
  }
}

type Start = "beginning" | "latest" | number | { readonly sinceMs: number; readonly note: string | null };

/** A number that is no offset of any partition, but may be a time, is read as a time. */
async function startOf(leaders: TopicLeaders, from: StartAt): Promise<Start> {
  if (typeof from === "string") return from;
  if (typeof from === "object") {
    if ("agoMs" in from) return { sinceMs: leaders.first.reach.clock.wallMs() - from.agoMs, note: null };
    return { sinceMs: from.sinceMs, note: from.isLocal ? `starting at ${timeText(from.sinceMs)}` : null };
  }
  const sinceMs = timeOf(from);
  if (sinceMs === null) return from;
  const partitions = leaders.partitions.map((one) => one.index);
  for (const [leader, led] of leaders.byLeader(partitions, (index) => index)) {
    const ends = await listTopicOffsets(await leaders.client(leader), leaders.topic, led, "latest");
    if ([...ends.values()].some((end) => end >= from)) return from;
  }
  const note = `no partition has offset ${from}, so it is read as a time: starting at ${timeText(sinceMs)}`;
  return { sinceMs, note };
}

class Reader {
  /** By partition: the next offset, and where to stop. */
  readonly #positions = new Map<number, { at: number; readonly end: number }>();
  #left: number;
  #wanted: readonly PartitionLeader[] = [];
  #leaderless = "";
  /** Why a partition could not be read in this round, and since when. */
  #fault = "";
  #faultSinceMs = Infinity;
  #notedFault = "";
  /** The end of a round; 0 after an error. */
  #untilMs = 0;

  /** Partitions that were checked for open transactions. */
  readonly #held = new Set<number>();
  /** How many partitions have records to show at the start, and how many have none. */
  readonly #found = { some: 0, none: 0 };

  constructor(
    readonly leaders: TopicLeaders,
    readonly options: ConsumeOptions,
    readonly start: Start,
    readonly output: Output,
  ) {
    this.#left = options.max ?? Infinity;
  }

  get done(): boolean {
    return this.#left <= 0 || this.#wanted.every((one) => this.#isRead(one));
  }

  /** Reads from each leader until metadata has to be refreshed. */
  async round(): Promise<void> {
    const { leaders } = this;
    const { partition } = this.options;
    this.#wanted = leaders.partitions.filter(({ index }) => partition === undefined || index === partition);
    if (this.#wanted.length === 0)
      throw new UserError(
        `${leaders.topic} has no partition ${partition}: it has ${leaders.partitions.length}, numbered from 0`,
      );
    const without = this.#wanted.filter((one) => one.id < 0);
    const leaderless = without.map((one) => one.index).join(", ");
    if (leaderless !== "" && leaderless !== this.#leaderless)
      this.output.note(`partition ${leaderless} has no leader: its records follow once it has one`);
    this.#leaderless = leaderless;
    this.#fault = leaderless === "" ? "" : `partition ${leaderless} has no leader`;
    this.#untilMs = this.#nowMs() + (leaderless === "" ? REFRESH_MS : LEADERLESS_MS);
    await Promise.all(
      [...leaders.byLeader(this.#wanted, (one) => one.index)].map(([leader, ones]) => this.#readFrom(leader, ones)),
    );
    this.#checkFault();
  }

  /** Notes an error that lasts. @throws UserError with --no-follow after a while */
  #checkFault(): void {
    const nowMs = this.#nowMs();
    this.#faultSinceMs = this.#fault === "" ? Infinity : Math.min(this.#faultSinceMs, nowMs);
    const lastsMs = nowMs - this.#faultSinceMs;
    if (!this.options.follow && lastsMs >= GIVE_UP_MS)
      throw new UserError(`could not read everything within ${GIVE_UP_MS / 1000} s: ${this.#fault}`);
    if (lastsMs < NOTE_MS || this.#fault === this.#notedFault || this.#leaderless !== "") return;
    this.#notedFault = this.#fault;
    this.output.note(`${this.#fault}: trying again`);
  }

  async #readFrom(leader: number, ones: readonly PartitionLeader[]): Promise<void> {
    try {
      const client = await this.leaders.client(leader);
      const unknown = ones.map((one) => one.index).filter((index) => !this.#positions.has(index));
      await this.#locate(client, unknown);
      while (this.#left > 0 && this.#nowMs() < this.#untilMs) {
        const open = ones.filter((one) => !this.#isRead(one));
        if (open.length === 0) return;
        await this.#fetch(client, open);
      }
    } catch (error) {
      if (!(error instanceof Retriable)) throw error;
      this.#fault = `broker ${leader}, which leads partition ${ones.map((one) => one.index).join(", ")}: ${error.message}`;
      this.#untilMs = 0;
    }
  }

  /** Finds the first offset, or the next one where the log no longer has the last position. */
  async #locate(client: KafkaClient, partitions: readonly number[]): Promise<void> {
    if (partitions.length === 0) return;
    const { topic } = this.leaders;
    const { follow, committed = false } = this.options;
    const from = this.start;
    const starts = await listTopicOffsets(client, topic, partitions, "earliest");
    const ends = await listTopicOffsets(client, topic, partitions, "latest", { committed });
    const since = typeof from === "object" ? await listTopicOffsets(client, topic, partitions, from.sinceMs) : null;
    for (const partition of partitions) {
      const [start = 0, end = 0] = [starts.get(partition), ends.get(partition)];
      const before = this.#positions.get(partition);
      const first = since?.get(partition) ?? -1;
      const wanted =
        before?.at ?? (typeof from === "number" ? from : from === "beginning" ? start : first < 0 ? end : first);
      const at = Math.min(Math.max(wanted, start), end);
      if (before !== undefined && at !== wanted)
        this.output.note(`partition ${partition} no longer has offset ${wanted}: continuing at ${at}`);
      this.#positions.set(partition, { at, end: before?.end ?? (follow ? Infinity : end) });
      if (before === undefined) this.#found[at < end ? "some" : "none"]++;
    }
    if (committed) await this.#noteOpenTransactions(client, ends);
    if (this.#found.some === 0 && this.#found.none === this.#wanted.length)
      this.#noteNoRecords(Math.max(...ends.values()));
  }

  /** Notes open transactions: no committed records behind them are shown, and a transaction may hang. */
  async #noteOpenTransactions(client: KafkaClient, stable: ReadonlyMap<number, number>): Promise<void> {
    const ends = await listTopicOffsets(client, this.leaders.topic, [...stable.keys()], "latest");
    for (const [partition, end] of ends) {
      const from = stable.get(partition) ?? end;
      if (from < end && !this.#held.has(partition))
        this.output.note(
          `partition ${partition} has an open transaction at offset ${from}: ${this.options.follow ? "what follows is shown once it has ended" : "what follows is left out"}; "kontiki transactions list" shows it`,
        );
      this.#held.add(partition);
    }
  }

  #noteNoRecords(end: number): void {
    const { start } = this;
    const { topic } = this.leaders;
    if (start === "latest") return;
    this.#found.some = -1; // once
    const where = this.#wanted.length === 1 ? topic : `any partition of ${topic}`;
    const what =
      start === "beginning"
        ? `${topic} has no records`
        : typeof start === "number"
          ? `there is no offset ${start} in ${where}${this.#wanted.length === 1 ? `, whose end offset is ${end}` : ""}`
          : `${topic} has no record of ${timeText(start.sinceMs)} or later`;
    this.output.note(`${what}${this.options.follow ? ": waiting for new ones, Ctrl-C stops" : ""}`);
  }

  async #fetch(client: KafkaClient, ones: readonly PartitionLeader[]): Promise<void> {
    const { topic, topicId } = this.leaders;
    const answer = await client.ask(FetchRequest, FetchResponse, {
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      maxBytes: RESPONSE_MAX_BYTES,
      isolationLevel: this.options.committed === true ? 1 : 0,
      sessionEpoch: -1,
      topics: [
        {
          topic,
          topicId,
          partitions: ones.map((one) => ({
            partition: one.index,
            fetchOffset: BigInt(this.#positions.get(one.index)?.at ?? 0),
            partitionMaxBytes: PARTITION_MAX_BYTES,
          })),
        },
      ],
      rackId: "",
    });
    if (answer.errorCode !== 0) throw errorOf(topic, answer);
    const found = answer.responses[0]?.partitions ?? [];
    const records = found.flatMap((one) =>
      one.errorCode === 0
        ? [...this.#take(one.partitionIndex, one.records ?? new Uint8Array(0), one.abortedTransactions ?? [])]
        : [],
    );
    if (records.length > 0) await this.output.show(records);
    for (const one of found) {
      const what = `partition ${one.partitionIndex} of ${topic}`;
      if (errorName(one.errorCode) === "OFFSET_OUT_OF_RANGE") await this.#locate(client, [one.partitionIndex]);
      else if (one.errorCode !== 0) throw errorOf(what, one, rightTo(client, "Fetch", topic));
    }
  }

  /** Yields records and moves the position. The first batch may begin before the position, the last may be truncated. */
  *#take(
    partition: number,
    bytes: Uint8Array,
    aborted: readonly AbortedTransaction[],
  ): Generator<Consumed, void, void> {
    const position = this.#positions.get(partition);
    if (position === undefined) return;
    const { spans, end } = splitBatches(bytes);
    const hidden = new AbortedRecords(aborted);
    if (end.reason === "bad-magic" || end.reason === "bad-length")
      throw new UserError(`partition ${partition} has a batch of an unknown format after offset ${position.at}`);
    for (const span of spans) {
      const batch = bytes.subarray(span.position, span.position + span.bytes);
      const header = readBatchHeader(batch);
      if (!isIntact(batch, 0, span.bytes))
        throw new UserError(`partition ${partition}: the batch at offset ${header.baseOffset} is corrupt`);
      if (header.control) for (const marker of eachRecord(batch)) hidden.onMarker(header, marker);
      else if (!hidden.hides(header)) {
        for (const record of eachRecord(batch)) {
          if (record.offset < position.at || record.offset >= position.end) continue;
          if (this.#left <= 0) return;
          this.#left--;
          yield { partition, ...record };
        }
      }
      position.at = header.lastOffset + 1;
    }
  }

  #isRead({ index }: PartitionLeader): boolean {
    const position = this.#positions.get(index);
    return position !== undefined && position.at >= position.end;
  }

  #nowMs(): number {
    return this.leaders.first.reach.clock.nowMs();
  }
}

/** A line as it was produced: the value, after its key where a separator is given. @param nullText printed for null; left out: nothing, as for an empty value */
export function textOf({ key, value }: Consumed, keySeparator: string | null, nullText?: string): Uint8Array {
  const absent = Buffer.from(nullText ?? "");
  const isKeyShown = keySeparator !== null && (key !== null || nullText !== undefined);
  const front = isKeyShown ? [key ?? absent, Buffer.from(keySeparator)] : [];
  return Buffer.concat([...front, value ?? absent, Buffer.from("\n")]);
}

/** All fields of a record, on one line. Bytes that are not UTF-8 become `{ "base64": … }`. */
export function jsonOf(topic: string, { partition, offset, timestamp, key, value, headers }: Consumed): Uint8Array {
  const shown = {
    topic,
    partition,
    offset,
    timestamp,
    key: textOrBase64(key),
    value: textOrBase64(value),
    headers: headers.map((one) => ({ key: one.key, value: textOrBase64(one.value) })),
  };
  return Buffer.from(`${JSON.stringify(shown)}\n`);
}

export function textOrBase64(bytes: Uint8Array | null): string | null | { readonly base64: string } {
  if (bytes === null) return null;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString("utf8");
  return Buffer.from(text).equals(buffer) ? text : { base64: buffer.toString("base64") };
}
