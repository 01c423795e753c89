/** Before a worker loop fetches from a broker, ensures that the defaults of a queue apply there. */
import { fetchStartOffsets } from "../admin/share-groups.js";
import { isDenied, UserError } from "../cluster/errors.js";
import { SHORT } from "../cluster/retry.js";
import type { BrokerClient } from "../connection/broker-client.js";
import type { BrokerConnections } from "./broker-connections.js";
import type { Context } from "./outage-tracker.js";
import { QueueError } from "./queue-error.js";
import { storeDefaults } from "./startup-checks.js";

/** Apache Kafka and Kontiki 0.6.0 ignore `isQueue`, so there the defaults must be stored as the group's settings. */
export class QueueDefaultsCheck {
  #isRunning = false;
  #hasWarned = false;

  constructor(
    private readonly context: Context,
    private readonly brokers: BrokerConnections,
  ) {}

  /**
   * Missing permissions stop only a new group, which would lose its backlog. Otherwise they cause a warning, because a
   * rollback or a leader change must not stop the workers.
   */
  async ensure(leader: BrokerClient): Promise<void> {
    try {
      if (leader.greeting.state?.hasQueueDefaults !== true) await storeDefaults(leader, this.context);
    } catch (error) {
      if (!(error instanceof QueueError) || error.code !== "not-authorized") throw error;
      if (!this.#isRunning && !(await this.#hasStartOffset())) throw error;
      const text = `the worker continues with the group's current settings. Without those of a queue, ${error.message}`;
      if (!this.#hasWarned) this.context.warn(new QueueError(error.code, text));
      this.#hasWarned = true;
    }
    this.#isRunning = true;
  }

  /** Requires only DESCRIBE on the group, which READ implies. */
  async #hasStartOffset(): Promise<boolean> {
    const { group } = this.context.settings;
    try {
      const starts = this.brokers.cluster.atCoordinator(group, (client) => fetchStartOffsets(client, group), SHORT);
      return (await starts).length > 0;
    } catch (cause) {
      if (isDenied(cause)) return false;
      throw cause instanceof UserError ? new QueueError("unreachable", cause.message, { cause }) : cause;
    }
  }
}
