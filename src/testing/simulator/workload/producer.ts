/**
 * Writes to every partition of a topic, as librdkafka and the Java producer do. A partition's batches are sent to its
 * leader in order, with at most `inFlight` outstanding, and are resent unchanged after retriable errors. An idempotent
 * producer holds back later batches while it retries a batch, and never leaves a sequence gap: if it abandons a batch,
 * it continues with a new producer id.
 */
import type { PartitionLeader } from "../../../client/connection/cluster-metadata.js";
import { ProduceRequest } from "../../../protocol/wire/messages/00-produce.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../../protocol/wire/messages/22-init-producer-id.js";
import { buildBatch } from "../../../protocol/records/build-batch.js";
import type { Write, Writer } from "../oracle/client-operation-history.js";
import type { Completion, Partition } from "../oracle/client-operation-types.js";
import { outcomeOfAll } from "../oracle/error-outcomes.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import type { BrokerLink } from "./broker-link.js";
import { drawKeys, recordsOf } from "./payload.js";
import { nextAttempt, produce, type Produced } from "./single-produce-attempt.js";

/** A batch that is queued or in flight. */
interface Flight {
  readonly write: Write;
  readonly bytes: Uint8Array;
  readonly giveUpMs: number;
  state: "waits" | "in-flight" | "over";
}

interface PartitionQueue {
  readonly partition: Partition;
  readonly queue: Flight[];
  last: Write | null;
  sequence: number;
  /**
   * Whether this partition has acknowledged a batch with the current producer id, so that the leader knows the
   * producer.
   */
  known: boolean;
  pumping: boolean;
  /** The simulation time of the latest acknowledgement. */
  acknowledgedMs: number;
}

interface Identity {
  readonly writer: Writer;
  readonly producer: { readonly id: bigint; readonly epoch: number } | null;
}

const SEQUENCES = 2 ** 31;
const RETRY_MS = 100;
const PROBE_EVERY_MS = 1_000;
const INIT_MS = 5_000;

export class Producer implements Actor {
  readonly #view: MetadataCache;
  readonly #partitionQueues: PartitionQueue[] = [];
  readonly #giveUpAfterMs: number;
  readonly #retries: number;
  /** The timeout in Produce requests. It does not exceed the client's own request timeout. */
  readonly #brokerTimeoutMs: number;
  #identity: Identity | null = null;
  #renewing = false;
  #dead = false;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"producer">,
  ) {
    this.#view = new MetadataCache(body, [plan.topic]);
    const draws = body.draws.fork("habits");
    this.#giveUpAfterMs = draws.pick([10_000, 30_000]);
    this.#retries = plan.idempotent ? Infinity : draws.pick([0, 0, 3, 20]);
    this.#brokerTimeoutMs = Math.round(plan.requestTimeoutMs * draws.pick([0.5, 0.8, 1]));
  }

  async run(): Promise<void> {
    await this.#view.learn();
    for (const partition of this.#view.partitions(this.plan.topic))
      this.#partitionQueues.push({
        partition,
        queue: [],
        last: null,
        sequence: 0,
        known: false,
        pumping: false,
        acknowledgedMs: -Infinity,
      });
    await this.#renew();
    for (const queue of this.#partitionQueues) this.#tick(queue);
    if (this.plan.looksEveryMs !== undefined) await this.#poll(this.plan.looksEveryMs);
  }

  /**
   * Refreshes metadata periodically, so the producer may send to a new leader while a request to the old leader is
   * pending.
   */
  async #poll(everyMs: number): Promise<void> {
    const draws = this.body.draws.fork("looks");
    for (;;) {
      await this.body.world.clock.sleep(draws.around(everyMs));
      await this.#view.refresh();
    }
  }

  died(): void {
    this.#dead = true;
    for (const queue of this.#partitionQueues)
      for (const flight of [...queue.queue])
        this.#end(
          queue,
          flight,
          flight.state === "in-flight" ? "info" : outcomeOfAll(flight.write),
          "its producer died",
        );
  }

  /**
   * Writes to idle partitions until each has acknowledged a batch after `sinceMs`, because a random pause can last
   * minutes.
   */
  probeWrites(sinceMs: number): void {
    this.body.world.clock.after(PROBE_EVERY_MS, () => {
      if (this.unwrittenSince(sinceMs) === null) return;
      for (const queue of this.#partitionQueues)
        if (queue.acknowledgedMs < sinceMs && queue.queue.length === 0) this.#enqueue(queue);
      this.probeWrites(sinceMs);
    });
  }

  /** @returns a partition that has acknowledged no batch since `sinceMs`, or null */
  unwrittenSince(sinceMs: number): string | null {
    if (this.#partitionQueues.length === 0) return this.plan.topic;
    return this.#partitionQueues.find(({ acknowledgedMs }) => acknowledgedMs < sinceMs)?.partition.text ?? null;
  }

  get pending(): string | null {
    const taskQueue = this.#partitionQueues.find(({ queue }) => queue.length > 0);
    return taskQueue === undefined ? null : `${taskQueue.queue.length} batches of ${taskQueue.partition.text}`;
  }

  // ---- identity

  /** Starts a new series of record values and, for an idempotent producer, obtains a new producer id. */
  async #renew(): Promise<void> {
    if (this.#renewing) return;
    this.#renewing = true;
    const { context, world, draws, name } = this.body;
    this.#identity = null;
    const producer = this.plan.idempotent ? await this.#producerId() : null;
    const writer = context.writer(name, { idempotent: this.plan.idempotent, perBatch: this.plan.recordsPerBatch });
    for (const queue of this.#partitionQueues) {
      queue.last = null;
      queue.sequence = 0;
      queue.known = false;
    }
    this.#identity = { writer, producer };
    this.#renewing = false;
    await world.clock.sleep(draws.between(0, 20));
  }

  async #producerId(): Promise<{ readonly id: bigint; readonly epoch: number }> {
    const { context, world, draws, versions } = this.body;
    for (;;) {
      const link = await this.#view.any();
      if (link !== null) {
        const response = await link.ask(
          InitProducerIdRequest,
          InitProducerIdResponse,
          versions.initProducerId,
          { transactionalId: null, transactionTimeoutMs: 0 },
          INIT_MS,
        );
        context.tally(!response.ok ? "info" : response.body.errorCode === 0 ? "ok" : "fail");
        if (response.ok && response.body.errorCode === 0)
          return { id: response.body.producerId, epoch: response.body.producerEpoch };
      }
      await this.#view.refresh(); // all known brokers may be unreachable
      await world.clock.sleep(draws.between(RETRY_MS, RETRY_MS * 3));
    }
  }

  /** Abandons all pending batches, and restarts with a new producer id. */
  #fall(why: string): void {
    if (this.#renewing) return;
    for (const queue of this.#partitionQueues) {
      for (const flight of [...queue.queue]) {
        if (flight.state === "in-flight") flight.write.unknowns++;
        this.#end(queue, flight, outcomeOfAll(flight.write), why);
      }
    }
    this.body.world.own(this.#renew(), "a new producer id");
  }

  // ---- batches

  #tick(queue: PartitionQueue): void {
    const { world, context, draws } = this.body;
    if (context.stopping) return;
    this.#enqueue(queue);
    const { everyMs, steady = false } = this.plan;
    world.clock.after(steady ? everyMs : draws.around(everyMs, everyMs * 10), () => this.#tick(queue));
  }

  #enqueue(queue: PartitionQueue): void {
    const identity = this.#identity;
    if (identity !== null && queue.queue.length < this.plan.inFlight) {
      queue.queue.push(this.#batch(queue, identity));
      this.#pump(queue);
    }
  }

  #batch(queue: PartitionQueue, { writer, producer }: Identity): Flight {
    const { context, world, draws } = this.body;
    const { acks, recordsPerBatch: count, recordBytes, codec, table } = this.plan;
    const keys = table === undefined ? undefined : drawKeys(draws, count, table);
    const write = context.invokeWrite(writer, queue.partition, {
      count,
      acks,
      before: queue.last,
      ...(keys === undefined ? {} : { keys }),
    });
    const bytes = buildBatch(recordsOf(write, recordBytes, world.clock.wallMs()), {
      codec,
      ...(producer === null ? {} : { producer: { ...producer, sequence: queue.sequence } }),
    });
    queue.last = write;
    queue.sequence = (queue.sequence + count) % SEQUENCES;
    return { write, bytes, giveUpMs: world.clock.nowMs() + this.#giveUpAfterMs, state: "waits" };
  }

  #pump(queue: PartitionQueue): void {
    if (queue.pumping) return;
    queue.pumping = true;
    this.body.world.own(this.#send(queue), "sending batches");
  }

  /** Sends the partition's queued batches in order, up to the in-flight limit. */
  async #send(queue: PartitionQueue): Promise<void> {
    const { world, draws } = this.body;
    for (;;) {
      if (this.#next(queue) === null) break;
      const leader = this.#view.leader(queue.partition);
      const link = leader === null ? null : await this.#view.live(leader.id);
      const flight = this.#next(queue); // the queue may have changed during the await
      if (flight === null) break;
      if (leader === null || link === null) {
        await this.#view.refresh();
        await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
      } else this.#write(queue, flight, leader, link);
    }
    // The flag must be cleared synchronously, because the next response may be handled before this promise settles.
    queue.pumping = false;
  }

  #next(queue: PartitionQueue): Flight | null {
    const first = queue.queue.find((flight) => flight.state === "waits");
    if (first === undefined) return null;
    if (this.body.world.clock.nowMs() >= first.giveUpMs) {
      this.#giveUp(queue, first, "it took too long");
      return this.#next(queue);
    }
    const inFlight = queue.queue.filter((flight) => flight.state === "in-flight").length;
    const repeats = queue.queue.some(({ write, state }) => write.attempts > (state === "waits" ? 0 : 1));
    const limit = this.plan.idempotent && (!queue.known || repeats) ? 1 : this.plan.inFlight;
    return inFlight < limit ? first : null;
  }

  #write(queue: PartitionQueue, flight: Flight, leader: PartitionLeader, link: BrokerLink): void {
    const { context, versions, world } = this.body;
    const { write, bytes: records } = flight;
    const request = nextAttempt(this.body, write, leader.epoch, { records, timeoutMs: this.#brokerTimeoutMs });
    if (write.acks === 0) {
      const sent = link.connection.sendOneWay(ProduceRequest, versions.produce, request);
      if (!sent) write.attempts--;
      context.tally(sent ? "ok" : "fail");
      return this.#end(queue, flight, sent ? "info" : outcomeOfAll(write), "");
    }
    flight.state = "in-flight";
    const send = async () => {
      const produced = await produce(link, versions.produce, request, this.plan.requestTimeoutMs);
      if (!this.#dead && flight.state === "in-flight") this.#handleResponse(queue, flight, produced);
    };
    world.own(send(), "sending a batch");
  }

  #handleResponse(queue: PartitionQueue, flight: Flight, { outcome, why, isFinal, offset }: Produced): void {
    const { context, world, draws } = this.body;
    const { write } = flight;
    context.tally(outcome);
    if (outcome === "ok") {
      queue.known = true;
      queue.acknowledgedMs = context.nowMs();
      this.#end(queue, flight, "ok", "", offset);
      return this.#pump(queue);
    }
    if (outcome === "info") write.unknowns++;
    if (why === "NOT_ENOUGH_REPLICAS") context.site.cover("write refused below the minimum ISR");
    flight.state = "waits";
    write.why = why;
    const isFirst = queue.queue[0] === flight;
    if (why === "OUT_OF_ORDER_SEQUENCE_NUMBER" && isFirst) {
      context.add({ f: "sequence-broken", write });
      return this.#giveUp(queue, flight, why);
    }
    const refreshed = this.#view.refresh(); // even without a retry, the next batch needs the current leader
    world.own(refreshed, "looking for the leader");
    // An out-of-order batch may succeed once the batches ahead of it are written.
    const isRejected = isFinal && why !== "OUT_OF_ORDER_SEQUENCE_NUMBER";
    if (isRejected || write.attempts > this.#retries || (context.stopping && !this.plan.idempotent))
      return this.#giveUp(queue, flight, why);
    const retry = async () => {
      await refreshed;
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS * 2));
      this.#pump(queue);
    };
    world.own(retry(), "retrying a batch");
  }

  #giveUp(queue: PartitionQueue, flight: Flight, why: string): void {
    this.#end(queue, flight, outcomeOfAll(flight.write), why);
    if (this.plan.idempotent) this.#fall(`the producer gave up ${flight.write.index}: ${why}`);
    else this.#pump(queue);
  }

  #end(queue: PartitionQueue, flight: Flight, outcome: Completion, why: string, offset = -1): void {
    queue.queue.splice(queue.queue.indexOf(flight), 1); // an unfinished batch is always in the queue
    flight.state = "over";
    this.body.context.endWrite(flight.write, outcome, why, offset);
  }
}
