/**
 * Republishes the records of one dead-letter partition in chunks. For each chunk it saves the end offsets of the target
 * partitions, produces the records, and commits the new position (see redrive-checkpoint.ts).
 */
import { crc32c } from "../../platform/base/crc32c.js";
import type { RecordView } from "../../protocol/records/record-reader.js";
import { partitionOfKey } from "../../protocol/wire/partitioning-hashes.js";
import { UserError } from "../../client/cluster/errors.js";
import { partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { InterruptedAppend } from "./interrupted-append.js";
import type { Line, Rejected, TargetTopic } from "./partition-client.js";
import { headerText, type Letter } from "./parse-dead-letter.js";
import { type DeadLetterTopic, type LetterRange, lettersIn } from "./dead-letter-topic.js";
import type { Original, OriginalRecords } from "./original-records.js";
import type { Plan } from "./plan-redrive.js";
import { END_MAX_CHARS, type TargetEnd, TOPIC_MAX_CHARS } from "./redrive-checkpoint.js";

/**
 * Headers added to each republished record: the intended group, so that other groups can skip the record, and the dead
 * letter's location as `topic-partition@offset`.
 */
export const REDRIVE_HEADERS = { group: "kontiki.redrive.group", letter: "kontiki.redrive.letter" } as const;

/**
 * `nameChars` ensures that a chunk's partition names fit in the commit metadata, which holds the names of two chunks
 * after an interruption.
 */
const CHUNK_MAX = { letters: 1_000, bytes: 8 * 1024 * 1024, nameChars: 1_500 };
/** The maximum number of records remembered to detect duplicate dead letters. */
const SEEN_MAX = 1_000_000;
/** The maximum number of lost records listed in the result. */
const NAMED_MAX = 1_000;

export class Tally {
  putBack = 0;
  /** How many of the republished records came from the dead letter's copy, and therefore lack their headers. */
  fromCopy = 0;
  /** Dead letters skipped because their record was already republished. */
  repeated = 0;
  passedOver = 0;
  /** Records found neither in the source topic nor in the dead letter. */
  gone = 0;
  readonly goneRecords: Letter["source"][] = [];

  /** The records that count toward `max`. A lost record counts, because its dead letter is not offered again. */
  get records(): number {
    return this.putBack + this.gone;
  }

  get letters(): number {
    return this.putBack + this.repeated + this.passedOver + this.gone;
  }
}

export interface Run {
  readonly box: DeadLetterTopic;
  readonly plan: Plan;
  readonly originals: OriginalRecords;
  readonly tally: Tally;
  /** The topics to which records are republished. */
  readonly targets: Set<string>;
  /** The number of records whose dead letters this run has processed, by source `partitionKey`. */
  readonly passed: Map<string, number>;
  readonly to: string | undefined;
  /** The maximum number of records to republish or find lost. */
  readonly max: number;
  readonly dryRun: boolean;
  onProgress(): void;
}

export class Republisher {
  /** The records to produce, by target `partitionKey`. `Line.number` is the dead letter's offset. */
  #chunk = new Map<string, Line[]>();
  #chunkTopics = new Set<string>();
  #size = { letters: 0, bytes: 0, nameChars: 0 };
  /** All dead letters below this offset have been processed. */
  #offset: number;
  /** The offsets of dead letters that an interrupted run already republished. */
  readonly #arrived = new Set<number>();
  /** An interrupted run may have sent the records of the dead letters below this offset. */
  #sentEnd: number;
  /** The interrupted run's target partitions, by `partitionKey`. */
  readonly #interrupted = new Map<string, InterruptedAppend>();
  /** Its target topics that still exist. Its records must return to the same partitions, where they are fenced. */
  readonly #interruptedTopics = new Map<string, TargetTopic>();
  readonly #seen = new Set<string>();

  constructor(
    readonly run: Run,
    readonly range: LetterRange,
  ) {
    this.#offset = range.offset;
    this.#sentEnd = range.sentEnd;
  }

  async all(): Promise<void> {
    const { box, tally, max } = this.run;
    let next = this.range.end;
    if (this.#offset === next) return;
    await this.#findAlreadyRepublished();
    for await (const letter of lettersIn(box, this.range)) {
      const { offset } = letter.record;
      if (tally.records >= max) {
        next = offset;
        break;
      }
      const { letters, bytes, nameChars } = this.#size;
      const isFull = letters >= CHUNK_MAX.letters || bytes >= CHUNK_MAX.bytes || nameChars >= CHUNK_MAX.nameChars;
      // Ending where the interrupted chunk ended keeps repeated interruptions from growing the commit metadata.
      if (isFull || (this.#isResuming && offset >= this.#sentEnd)) await this.#flush(offset);
      await this.#take(letter);
      this.run.onProgress();
    }
    await this.#flush(next);
  }

  get #isResuming(): boolean {
    return this.#offset < this.#sentEnd;
  }

  async #findAlreadyRepublished(): Promise<void> {
    const { logs } = this.run.box;
    for (const [key, saved] of this.range.ends) {
      const where = partitionOf(key);
      const [before, now] = [this.range.topics.get(where.topic), await logs.pin(where.topic)];
      if (before !== undefined && before.id === now?.id) this.#interruptedTopics.set(where.topic, before);
      else if (where.partition >= (now?.partitionCount ?? 0)) continue;
      // The saved offset and sequence number mean nothing in a recreated topic.
      const end = before === undefined || before.id === now?.id ? saved : { ...saved, offset: 0, sequence: null };
      const interrupted = new InterruptedAppend(logs, where, end, (record) => this.#noteArrived(record));
      this.#interrupted.set(key, interrupted);
      await interrupted.find();
    }
  }

  #noteArrived(record: RecordView): void {
    const [mark, prefix] = [headerText(record, REDRIVE_HEADERS.letter), this.#markOf("")];
    if (mark?.startsWith(prefix) !== true || headerText(record, REDRIVE_HEADERS.group) !== this.run.box.group) return;
    const offset = Number(mark.slice(prefix.length));
    this.#arrived.add(offset);
    if (offset >= this.#sentEnd) this.#sentEnd = offset + 1;
  }

  async #take(letter: Letter): Promise<void> {
    const { plan, originals, tally, passed } = this.run;
    if (!plan.sources.has(letter.source.topic)) return void tally.passedOver++;
    const identity = identityOf(letter);
    const isRepeated = this.#seen.has(identity) || this.#arrived.has(letter.record.offset);
    const source = partitionKey(letter.source);
    if (!this.#seen.has(identity)) passed.set(source, (passed.get(source) ?? 0) + 1);
    if (this.#seen.size >= SEEN_MAX) this.#seen.clear();
    this.#seen.add(identity);
    if (isRepeated) return void tally.repeated++;
    const original = await originals.of(letter);
    if (original === null) {
      if (tally.gone++ < NAMED_MAX) tally.goneRecords.push(letter.source);
      return;
    }
    tally.putBack++;
    if (original.from === "copy") tally.fromCopy++;
    this.#add(letter, original);
  }

  /** Copies the record's bytes, so that the chunk does not retain whole fetch buffers. */
  #add({ source, record: { offset } }: Letter, original: Original): void {
    const { box, plan, to } = this.run;
    const copy = (bytes: Uint8Array | null) => {
      this.#size.bytes += bytes?.length ?? 0;
      return bytes && Buffer.from(bytes);
    };
    const headers = [
      ...original.headers
        .filter(({ key }) => key !== REDRIVE_HEADERS.group && key !== REDRIVE_HEADERS.letter)
        .map(({ key, value }) => ({ key, value: copy(value) })),
      { key: REDRIVE_HEADERS.group, value: Buffer.from(box.group) },
      { key: REDRIVE_HEADERS.letter, value: Buffer.from(this.#markOf(String(offset))) },
    ];
    // Use the current time, because retention might immediately delete a record with the original timestamp.
    const timestamp = box.logs.cluster.clock.wallMs();
    const record = { key: copy(original.key), value: copy(original.value), headers, timestamp };
    const topic = to ?? source.topic;
    this.run.targets.add(topic);
    const count = this.#pendingTopic(topic)?.partitionCount ?? plan.targets.get(topic) ?? 1;
    const isByKey = topic !== source.topic || source.partition >= count;
    const partition = isByKey && record.key !== null ? partitionOfKey(record.key, count) : source.partition % count;
    const key = partitionKey({ topic, partition });
    const lines = this.#chunk.get(key) ?? [];
    if (lines.length === 0) this.#size.nameChars += key.length + END_MAX_CHARS;
    if (!this.#chunkTopics.has(topic)) this.#size.nameChars += topic.length + TOPIC_MAX_CHARS;
    this.#chunkTopics.add(topic);
    this.#chunk.set(key, lines);
    lines.push({ number: offset, record });
    this.#size.letters++;
  }

  /** @param next the offset of the first dead letter after the chunk */
  async #flush(next: number): Promise<void> {
    const { logs, progress } = this.run.box;
    const chunk = [...this.#chunk].map(([key, lines]) => ({ key, where: partitionOf(key), lines }));
    [this.#chunk, this.#chunkTopics] = [new Map<string, Line[]>(), new Set<string>()];
    this.#size = { letters: 0, bytes: 0, nameChars: 0 };
    if (this.run.dryRun) return;
    if (chunk.length > 0) {
      const missing = (lines: readonly Line[]) => lines.filter(({ number }) => !this.#arrived.has(number));
      if (this.#isResuming) await this.#save();
      for (const { key, lines } of chunk) {
        const rejected = await this.#pending.get(key)?.fence(() => missing(lines)[0], progress.lock);
        if (rejected) throw this.#rejection(key, rejected);
      }
      const ends = chunk.map(async ({ key, where }) => {
        const offset = this.#pending.get(key)?.end.offset ?? (await logs.offset(where, "latest"));
        return [key, { offset, producerId: (await logs.producer()).id, sequence: logs.nextSequence(where) }] as const;
      });
      await this.#save(await Promise.all(ends), next);
      // A rejection fails the other appends to its topic, so it is reported first.
      const appended = await Promise.allSettled(
        chunk.map(({ where, lines }) => logs.append(where, missing(lines), progress.lock)),
      );
      for (const [i, one] of appended.entries())
        if (one.status === "fulfilled" && one.value !== null) throw this.#rejection(chunk[i]?.key, one.value);
      for (const one of appended) if (one.status === "rejected") throw one.reason;
    }
    this.#offset = next;
    await this.#save();
  }

  /** The interrupted run's target partitions, until this run has passed all dead letters that it may have sent. */
  get #pending(): ReadonlyMap<string, InterruptedAppend> {
    return this.#isResuming ? this.#interrupted : new Map<string, InterruptedAppend>();
  }

  #pendingTopic(topic: string): TargetTopic | undefined {
    return this.#isResuming ? this.#interruptedTopics.get(topic) : undefined;
  }

  /** @param ends of the partitions to which this run is about to send the dead letters below `sentEnd` */
  async #save(ends: readonly (readonly [string, TargetEnd])[] = [], sentEnd = 0): Promise<void> {
    const earlier = [...this.#pending].map(([key, { end }]) => [key, end] as const);
    const { logs, progress } = this.run.box;
    const all = new Map([...earlier, ...ends]);
    const topics = new Map<string, TargetTopic>();
    for (const { topic } of [...all.keys()].map(partitionOf)) {
      const target = this.#pendingTopic(topic) ?? (await logs.pin(topic));
      if (target !== null) topics.set(topic, target);
    }
    const position = { offset: this.#offset, sentEnd: Math.max(sentEnd, this.#sentEnd), ends: all, topics };
    await progress.save(this.range.partition, position);
  }

  #rejection(key: string | undefined, { line, reason }: Rejected): UserError {
    return new UserError(`${key} rejected the record of dead letter ${this.#markOf(String(line))}: ${reason}`);
  }

  #markOf(offset: string): string {
    return `${partitionKey({ topic: this.run.box.topic, partition: this.range.partition })}@${offset}`;
  }
}

/** Includes checksums of the key and value, because a recreated topic has different records at the same offsets. */
function identityOf({ source, record: { key, value } }: Letter): string {
  return `${partitionKey(source)}@${source.offset} ${key && crc32c(key)} ${value && crc32c(value)}`;
}
