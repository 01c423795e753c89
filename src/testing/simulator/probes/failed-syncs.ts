/**
 * Tracks nodes whose logs may lack records after a failed sync. The process exits or takes the log directory offline.
 * The next process truncates each log to the data known to be on disk, and reports the loss when it registers, which
 * removes the node from the ISR. Until that registration is committed, the ISR may contain a node that lacks records.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { ObservedLife } from "../../sim-host/io-observer.js";
import type { ControllerProbe } from "./controller-probe.js";
import type { MetadataProbe } from "./metadata-probe.js";
import type { EventListeners } from "./event-listeners.js";

export interface FailedSync {
  readonly node: number;
  readonly life: ObservedLife;
  readonly path: string;
}

export class FailedSyncs {
  /** Node → its failures, and the incarnation of a later process that has since requested its registration. */
  readonly #nodes = new Map<number, { readonly failed: readonly FailedSync[]; next: Uuid | null }>();

  constructor(onSyncFailed: EventListeners<FailedSync>, controllers: ControllerProbe, metadata: MetadataProbe) {
    onSyncFailed.on((one) => {
      this.#nodes.set(one.node, { failed: [...(this.#nodes.get(one.node)?.failed ?? []), one], next: null });
    });
    controllers.onRegister.on(({ from, ask }) => {
      const known = this.#nodes.get(from);
      if (known?.failed.every(({ life }) => life.halted) === true) known.next = ask.incarnation;
    });
    metadata.onRecord.on(({ record }) => {
      if (record.kind === "broker-registered" && this.#nodes.get(record.id)?.next === record.incarnation)
        this.#nodes.delete(record.id);
    });
  }

  /** Forgets a node's failed syncs if they all occurred on a volume that has been replaced with an empty one. */
  replaced(node: number, volume: string): void {
    if (this.#nodes.get(node)?.failed.every(({ path }) => `${path}/`.startsWith(`${volume}/`)))
      this.#nodes.delete(node);
  }

  mayLack(node: number): boolean {
    return this.#nodes.has(node);
  }
}
