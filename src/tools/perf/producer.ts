/**
 * The producer of `kontiki perf`: sends the scheduled batches to the leaders, and retries on errors. It is not
 * idempotent, because order and duplicates do not matter.
 */
import { ProduceRequest, ProduceResponse } from "../../protocol/wire/messages/00-produce.js";
import type { Infer } from "../../protocol/wire/message.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { GIVE_UP_MS, type LeaderConnection, type LeaderConnections, RETRY_MS } from "./leader-connections.js";
import type { Acks } from "./options.js";
import { ClientLoop } from "./client-loop.js";
import type { SendSchedule, Slice } from "./send-schedule.js";
import type { Ending, Counters } from "./counters.js";

/** No more batches are added to a request of this size. */
const REQUEST_BYTES = 2 ** 20;
const ACKS_MS = 20_000;

export interface Production {
  readonly links: LeaderConnections;
  readonly schedule: SendSchedule;
  readonly acks: Acks;
  readonly tally: Counters;
  batchOf(slice: Slice): Uint8Array;
  onAcknowledged(slice: Slice, batch: Uint8Array, nowMs: number): void;
  isStopped(): boolean;
}

interface Batch {
  readonly slice: Slice;
  readonly bytes: Uint8Array;
}

interface Outcome {
  readonly throttleTimeMs: number;
  /** Null with acks=0. */
  readonly responses: Infer<typeof ProduceResponse>["responses"] | null;
}

/** Resolves when the schedule has ended and all batches are acknowledged. @throws UserError */
export function produce(production: Production): Promise<Ending> {
  return new Producer(production).pump.done;
}

class Producer {
  readonly pump: ClientLoop;
  /** The unacknowledged batches, oldest first. */
  readonly #open = new Set<Batch>();
  /** The batches awaiting a retry, by partition. Such a partition sends no new batches. */
  readonly #again = new Map<number, { readonly batches: Batch[]; atMs: number }>();
  /** By broker, the round-robin index of the partition with which the next request starts. */
  readonly #turns = new Map<number, number>();
  #progressMs: number;

  constructor(readonly of: Production) {
    this.#progressMs = of.schedule.beganMs;
    this.pump = new ClientLoop(of.links.connectOptions.clock, (nowMs) => this.#step(nowMs));
  }

  #step(nowMs: number): number | Ending {
    const { links, schedule, tally } = this.of;
    if (this.of.isStopped()) return "stopped";
    links.mend(nowMs);
    for (const [broker, led] of links.leaders.byBroker)
      for (let link = links.free(broker, nowMs); link !== null; link = links.free(broker, nowMs)) {
        const batches = this.#gather(broker, led, nowMs);
        if (batches.length === 0) break;
        this.#send(link, batches);
      }
    const [oldest] = this.#open;
    const ending = schedule.ending(nowMs);
    if (oldest === undefined && ending !== null) {
      if (ending === "time") tally.unsent = schedule.overdue(nowMs);
      return ending;
    }
    const isIdle = oldest === undefined && schedule.phase.perSecond < Infinity && schedule.overdue(nowMs) === 0;
    if (isIdle) this.#progressMs = nowMs;
    if (links.hasTimedOut(oldest?.slice.partition ?? -1, oldest?.slice.takenMs ?? this.#progressMs, nowMs))
      throw new UserError(
        `not acknowledged within ${GIVE_UP_MS / 1_000} s: ${tally.trouble ?? 'a leader does not respond: see "kontiki status"'}`,
      );
    return schedule.nextMs(nowMs);
  }

  /** Collects at most one ready batch per partition for a request. */
  #gather(broker: number, led: readonly number[], nowMs: number): readonly Batch[] {
    const batches: Batch[] = [];
    let turn = this.#turns.get(broker) ?? 0;
    for (let i = 0, bytes = 0; i < led.length && bytes < REQUEST_BYTES; i++) {
      const batch = this.#next(led[turn++ % led.length] ?? 0, nowMs);
      if (batch === null) continue;
      batches.push(batch);
      bytes += batch.bytes.length;
    }
    this.#turns.set(broker, turn % led.length);
    return batches;
  }

  #next(partition: number, nowMs: number): Batch | null {
    const again = this.#again.get(partition);
    if (again !== undefined) {
      if (nowMs < again.atMs) return null;
      if (again.batches.length === 1) this.#again.delete(partition);
      this.of.tally.retries++;
      return again.batches.shift() ?? null;
    }
    const slice = this.of.schedule.take(partition, nowMs);
    if (slice === null) return null;
    const batch = { slice, bytes: this.of.batchOf(slice) };
    this.#open.add(batch);
    return batch;
  }

  #send(link: LeaderConnection, batches: readonly Batch[]): void {
    const { links, tally } = this.of;
    const partitions = batches.map(({ slice }) => slice.partition);
    this.pump.follow(
      links.track(link, { partitions, tally }, this.#request(link.client, batches)),
      (outcome) => this.#onResponse(batches, outcome),
      (error) => {
        links.noteLoss(error, tally);
        for (const batch of batches) this.#retry(batch);
      },
    );
  }

  async #request(client: KafkaClient, batches: readonly Batch[]): Promise<Outcome> {
    const { acks, links } = this.of;
    const { topic: name, topicId } = links.leaders;
    const partitionData = batches.map(({ slice, bytes }) => ({ index: slice.partition, records: bytes }));
    const request = {
      acks: acks === "all" ? -1 : Number(acks),
      timeoutMs: ACKS_MS,
      topicData: [{ name, topicId, partitionData }],
    };
    if (acks !== "0") return client.ask(ProduceRequest, ProduceResponse, request);
    // With acks=0, the test would only measure the local socket buffers, so a Metadata request follows as an
    // acknowledgement. A broker processes requests in order, and closes the connection after a produce error.
    const { connection, versions } = client.broker;
    const version = versions.newest(ProduceRequest);
    if (version === null) throw new UserError("the broker and this command have no Produce API version in common");
    if (!connection.sendOneWay(ProduceRequest, version, request)) throw new Retriable("the connection was closed");
    return { throttleTimeMs: (await client.metadata([])).throttleTimeMs, responses: null };
  }

  #onResponse(batches: readonly Batch[], { responses }: Outcome): void {
    const { links, tally } = this.of;
    const nowMs = links.connectOptions.clock.nowMs();
    const results = new Map(responses?.[0]?.partitionResponses.map((one) => [one.index, one]));
    for (const batch of batches) {
      const result = results.get(batch.slice.partition) ?? { errorCode: responses === null ? 0 : -1 };
      if (result.errorCode === 0) {
        this.#open.delete(batch);
        this.#progressMs = nowMs;
        this.of.onAcknowledged(batch.slice, batch.bytes, nowMs);
      } else {
        links.noteRejection("Produce", batch.slice.partition, result, tally);
        this.#retry(batch);
      }
    }
  }

  #retry(batch: Batch): void {
    const again = this.#again.get(batch.slice.partition) ?? { batches: [], atMs: 0 };
    again.batches.push(batch);
    again.atMs = this.of.links.connectOptions.clock.nowMs() + RETRY_MS;
    this.#again.set(batch.slice.partition, again);
  }
}
