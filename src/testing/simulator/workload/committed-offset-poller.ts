/**
 * Polls a group's committed offsets, as a lag monitor does. It is not a member, so no heartbeat prompts it to look for
 * a new coordinator.
 */
import type { ClientPlan } from "../plan/plan-schema.js";
import { ClusterView } from "./client-metadata-cache.js";
import type { Actor, ClientProcess } from "./shared-client-context.js";
import { Coordinator } from "./coordinator-client.js";

export class OffsetMonitor implements Actor {
  readonly #view: ClusterView;
  readonly #coordinator: Coordinator;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"onlooker">,
  ) {
    this.#view = new ClusterView(body, plan.topics);
    this.#coordinator = new Coordinator(body, this.#view, plan.group);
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
