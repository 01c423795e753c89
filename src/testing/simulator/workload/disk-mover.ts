/**
 * Moves replicas between log directories while faults are injected. Moves must be invisible to clients, so the history
 * does not record them.
 */
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from "../../../protocol/wire/messages/34-alter-replica-log-dirs.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";

const ASK_MS = 8_000;

export class DiskMover implements Actor {
  readonly pending = null;
  readonly #view: MetadataCache;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"disk-mover">,
  ) {
    this.#view = new MetadataCache(body, plan.topics);
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    for (;;) {
      await world.clock.sleep(draws.around(this.plan.everyMs));
      if (!context.mayDisrupt) return;
      await this.#view.refresh();
      const name = draws.pick(this.plan.topics);
      const partitions = this.#view.partitions(name).flatMap(({ index }) => (draws.chance(0.6) ? index : []));
      const link = partitions.length === 0 ? null : await this.#view.any();
      const dirs = [{ path: draws.pick(this.plan.folders), topics: [{ name, partitions }] }];
      await link?.ask(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, 1 + draws.below(2), { dirs }, ASK_MS);
    }
  }
}
