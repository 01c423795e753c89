/**
 * Creates topics on first use (auto.create.topics.enable). The client does not wait: it retries until the topic exists.
 */
import type { AdminResult } from "../../controller/coordination/admin-command-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { World } from "../../platform/world/world.js";
import type { BrokerSettings } from "./broker-settings.js";
import { resultAt } from "./admin-handler-helpers.js";

const DEADLINE_MS = 30_000;
const PENDING_MAX = 1_000;
/** The maximum number of remembered failures. */
const LOGGED_MAX = 1_000;

type OnResult = (topic: string, error: AdminResult["error"]) => void;

export class AutoTopicCreation {
  readonly #pending = new Set<string>();
  /** The failures already logged, so that client retries do not repeat the warning. */
  readonly #logged = new Set<string>();
  /** Topics whose last attempt has failed. */
  readonly #rejected = new Set<string>();

  constructor(
    readonly world: World,
    readonly coordination: Coordination,
    readonly settings: BrokerSettings,
  ) {}

  get isEnabled(): boolean {
    return this.settings.flag("auto.create.topics.enable");
  }

  /** Whether the topic is likely to exist when the client retries. */
  isExpected(name: string): boolean {
    return !this.#rejected.has(name);
  }

  create(names: readonly string[], onResult?: OnResult): void {
    if (names.length === 0 || !this.isEnabled) return;
    const fresh = [...new Set(names)]
      .filter((name) => !this.#pending.has(name))
      .slice(0, Math.max(0, PENDING_MAX - this.#pending.size));
    if (fresh.length === 0) return;
    for (const name of fresh) this.#pending.add(name);
    this.world.own(this.#create(fresh, onResult), "creating topics on first use");
  }

  async #create(names: readonly string[], onResult?: OnResult): Promise<void> {
    const topics = names.map((name) => ({ name, partitions: -1, replicationFactor: -1, assignments: [], configs: [] }));
    const reply = await this.coordination.admin({ kind: "create-topics", topics, validateOnly: false }, DEADLINE_MS);
    names.forEach((name, i) => onResult?.(name, resultAt(reply, i).error));
    for (const result of reply.results) {
      this.#rejected.delete(result.name);
      if (result.error === "NONE" || result.error === "TOPIC_ALREADY_EXISTS") continue;
      if (this.#rejected.size >= LOGGED_MAX) this.#rejected.clear();
      this.#rejected.add(result.name);
      this.#logRejection(result);
    }
    for (const name of names) this.#pending.delete(name);
  }

  #logRejection({ name, error, message }: AdminResult): void {
    // A replication factor error is the same for every topic, so it is logged only once.
    const rejection = error === "INVALID_REPLICATION_FACTOR" ? `${message}` : `${name}: ${error}`;
    if (this.#logged.has(rejection)) return;
    if (this.#logged.size >= LOGGED_MAX) this.#logged.clear();
    this.#logged.add(rejection);
    this.world.logger.warn({ topic: name, error, detail: message }, "automatic topic creation failed");
  }
}
