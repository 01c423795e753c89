/**
 * Creates the repartition and changelog topics of streams groups in the background. Later heartbeats find the topics,
 * or report why they are missing.
 */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { World } from "../../../platform/world/world.js";
import type { InternalTopic } from "./topology.js";

const DEADLINE_MS = 30_000;
const RETRY_MS = 5_000;
/** Limits on concurrent topic creations and on remembered failures. */
const PENDING_MAX = 1_000;
const FAILURES_MAX = 10_000;

export class InternalTopics {
  readonly #pending = new Set<string>();
  readonly #failures = new Map<string, { readonly why: string; readonly atMs: number }>();

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "admin">,
  ) {}

  /** Returns the topics to create now, excluding pending creations and recent failures. */
  due(topics: readonly InternalTopic[]): readonly InternalTopic[] {
    const nowMs = this.world.clock.nowMs();
    const isDue = ({ name }: InternalTopic) =>
      !this.#pending.has(name) && nowMs - (this.#failures.get(name)?.atMs ?? -Infinity) >= RETRY_MS;
    return topics.filter(isDue).slice(0, PENDING_MAX - this.#pending.size);
  }

  /** Returns the error of each topic whose last creation attempt failed. */
  failures(topics: readonly InternalTopic[]): readonly string[] {
    return topics.flatMap(({ name }) => {
      const failure = this.#failures.get(name);
      return failure === undefined ? [] : [`${name} (${failure.why})`];
    });
  }

  /** @param done receives one error code per topic */
  create(topics: readonly InternalTopic[], done: (errors: readonly ErrorName[]) => void): void {
    if (topics.length === 0) return;
    for (const { name } of topics) this.#pending.add(name);
    this.world.own(this.#create(topics).then(done), "creating internal topics of a streams group");
  }

  async #create(wanted: readonly InternalTopic[]): Promise<readonly ErrorName[]> {
    const topics = wanted.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
      name,
      partitions,
      replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
      assignments: [],
      configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
    }));
    const reply = await this.coordination.admin({ kind: "create-topics", topics, validateOnly: false }, DEADLINE_MS);
    return topics.map(({ name }, i) => {
      const error = reply.error ?? reply.results[i]?.error ?? "UNKNOWN_SERVER_ERROR";
      this.#pending.delete(name);
      if (error === "NONE" || error === "TOPIC_ALREADY_EXISTS") this.#failures.delete(name);
      else this.#noteFailure(name, error, reply.message ?? reply.results[i]?.message ?? error);
      return error;
    });
  }

  /** Logs each distinct error only once, because heartbeats keep triggering retries. */
  #noteFailure(topic: string, error: ErrorName, why: string): void {
    if (this.#failures.get(topic)?.why !== why)
      this.world.logger.warn({ topic, error, detail: why }, "internal topic of a streams group was not created");
    if (this.#failures.size >= FAILURES_MAX) this.#failures.clear();
    this.#failures.set(topic, { why, atMs: this.world.clock.nowMs() });
  }
}
