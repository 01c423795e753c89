/** Handles broker heartbeats on the active controller: decides when a broker is unfenced, and when it may shut down. */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import type { Publisher } from "../metadata/stream-to-brokers.js";
import type { Heartbeat, HeartbeatResponse } from "./broker-controller-messages.js";
import type { DecisionLog } from "./metadata-storage-interface.js";
import type { BrokerLifecycle } from "./lifecycle/broker-lifecycle.js";
import { relayedReports, type PeerReport } from "./peer-reports.js";
import type { ShutdownQueue } from "./shutdown/shutdown-queue.js";

/**
 * A heartbeat waits this long for the commit that unfences its broker. On slow disks a later one reports the result.
 */
const COMMIT_WAIT_MS = 250;

/** The controller's in-memory state for one broker epoch. */
export interface BrokerProgress {
  epoch: bigint;
  /** The metadata position that the broker must apply to be unfenced: its registration, or its latest fencing. */
  caughtUpAt: bigint;
  /** The metadata position that the broker had applied at its last heartbeat. */
  applied: bigint;
  /**
   * "moving" while leadership moves off the broker, then the position of the last batch of leader changes. Null if the
   * broker is not stopping.
   */
  stopped: bigint | "moving" | null;
  /** The pending unfencing of the broker. Cleared when it is committed or dropped. */
  unfencing?: Promise<boolean> | null;
  /** The report in the broker's last heartbeat, or null if the broker runs an older build. */
  report?: PeerReport | null;
  reportedMs?: number;
}

export interface HeartbeatParts {
  readonly log: DecisionLog & { readonly publisher: Publisher };
  readonly lifecycle: BrokerLifecycle;
  readonly stops: ShutdownQueue;
}

export class BrokerHeartbeats {
  /** @param brokers the brokers that currently have a session */
  constructor(
    readonly world: World,
    readonly parts: HeartbeatParts,
    readonly brokers: ReadonlyMap<NodeId, BrokerProgress>,
  ) {}

  /** Records that the broker was fenced or lost leadership at `position`, which it must apply to be unfenced. */
  onFenced(id: NodeId, epoch: bigint, position: bigint): void {
    const broker = this.brokers.get(id);
    if (broker?.epoch === epoch) broker.caughtUpAt = position;
  }

  async onHeartbeat(id: NodeId, broker: BrokerProgress, heartbeat: Heartbeat): Promise<HeartbeatResponse> {
    const stop = this.parts.stops.hear(id, heartbeat);
    if (heartbeat.report === undefined && broker.report !== null) this.parts.lifecycle.clearSlow(id);
    broker.report = heartbeat.report ?? null;
    broker.reportedMs = this.world.clock.nowMs();
    const taken = await this.#take(id, broker, heartbeat);
    const response = { ...taken, reports: relayedReports(this.brokers, this.world.clock.nowMs()) };
    return stop === null ? response : { ...response, stop };
  }

  async #take(id: NodeId, broker: BrokerProgress, heartbeat: Heartbeat): Promise<HeartbeatResponse> {
    const { log, lifecycle } = this.parts;
    broker.applied = heartbeat.applied;
    const known = log.newest?.broker(id);
    const { position } = log.image;
    if ((heartbeat.stopping || heartbeat.hanging === true) && known?.fenced === false) {
      if (broker.stopped === null) this.#stop(broker, id, heartbeat.stopping ? "ends" : "hangs");
      const safeToStop = typeof broker.stopped === "bigint" && this.#isAppliedByAll(id, broker.stopped);
      return { kind: "heartbeat", fenced: false, safeToStop, position };
    }
    if (broker.stopped !== "moving") broker.stopped = null;
    const hasCaughtUp = (): boolean => heartbeat.applied >= broker.caughtUpAt;
    if ((known?.fenced === true || known?.stopping === true) && !heartbeat.stopping && hasCaughtUp()) {
      const isDue = (): boolean => this.brokers.get(id) === broker && hasCaughtUp();
      broker.unfencing ??= lifecycle.unfence(id, broker.epoch, isDue).finally(() => (broker.unfencing = null));
    }
    if (broker.unfencing && !heartbeat.stopping) {
      const unfenced = await within(this.world.clock, COMMIT_WAIT_MS, broker.unfencing, false);
      return { kind: "heartbeat", fenced: !unfenced, safeToStop: false, position };
    }
    // The broker lost leadership while unresponsive, and has not applied that change yet. Report it as fenced, so that
    // it does not assume that it still leads.
    const isUnaware = known?.stopping === true && !hasCaughtUp();
    return {
      kind: "heartbeat",
      fenced: isUnaware || (known?.fenced ?? true),
      safeToStop: heartbeat.stopping,
      position,
    };
  }

  /** Whether the other brokers have applied the new leaders, so that clients find them once this broker is gone. */
  #isAppliedByAll(leaving: NodeId, position: bigint): boolean {
    return [...this.brokers].every(
      ([id, broker]) =>
        id === leaving ||
        this.parts.log.newest?.broker(id)?.fenced !== false ||
        broker.applied >= position ||
        broker.stopped !== null,
    );
  }

  #stop(broker: BrokerProgress, id: NodeId, why: "ends" | "hangs"): void {
    broker.stopped = "moving";
    // On null, the next heartbeat retries.
    const stopping = this.parts.lifecycle.stop(id, why).then((position) => (broker.stopped = position));
    this.world.own(stopping, `moving the leaders of broker ${id}`);
  }
}
