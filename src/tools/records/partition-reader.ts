/** Reads partitions from their leaders, across leader changes. A position advances only after the record is printed. */
import { listTopicOffsets, type OffsetSpec } from "../../client/admin/list-offsets.js";
import type { LedPartition } from "../../client/cluster/cluster-client.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { PAUSE_MS } from "../../client/cluster/topic-leaders.js";
import { partitionKey, partitionOf, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { timeText } from "../../platform/format/times.js";
import { RetryNotes } from "../common/retry-notes.js";
import { type Consumed, type Fetched, fetchRecords, type Select } from "./fetch-records.js";
import { lastOfPartition } from "./last-records.js";
import type { Printer } from "./printer.js";
import type { ReadTopics, Start } from "./read-topics.js";

/** The regular metadata refresh interval, at which new partitions are discovered. */
const REFRESH_MS = 30_000;
const LEADERLESS_MS = 1_000;
/**
 * An unreadable partition is reported after `NOTE_MS`. With --no-follow, the command fails after `GIVE_UP_MS`, which is
 * longer than a failover takes.
 */
const NOTE_MS = 3_000;
export const GIVE_UP_MS = 30_000;
/** Small batches are printed together, up to about this many records. */
const PRINTED_TOGETHER = 1_000;

export interface ReadPlan {
  readonly start: Start;
  /** Offsets that override `start`, by `partitionKey`. */
  readonly resume?: ReadonlyMap<string, number>;
  /** The partitions to read, by `partitionKey`. Defaults to all partitions, including new ones. */
  readonly assigned?: ReadonlySet<string>;
  /** The exclusive end in each partition. It applies without `follow`. */
  readonly until?: Start | undefined;
  readonly select?: Select | undefined;
  /** Without `follow`, continues instead of failing if records are deleted before they are read. */
  readonly skipMissing?: boolean | undefined;
  readonly follow: boolean;
  readonly committed: boolean;
}

export interface Position extends TopicPartition {
  /** The next offset. */
  offset: number;
  readonly end: number;
}

export class PartitionReader {
  readonly #positions = new Map<string, Position>();
  /** Detects a recreated topic, in which the old offsets are meaningless. */
  readonly #topicIds = new Map<string, Uuid>();
  /** Last stable offsets from the previous response, by `partitionKey`. */
  readonly #stable = new Map<string, number>();
  readonly #resume: Map<string, number>;
  #wanted: readonly LedPartition[] = [];
  #isStopped = false;
  #leaderless = "";
  /** Why a partition could not be read in this round, and since when. */
  #fault = "";
  #faultSinceMs = Infinity;
  readonly #retryNotes = new RetryNotes();
  /** The deadline of the current round, or 0 after an error. */
  #untilMs = 0;
  /** Partitions that were checked for open transactions. */
  readonly #checked = new Set<string>();
  /** Since when an open transaction has kept a bounded read from its end, by `partitionKey`. */
  readonly #blockedSinceMs = new Map<string, number>();
  /** How many partitions have no record to show at the start. */
  #emptyCount = 0;

  constructor(
    private readonly topics: ReadTopics,
    private readonly plan: ReadPlan,
    private readonly printer: Printer,
  ) {
    this.#resume = new Map(plan.resume);
  }

  /** The positions of partitions whose start is known. All records between the start and the position were printed. */
  get positions(): readonly Readonly<Position>[] {
    return Array.from(this.#positions.values(), (position) => ({ ...position }));
  }

  /** Resolves when all records are read, when the printer reaches its limit, or shortly after `stop`. */
  async run(): Promise<void> {
    for (;;) {
      await this.#round();
      if (this.#isOver || (!this.plan.follow && this.#wanted.every((one) => this.#isRead(one)))) return;
      await this.topics.cluster.clock.sleep(this.#wanted.length === 0 ? LEADERLESS_MS : PAUSE_MS);
      if (!this.#isOver) await this.topics.refresh();
    }
  }

  /** Stops passing records to the printer. */
  stop(): void {
    this.#isStopped = true;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get #isOver(): boolean {
    return this.#isStopped || this.printer.isFull;
  }

  /** Reads from each leader until metadata has to be refreshed. */
  async #round(): Promise<void> {
    for (const topic of this.topics.names) this.#checkIdentity(topic);
    this.#wanted = this.topics.partitions.filter((one) => this.plan.assigned?.has(partitionKey(one)) ?? true);
    const byLeader = groupBy(this.#wanted, ({ leader }) => Math.max(leader, -1));
    const leaderless = this.topics.named(byLeader.get(-1) ?? []);
    byLeader.delete(-1);
    if (leaderless !== "" && leaderless !== this.#leaderless)
      this.#note(`${leaderless} has no leader: its records will be read once a leader is elected`);
    this.#leaderless = leaderless;
    this.#fault = leaderless === "" ? "" : `${leaderless} has no leader`;
    this.#untilMs = this.#nowMs() + (leaderless === "" ? REFRESH_MS : LEADERLESS_MS);
    await Promise.all(Array.from(byLeader, ([leader, led]) => this.#readFrom(leader, led)));
    this.#checkFault();
  }

  /** Discards the offsets of a recreated topic. @throws UserError with --no-follow */
  #checkIdentity(topic: string): void {
    const [before, id] = [this.#topicIds.get(topic), this.topics.idOf(topic)];
    this.#topicIds.set(topic, id);
    if (before === undefined || before === id) return;
    const text = `topic ${topic} was deleted and recreated`;
    if (!this.plan.follow) throw new UserError(`could not read everything: ${text}`);
    this.#note(`${text}: reading the new topic`);
    for (const offsets of [this.#positions, this.#resume])
      for (const key of offsets.keys()) if (partitionOf(key).topic === topic) offsets.delete(key);
  }

  /** Reports a persistent error. @throws UserError after `GIVE_UP_MS` with --no-follow */
  #checkFault(): void {
    const nowMs = this.#nowMs();
    this.#faultSinceMs = this.#fault === "" ? Infinity : Math.min(this.#faultSinceMs, nowMs);
    const lastsMs = nowMs - this.#faultSinceMs;
    if (!this.plan.follow && lastsMs >= GIVE_UP_MS)
      throw new UserError(`could not read everything within ${GIVE_UP_MS / 1000} s: ${this.#fault}`);
    if (this.#fault === "") this.#retryNotes.reset();
    if (lastsMs < NOTE_MS || this.#leaderless !== "" || !this.#retryNotes.admit(this.#fault, nowMs)) return;
    this.#note(`${this.#fault}: trying again`);
  }

  async #readFrom(leader: number, led: readonly TopicPartition[]): Promise<void> {
    try {
      const client = await this.topics.cluster.connection(leader);
      const unknown = led.filter((one) => !this.#positions.has(partitionKey(one)));
      for (const [topic, ofTopic] of groupBy(unknown, (one) => one.topic))
        await this.#locate(
          client,
          topic,
          ofTopic.map(({ partition }) => partition),
        );
      while (!this.#isOver && this.#nowMs() < this.#untilMs) {
        const open = led.flatMap((one) => (this.#isRead(one) ? [] : (this.#positions.get(partitionKey(one)) ?? [])));
        if (open.length === 0) return;
        await this.#fetch(client, open);
      }
    } catch (error) {
      if (!(error instanceof Retriable)) throw error;
      this.#fault = `broker ${leader}, which leads ${this.topics.named(led)}: ${error.message}`;
      this.#untilMs = 0;
    }
  }

  /** Finds each partition's start offset, or the nearest valid offset if the position is out of range. */
  async #locate(client: KafkaClient, topic: string, partitions: readonly number[]): Promise<void> {
    const { start: from, follow, committed, select } = this.plan;
    const list = (spec: OffsetSpec, options = {}) => listTopicOffsets(client, topic, partitions, spec, options);
    const starts = await list("earliest");
    const ends = await list("latest", { committed });
    const watermarks = committed ? await list("latest") : ends;
    const since = typeof from === "object" && "sinceMs" in from ? await list(from.sinceMs) : null;
    const { until: bound } = this.plan;
    const bounds = typeof bound === "object" && "sinceMs" in bound ? await list(bound.sinceMs) : null;
    for (const partition of partitions) {
      const [key, name] = [partitionKey({ topic, partition }), this.topics.named([{ topic, partition }])];
      const [start = 0, end = 0, watermark = 0] = [starts, ends, watermarks].map((all) => all.get(partition));
      const first = async (): Promise<number> => {
        if (typeof from === "object" && "sinceMs" in from)
          return [since?.get(partition) ?? -1].find((offset) => offset >= 0) ?? watermark;
        // All its records were written after the command started.
        if (this.topics.isNew({ topic, partition })) return start;
        if (typeof from !== "object") return from === "beginning" ? start : from === "latest" ? end : from;
        const range = { topic, topicId: this.topics.cluster.topicId(topic), partition, from: start, end };
        return (
          (await lastOfPartition(client, range, { count: from.fromEnd, committed, select }, (one) => one.offset))[0] ??
          end
        );
      };
      const before = this.#positions.get(key);
      const known = before?.offset ?? this.#resume.get(key);
      // A committed offset beyond the log end is from an earlier incarnation of the log. Seeking to the end would skip
      // unread records.
      const isUsable = known !== undefined && (before !== undefined || known <= watermark);
      const offset = isUsable ? clamp(known, start, watermark) : clamp(await first(), start, watermark);
      if (known !== undefined && offset !== known) this.#onMissing(name, known, offset, before);
      else if (known === undefined && typeof from === "number" && from > 0 && from < start)
        this.#onMissing(name, from, offset);
      const limit = typeof bound === "number" ? bound : (bounds?.get(partition) ?? -1);
      const wanted = before?.end ?? (limit < 0 ? watermark : Math.min(limit, watermark));
      const isTruncated = before !== undefined && offset < before.offset;
      const until = follow ? Infinity : isTruncated ? offset : wanted;
      this.#positions.set(key, { topic, partition, offset, end: until });
      if (end < Math.min(watermark, until) && offset < until && !this.#checked.has(key))
        this.#note(openTransactionNote(name, end, follow));
      this.#checked.add(key);
      if (known === undefined && offset >= watermark && ++this.#emptyCount === this.#wanted.length)
        this.#noteNoRecords(watermark);
    }
  }

  /** @param reading the position, if reading had begun. @throws UserError if a bounded read would be incomplete */
  #onMissing(name: string, wanted: number, next: number, reading?: Position): void {
    const count = Math.min(next, reading?.end ?? next) - wanted;
    const cause = count > 0 ? `${counted(count, "offset")} deleted` : "the log ends before that offset";
    const text = `${name} no longer has offset ${wanted} (${cause})`;
    if (reading !== undefined && !this.plan.follow && this.plan.skipMissing !== true)
      throw new UserError(`could not read everything: ${text}; --skip-missing continues without those records`);
    this.#note(`${text}: continuing at ${next}`);
  }

  /** @throws UserError if only partitions remain that an open transaction has blocked for `GIVE_UP_MS` */
  #checkBlocked(fetched: readonly Fetched[]): void {
    const nowMs = this.#nowMs();
    for (const { range, stable } of fetched) {
      const key = partitionKey(range);
      if (stable < 0 || stable > range.from) this.#blockedSinceMs.delete(key);
      else if (!this.#blockedSinceMs.has(key)) this.#blockedSinceMs.set(key, nowMs);
    }
    if (this.#blockedSinceMs.size === 0) return;
    const unread = this.#wanted.filter((one) => !this.#isRead(one));
    const isStuck = (one: TopicPartition) =>
      nowMs - (this.#blockedSinceMs.get(partitionKey(one)) ?? nowMs) >= GIVE_UP_MS;
    if (unread.length > 0 && unread.every(isStuck))
      throw new UserError(
        `could not read everything within ${GIVE_UP_MS / 1000} s: ${blockedText(this.topics.named(unread))}`,
      );
  }

  #noteNoRecords(end: number): void {
    const { start, follow } = this.plan;
    if (start === "latest" || this.#wanted.length < this.topics.partitions.length) return;
    const names = this.topics.names.join(", ");
    const has = `${names} ${this.topics.names.length === 1 ? "has" : "have"}`;
    const where = this.#wanted.length === 1 ? `${names}, whose end offset is ${end}` : `any partition of ${names}`;
    const what =
      typeof start === "number"
        ? `offset ${start} does not exist in ${where}`
        : typeof start === "object" && "sinceMs" in start
          ? `${has} no record at or after ${timeText(start.sinceMs)}`
          : `${has} no records`;
    this.#note(`${what}${follow ? ": waiting for new records, Ctrl-C stops" : ""}`);
  }

  async #fetch(client: KafkaClient, open: readonly Position[]): Promise<void> {
    const ranges = open.map((one) => ({
      ...one,
      topicId: this.topics.idOf(one.topic),
      from: one.offset,
      stable: this.#stable.get(partitionKey(one)) ?? -1,
    }));
    const fetched = await fetchRecords(client, ranges, this.plan.committed);
    for (const { range, stable } of fetched) this.#stable.set(partitionKey(range), stable);
    for (const one of fetched) await this.#print(one);
    for (const { range, error } of this.#isOver ? [] : fetched) {
      if (error === "out-of-range") await this.#locate(client, range.topic, [range.partition]);
      else if (error !== null) throw error;
    }
    if (this.plan.committed && !this.plan.follow && !this.#isOver) this.#checkBlocked(fetched);
  }

  async #print({ range, batches }: Fetched): Promise<void> {
    const position = this.#positions.get(partitionKey(range));
    if (position === undefined || this.#isOver) return;
    const onPrinted = (slice: readonly Consumed[]) => void (position.offset = (slice.at(-1)?.offset ?? -1) + 1);
    let [pending, end]: [Consumed[], number] = [[], range.from];
    const flush = async () => {
      const selected = this.plan.select ? await this.plan.select(pending) : pending;
      const isPrinted = await this.printer.print(selected, onPrinted, () => this.#isStopped);
      if (isPrinted) position.offset = end; // skips markers and gaps
      pending = [];
      return isPrinted;
    };
    for (const { records, next } of batches) {
      for (const record of records) pending.push(record);
      end = next;
      if (pending.length >= PRINTED_TOGETHER && !(await flush())) return;
    }
    await flush();
  }

  #isRead(partition: TopicPartition): boolean {
    const position = this.#positions.get(partitionKey(partition));
    return position !== undefined && position.offset >= position.end;
  }

  #note(text: string): void {
    if (!this.#isStopped) this.printer.output.note(text);
  }

  #nowMs(): number {
    return this.topics.cluster.clock.nowMs();
  }
}

/** An open transaction hides all later records, including committed ones, and may be hanging. */
export function openTransactionNote(name: string, offset: number, follow: boolean): string {
  const effect = follow
    ? "later records are shown once the transaction ends"
    : `waiting up to ${GIVE_UP_MS / 1000} s for it to end`;
  return `${name} has an open transaction at offset ${offset}: ${effect}; see "kontiki transactions list"`;
}

export const blockedText = (name: string): string =>
  `an open transaction hides the last records of ${name}; "kontiki transactions list" shows it, and --isolation-level read_uncommitted reads past it`;

const clamp = (offset: number, min: number, max: number): number => Math.min(Math.max(offset, min), max);
