/**
 * Writes dead letters. Each share partition with pending dead letters runs a loop: resolve the destination, read the
 * records, and produce with acks=all. Failures are retried indefinitely, after a backoff or a metadata update. A
 * persistent failure is logged, counted and shown by `kontiki groups describe`.
 */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { shareGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import type { SharePartitionKey } from "../persister.js";
import { keyText } from "../state/share-state.js";
import type { DeadLetters, DeadRecords, SendOutcome } from "./dead-letters.js";
import { destinationOf, OPT_IN, type Destination, type LetterPartition, type LetterSettings } from "./destination.js";
import { fillBatch, type SourceReplicas } from "./fill-batch.js";
import { DeadLetterBatch } from "./dead-letter-batch.js";
import { LetterMetrics } from "./letter-metrics.js";
import { LetterQueue } from "./letter-queue.js";

const RETRY = { minMs: 10, maxMs: 1_000 };
/** Shorter failures, such as a leader change or a pending topic creation, are not reported. */
export const BLOCKED_AFTER_MS = 2_000;
const CREATE_DEADLINE_MS = 30_000;
/** The maximum number of batches in memory at a time. */
const WRITING_MAX = 64;
const TOO_LARGE: ReadonlySet<ErrorName> = new Set(["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"]);

export interface LetterProducer {
  /**
   * Returns NONE once all in-sync replicas have the batch. After an error, the batch may or may not have been written.
   */
  produce(
    to: LetterPartition,
    batch: Uint8Array,
  ): Promise<{ readonly error: ErrorName; readonly message: string | null }>;
}

export interface WriterParts {
  readonly coordination: Pick<Coordination, "image" | "onImage" | "admin">;
  readonly settings: LetterSettings;
  readonly replicas: SourceReplicas;
  readonly producer: LetterProducer;
}

interface LetterDestination {
  readonly key: SharePartitionKey;
  readonly queue: LetterQueue;
  /**
   * The record limit per batch. It is halved if the leader rejects a batch as too large although it seemed to fit. Keys
   * and values are still copied, because the leader may not know the new size limit yet.
   */
  maxLetters: number;
  failure: { readonly sinceMs: number; why: string; logged: string | null } | null;
}

export class DeadLetterWriter implements DeadLetters {
  readonly #destinations = new Map<string, LetterDestination>();
  readonly #creating = new Map<string, Promise<string>>();
  readonly #imageChanged: Signal;
  readonly #metrics: LetterMetrics;
  readonly #writing = new Semaphore(WRITING_MAX);
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: WriterParts,
  ) {
    this.#imageChanged = new Signal(world);
    this.#metrics = new LetterMetrics(world.meter, {
      isEnabled: (groupId) => this.isEnabled(groupId),
      waiting: () =>
        [...this.#destinations.values()].map(({ key, queue }) => ({
          groupId: key.groupId,
          records: queue.records,
          isBlocked: this.obstacle(key) !== null,
        })),
    });
    parts.coordination.onImage(() => this.#imageChanged.notify());
  }

  isEnabled(groupId: string): boolean {
    const { coordination, settings } = this.parts;
    return shareGroupSettings(coordination.image, groupId, settings).deadLetterTopic !== null;
  }

  send(key: SharePartitionKey, ranges: readonly DeadRecords[], isWanted: () => boolean): Promise<SendOutcome> {
    return new Promise((resolve) => {
      const name = keyText(key);
      const known = this.#destinations.get(name);
      const destination = known ?? { key, queue: new LetterQueue(), maxLetters: Infinity, failure: null };
      destination.queue.add({ ranges, isWanted, resolve });
      if (known !== undefined) return;
      this.#destinations.set(name, destination);
      this.world.own(this.#run(name, destination), "writing dead letters");
    });
  }

  obstacle(key: SharePartitionKey): string | null {
    const failure = this.#destinations.get(keyText(key))?.failure ?? null;
    return failure === null || failure.logged === null ? null : failure.why;
  }

  close(): void {
    this.#closed = true;
    this.#imageChanged.notify();
  }

  async #run(name: string, destination: LetterDestination): Promise<void> {
    const { coordination } = this.parts;
    while (!this.#closed && !destination.queue.isEmpty) {
      const { image } = coordination;
      const why = await this.#writing.run(() => this.#attempt(destination));
      const pauseMs = this.#note(destination, why);
      if (why !== null && coordination.image === image && !this.#closed) await this.#imageChanged.wait(pauseMs);
    }
    this.#destinations.delete(name);
    destination.queue.end("abandoned");
  }

  /** @returns why the attempt failed, or null if it made progress */
  async #attempt(target: LetterDestination): Promise<string | null> {
    target.queue.dropUnwanted();
    if (this.#closed || target.queue.isEmpty) {
      target.failure = null; // If the failure persists, the next leader reports it.
      return null;
    }
    const destination = destinationOf(this.parts.coordination.image, this.parts.settings, target.key);
    switch (destination.kind) {
      case "none":
        target.queue.end("disabled");
        return null;
      case "blocked":
        return destination.why;
      case "create":
        return await this.#create(destination.topic);
      case "write":
        return await this.#write(target, destination);
    }
  }

  async #write(destination: LetterDestination, to: Destination & { readonly kind: "write" }): Promise<string | null> {
    const { coordination, replicas, producer } = this.parts;
    const { groupId, topicId, partition } = destination.key;
    const topic = coordination.image.topicById(topicId)?.name;
    if (topic === undefined) return "the source topic has been deleted";
    const rules = {
      copies: to.copies,
      maxBytes: to.maxBytes,
      maxLetters: destination.maxLetters,
      wallMs: this.world.clock.wallMs(),
    };
    const batch = new DeadLetterBatch({ groupId, topic, partition }, rules);
    const progress = await fillBatch(
      replicas,
      destination.key,
      destination.queue.ranges,
      batch,
      this.world.slices.task("dead letters"),
    );
    if (typeof progress === "string") return progress;
    if (batch.count > 0) {
      const { error, message } = await producer.produce(to, batch.build());
      this.#metrics.produced(groupId, error === "NONE" ? batch : null);
      destination.maxLetters = TOO_LARGE.has(error) ? batch.count / 2 : Infinity;
      if (error !== "NONE") return `${to.topic}-${to.partition} rejected the dead letters: ${message ?? error}`;
    }
    destination.queue.written(progress);
    return null;
  }

  /** Creates the dead-letter topic. @returns a message that explains why the dead letters are still pending */
  #create(topic: string): Promise<string> {
    const create = async () => {
      const configs = [{ name: OPT_IN, value: "true" }];
      const topics = [{ name: topic, partitions: -1, replicationFactor: -1, assignments: [], configs }];
      const reply = await this.parts.coordination.admin(
        { kind: "create-topics", topics, validateOnly: false },
        CREATE_DEADLINE_MS,
      );
      this.#creating.delete(topic);
      const error = reply.error ?? reply.results[0]?.error ?? "NONE";
      if (error === "NONE" || error === "TOPIC_ALREADY_EXISTS") return `topic ${topic} is being created`;
      return `topic ${topic} cannot be created: ${reply.message ?? reply.results[0]?.message ?? error}`;
    };
    const creating = this.#creating.get(topic) ?? create();
    this.#creating.set(topic, creating);
    return creating;
  }

  /** Logs each persistent failure once, and logs the recovery. @returns the backoff before the next attempt */
  #note(destination: LetterDestination, why: string | null): number {
    const { clock, logger } = this.world;
    const { groupId: group, topicId, partition } = destination.key;
    const where = { group, topic: this.parts.coordination.image.topicById(topicId)?.name, partition };
    if (why === null) {
      if (destination.failure?.logged != null)
        logger.info({ event: "dead-letters-resumed", ...where }, "dead letters are no longer blocked");
      destination.failure = null;
      return 0;
    }
    const failure = (destination.failure ??= { sinceMs: clock.nowMs(), why, logged: null });
    const forMs = clock.nowMs() - failure.sinceMs;
    failure.why = why;
    if (forMs >= BLOCKED_AFTER_MS && failure.logged !== why) {
      failure.logged = why;
      logger.warn(
        { event: "dead-letters-blocked", ...where, detail: why },
        "dead letters cannot be written: the original records remain pending",
      );
    }
    return Math.min(RETRY.maxMs, Math.max(RETRY.minMs, forMs / 2));
  }
}
