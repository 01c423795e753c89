/**
 * Polls a group's committed offsets, as a lag monitor does. It is not a member, so no heartbeat prompts it to look for
 * a new coordinator.
 */
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";

export class OffsetMonitor implements Actor {
  readonly #view: MetadataCache;
  readonly #coordinator: CoordinatorClient;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"onlooker">,
  ) {
    this.#view = new MetadataCache(body, plan.topics);
    this.#coordinator = new CoordinatorClient(body, this.#view, plan.group);
  }

  async run(): Promise<void> {
    const { world, draws } = this.body;
    for (;;) {
      await world.clock.sleep(draws.around(this.plan.everyMs));
      if (!this.#view.knows) await this.#view.refresh();
      else await this.#coordinator.committed(this.plan.topics.flatMap((topic) => this.#view.partitions(topic)));
    }
  }
}
