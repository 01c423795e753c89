/**
 * Writes to every partition of a topic, as librdkafka and the Java producer do. A partition's batches are sent to its
 * leader in order, with at most `inFlight` outstanding, and are resent unchanged after retriable errors. An idempotent
 * producer holds back later batches while it retries a batch, and never leaves a sequence gap: if it abandons a batch,
 * it continues with a new producer id.
 */
import type { PartitionLeader } from "../../../client/connection/cluster-metadata.js";
import { ProduceRequest } from "../../../protocol/wire/messages/00-produce.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../../protocol/wire/messages/22-init-producer-id.js";
import { buildBatch } from "../../../protocol/records/batch-builder.js";
import type { Write, Writer } from "../oracle/client-operation-history.js";
import type { Completion, Partition } from "../oracle/client-operation-types.js";
import { outcomeOfAll } from "../oracle/error-outcomes.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { ClusterView } from "./client-metadata-cache.js";
import type { Actor, ClientProcess } from "./shared-client-context.js";
import type { Link } from "./broker-connection.js";
import { drawKeys, recordsOf } from "./payload.js";
import { nextAttempt, produce, type Produced } from "./single-produce-attempt.js";

/** A batch that is queued or in flight. */
interface Flight {
  readonly write: Write;
  readonly bytes: Uint8Array;
  readonly giveUpMs: number;
  state: "waits" | "in-flight" | "over";
}

interface Lane {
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
  readonly #view: ClusterView;
  readonly #lanes: Lane[] = [];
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
    this.#view = new ClusterView(body, [plan.topic]);
    const draws = body.draws.fork("habits");
    this.#giveUpAfterMs = draws.pick([10_000, 30_000]);
    this.#retries = plan.idempotent ? Infinity : draws.pick([0, 0, 3, 20]);
    this.#brokerTimeoutMs = Math.round(plan.requestTimeoutMs * draws.pick([0.5, 0.8, 1]));
  }

  async run(): Promise<void> {
    await this.#view.learn();
    for (const partition of this.#view.partitions(this.plan.topic))
      this.#lanes.push({
        partition,
        queue: [],
        last: null,
        sequence: 0,
        known: false,
        pumping: false,
        acknowledgedMs: -Infinity,
      });
    await this.#renew();
    for (const lane of this.#lanes) this.#tick(lane);
    if (this.plan.looksEveryMs !== undefined) await this.#look(this.plan.looksEveryMs);
  }

  /**
   * Refreshes metadata periodically, so the producer may send to a new leader while a request to the old leader is
   * pending.
   */
  async #look(everyMs: number): Promise<void> {
    const draws = this.body.draws.fork("looks");
    for (;;) {
      await this.body.world.clock.sleep(draws.around(everyMs));
      await this.#view.refresh();
    }
  }

  died(): void {
    this.#dead = true;
    for (const lane of this.#lanes)
      for (const flight of [...lane.queue])
        this.#end(
          lane,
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
      for (const lane of this.#lanes) if (lane.acknowledgedMs < sinceMs && lane.queue.length === 0) this.#enqueue(lane);
      this.probeWrites(sinceMs);
    });
  }

  /** @returns a partition that has acknowledged no batch since `sinceMs`, or null */
  unwrittenSince(sinceMs: number): string | null {
    if (this.#lanes.length === 0) return this.plan.topic;
    return this.#lanes.find(({ acknowledgedMs }) => acknowledgedMs < sinceMs)?.partition.text ?? null;
  }

  get pending(): string | null {
    const lane = this.#lanes.find(({ queue }) => queue.length > 0);
    return lane === undefined ? null : `${lane.queue.length} batches of ${lane.partition.text}`;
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
    for (const lane of this.#lanes) {
      lane.last = null;
      lane.sequence = 0;
      lane.known = false;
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
    for (const lane of this.#lanes) {
      for (const flight of [...lane.queue]) {
        if (flight.state === "in-flight") flight.write.unknowns++;
        this.#end(lane, flight, outcomeOfAll(flight.write), why);
      }
    }
    this.body.world.own(this.#renew(), "a new producer id");
  }

  // ---- batches

  #tick(lane: Lane): void {
    const { world, context, draws } = this.body;
    if (context.stopping) return;
    this.#enqueue(lane);
    const { everyMs, steady = false } = this.plan;
    world.clock.after(steady ? everyMs : draws.around(everyMs, everyMs * 10), () => this.#tick(lane));
  }

  #enqueue(lane: Lane): void {
    const identity = this.#identity;
    if (identity !== null && lane.queue.length < this.plan.inFlight) {
      lane.queue.push(this.#batch(lane, identity));
      this.#pump(lane);
    }
  }

  #batch(lane: Lane, { writer, producer }: Identity): Flight {
    const { context, world, draws } = this.body;
    const { acks, recordsPerBatch: count, recordBytes, codec, table } = this.plan;
    const keys = table === undefined ? undefined : drawKeys(draws, count, table);
    const write = context.invokeWrite(writer, lane.partition, {
      count,
      acks,
      before: lane.last,
      ...(keys === undefined ? {} : { keys }),
    });
    const bytes = buildBatch(recordsOf(write, recordBytes, world.clock.wallMs()), {
      codec,
      ...(producer === null ? {} : { producer: { ...producer, sequence: lane.sequence } }),
    });
    lane.last = write;
    lane.sequence = (lane.sequence + count) % SEQUENCES;
    return { write, bytes, giveUpMs: world.clock.nowMs() + this.#giveUpAfterMs, state: "waits" };
  }

  #pump(lane: Lane): void {
    if (lane.pumping) return;
    lane.pumping = true;
    this.body.world.own(this.#send(lane), "sending batches");
  }

  /** Sends the partition's queued batches in order, up to the in-flight limit. */
  async #send(lane: Lane): Promise<void> {
    const { world, draws } = this.body;
    for (;;) {
      if (this.#next(lane) === null) break;
      const leader = this.#view.leader(lane.partition);
      const link = leader === null ? null : await this.#view.live(leader.id);
      const flight = this.#next(lane); // the queue may have changed during the await
      if (flight === null) break;
      if (leader === null || link === null) {
        await this.#view.refresh();
        await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
      } else this.#write(lane, flight, leader, link);
    }
    // The flag must be cleared synchronously, because the next response may be handled before this promise settles.
    lane.pumping = false;
  }

  #next(lane: Lane): Flight | null {
    const first = lane.queue.find((flight) => flight.state === "waits");
    if (first === undefined) return null;
    if (this.body.world.clock.nowMs() >= first.giveUpMs) {
      this.#giveUp(lane, first, "it took too long");
      return this.#next(lane);
    }
    const inFlight = lane.queue.filter((flight) => flight.state === "in-flight").length;
    const repeats = lane.queue.some(({ write, state }) => write.attempts > (state === "waits" ? 0 : 1));
    const limit = this.plan.idempotent && (!lane.known || repeats) ? 1 : this.plan.inFlight;
    return inFlight < limit ? first : null;
  }

  #write(lane: Lane, flight: Flight, leader: PartitionLeader, link: Link): void {
    const { context, versions, world } = this.body;
    const { write, bytes: records } = flight;
    const request = nextAttempt(this.body, write, leader.epoch, { records, timeoutMs: this.#brokerTimeoutMs });
    if (write.acks === 0) {
      const sent = link.connection.sendOneWay(ProduceRequest, versions.produce, request);
      if (!sent) write.attempts--;
      context.tally(sent ? "ok" : "fail");
      return this.#end(lane, flight, sent ? "info" : outcomeOfAll(write), "");
    }
    flight.state = "in-flight";
    const send = async () => {
      const produced = await produce(link, versions.produce, request, this.plan.requestTimeoutMs);
      if (!this.#dead && flight.state === "in-flight") this.#handleResponse(lane, flight, produced);
    };
    world.own(send(), "sending a batch");
  }

  #handleResponse(lane: Lane, flight: Flight, { outcome, why, isFinal, offset }: Produced): void {
    const { context, world, draws } = this.body;
    const { write } = flight;
    context.tally(outcome);
    if (outcome === "ok") {
      lane.known = true;
      lane.acknowledgedMs = context.nowMs();
      this.#end(lane, flight, "ok", "", offset);
      return this.#pump(lane);
    }
    if (outcome === "info") write.unknowns++;
    if (why === "NOT_ENOUGH_REPLICAS") context.site.cover("write refused below the minimum ISR");
    flight.state = "waits";
    write.why = why;
    const isFirst = lane.queue[0] === flight;
    if (why === "OUT_OF_ORDER_SEQUENCE_NUMBER" && isFirst) {
      context.add({ f: "sequence-broken", write });
      return this.#giveUp(lane, flight, why);
    }
    const refreshed = this.#view.refresh(); // even without a retry, the next batch needs the current leader
    world.own(refreshed, "looking for the leader");
    // An out-of-order batch may succeed once the batches ahead of it are written.
    const isRejected = isFinal && why !== "OUT_OF_ORDER_SEQUENCE_NUMBER";
    if (isRejected || write.attempts > this.#retries || (context.stopping && !this.plan.idempotent))
      return this.#giveUp(lane, flight, why);
    const retry = async () => {
      await refreshed;
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS * 2));
      this.#pump(lane);
    };
    world.own(retry(), "retrying a batch");
  }

  #giveUp(lane: Lane, flight: Flight, why: string): void {
    this.#end(lane, flight, outcomeOfAll(flight.write), why);
    if (this.plan.idempotent) this.#fall(`the producer gave up ${flight.write.index}: ${why}`);
    else this.#pump(lane);
  }

  #end(lane: Lane, flight: Flight, outcome: Completion, why: string, offset = -1): void {
    lane.queue.splice(lane.queue.indexOf(flight), 1); // an unfinished batch is always in the queue
    flight.state = "over";
    this.body.context.endWrite(flight.write, outcome, why, offset);
  }
}
