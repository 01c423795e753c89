/**
 * The consumer of `kontiki perf`. It fetches from the leaders without joining a group, and parses only batch headers.
 */
import { BufferPool } from "../../platform/base/buffer-pool.js";
import { errorName } from "../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../protocol/wire/messages/01-fetch.js";
import { type BatchHeader, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Leaders, Range } from "./leaders.js";
import { GIVE_UP_MS, type LeaderConnection, LeaderConnections, RETRY_MS } from "./leader-connections.js";
import { ClientLoop } from "./client-loop.js";
import type { Ending, Counters } from "./counters.js";

/** The Kafka consumer's defaults, except for a smaller maximum response size. */
const FETCH = { maxWaitMs: 500, minBytes: 1, maxBytes: 15 * 2 ** 20 };
const PARTITION_BYTES = 2 ** 20;
const MEMORY = { keepMaxBytes: 128 * 2 ** 20, largestBytes: 16 * 2 ** 20 };

export interface Consumption {
  readonly tally: Counters;
  /** `batch` is valid only during this call. */
  onBatch(batch: Uint8Array, header: BatchHeader, nowMs: number): void;
  /** Reports the latency of a fetch that returned records. */
  onFetched?(tookMs: number): void;
  /** Returns the reason to stop fetching, or null to continue. */
  ending(nowMs: number): Ending | null;
  /** If true, the run ends without waiting for in-flight fetches. */
  isStopped(): boolean;
}

interface Cursor {
  readonly partition: number;
  offset: number;
  readonly start: number;
  readonly end: number;
  /** The earliest time for the next fetch. Infinity while a fetch is in flight. */
  atMs: number;
  /** The time since which the partition has made no progress toward its end offset. */
  stuckMs: number | null;
}

export class Consumer {
  readonly links: LeaderConnections;
  readonly #memory = new BufferPool(MEMORY);
  readonly #cursors: ReadonlyMap<number, Cursor>;
  #inFlight = 0;

  /** @param ranges the offsets to read from each partition. An end of Infinity follows new records. */
  constructor(leaders: Leaders, connections: number, ranges: ReadonlyMap<number, Range>) {
    const connectOptions = { ...leaders.connectOptions, memory: this.#memory };
    this.links = new LeaderConnections(leaders, { connections, inFlight: 1 }, connectOptions);
    this.#cursors = new Map(
      [...ranges].map(([partition, { start, end }]) => [
        partition,
        { partition, offset: start, start, end, atMs: 0, stuckMs: null },
      ]),
    );
  }

  /** Resets all partitions to their start offsets. Call only between runs. */
  rewind(): void {
    for (const cursor of this.#cursors.values()) cursor.offset = cursor.start;
  }

  /** @throws UserError */
  run(of: Consumption): Promise<Ending> {
    const pump: ClientLoop = new ClientLoop(this.links.connectOptions.clock, (nowMs) => this.#step(pump, of, nowMs));
    return pump.done;
  }

  #step(pump: ClientLoop, of: Consumption, nowMs: number): number | Ending {
    const { links } = this;
    if (of.isStopped()) return "stopped";
    links.mend(nowMs);
    const open = [...this.#cursors.values()].filter(({ offset, end }) => offset < end);
    const ending = of.ending(nowMs) ?? (open.length === 0 ? "end" : null);
    if (ending !== null) return this.#inFlight === 0 ? ending : Infinity;
    for (const cursor of open) {
      if (cursor.atMs <= nowMs && cursor.end < Infinity) cursor.stuckMs ??= nowMs;
      if (links.hasTimedOut(cursor.partition, cursor.stuckMs ?? nowMs, nowMs))
        throw new UserError(
          `no record of partition ${cursor.partition} within ${GIVE_UP_MS / 1_000} s: ${of.tally.trouble ?? 'see "kontiki status"'}`,
        );
    }
    for (const [broker, led] of links.leaders.byBroker) {
      const idle = led
        .flatMap((partition) => this.#cursors.get(partition) ?? [])
        .filter(({ offset, end, atMs }) => offset < end && atMs <= nowMs)
        .sort((a, b) => a.atMs - b.atMs); // longest waiting first, because a full response omits the last partitions
      const share = Math.ceil(led.length / links.limits.connections);
      for (let link = links.free(broker, nowMs); link !== null && idle.length > 0; link = links.free(broker, nowMs))
        this.#fetch(pump, of, link, idle.splice(0, share));
    }
    return Infinity;
  }

  #fetch(pump: ClientLoop, of: Consumption, link: LeaderConnection, cursors: readonly Cursor[]): void {
    const { links } = this;
    const { clock } = links.connectOptions;
    const { topic, topicId } = links.leaders;
    const sentMs = clock.nowMs();
    const partitions = cursors.map(({ partition, offset }) => ({
      partition,
      fetchOffset: BigInt(offset),
      partitionMaxBytes: PARTITION_BYTES,
    }));
    const request = link.client.ask(FetchRequest, FetchResponse, {
      ...FETCH,
      topics: [{ topic, topicId, partitions }],
    });
    const land = (atMs: number) => {
      this.#inFlight--;
      for (const cursor of cursors) cursor.atMs = atMs;
    };
    this.#inFlight++;
    for (const cursor of cursors) cursor.atMs = Infinity;
    pump.follow(
      links.track(link, { partitions: cursors.map((one) => one.partition), tally: of.tally }, request),
      (response) => {
        land(sentMs);
        this.#onResponse(of, response, cursors, sentMs);
        // A partition that was omitted from a full response does not count as stuck.
        if (cursors.some(({ stuckMs }) => stuckMs === null))
          for (const cursor of cursors) if (cursor.atMs <= sentMs) cursor.stuckMs = null;
      },
      (error) => {
        land(clock.nowMs() + RETRY_MS);
        links.noteLoss(error, of.tally);
        of.tally.retries += cursors.length;
      },
    );
  }

  #onResponse(of: Consumption, response: FetchResponse, asked: readonly Cursor[], sentMs: number): void {
    const nowMs = this.links.connectOptions.clock.nowMs();
    if (response.errorCode !== 0) for (const cursor of asked) this.#onError(of, cursor, response, nowMs);
    let filled: Uint8Array | null = null;
    for (const one of response.responses[0]?.partitions ?? []) {
      const cursor = this.#cursors.get(one.partitionIndex);
      if (cursor === undefined) continue;
      if (one.errorCode !== 0) this.#onError(of, cursor, one, nowMs);
      else if (one.records !== null && one.records.length > 0) read(of, cursor, (filled = one.records), nowMs);
    }
    if (filled === null) return;
    of.onFetched?.(nowMs - sentMs);
    if (this.#memory.lent(filled)) this.#memory.give(new Uint8Array(filled.buffer));
  }

  #onError({ tally }: Consumption, cursor: Cursor, rejection: { readonly errorCode: number }, nowMs: number): void {
    cursor.atMs = nowMs + RETRY_MS;
    tally.retries++;
    if (errorName(rejection.errorCode) !== "OFFSET_OUT_OF_RANGE")
      return this.links.noteRejection("Fetch", cursor.partition, rejection, tally);
    tally.noteError("OFFSET_OUT_OF_RANGE", `partition ${cursor.partition} no longer has offset ${cursor.offset}`);
    const { leaders } = this.links;
    // Retention deleted the offset, or a new leader's log is shorter. Pause until the valid range is known.
    cursor.atMs = Infinity;
    leaders
      .ranges(() => false)
      .then(
        (ranges) => {
          const { start = 0, end = 0 } = ranges.get(cursor.partition) ?? {};
          cursor.offset = Math.max(start, Math.min(cursor.offset, end));
          cursor.atMs = nowMs;
        },
        (error: UserError) => (leaders.failure = error),
      );
  }
}

function read(of: Consumption, cursor: Cursor, records: Uint8Array, nowMs: number): void {
  const { spans, end } = splitBatches(records);
  if (spans.length === 0 && end.reason !== "incomplete")
    throw new UserError(`partition ${cursor.partition} has no batch of format 2 at offset ${cursor.offset}`);
  for (const { position, bytes } of spans) {
    const header = readBatchHeader(records, position);
    if (cursor.offset >= cursor.end || header.lastOffset < cursor.offset) continue;
    cursor.offset = header.lastOffset + 1;
    cursor.stuckMs = null;
    cursor.atMs = nowMs;
    if (!header.control) of.onBatch(records.subarray(position, position + bytes), header, nowMs);
  }
}
