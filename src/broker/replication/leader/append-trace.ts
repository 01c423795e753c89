/** Records when each stage of a traced produce request was reached: written, synced, replicated. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import type { Replica } from "../replica.js";
import { maximalIsr } from "./isr-and-watermark-rules.js";

/** One partition's stage times. A time is Infinity until the stage is reached, or 0 if the request skips the stage. */
export interface AppendStages {
  readonly topic: string;
  readonly partition: number;
  writtenMs: number;
  /** When the batch was synced on this broker. */
  syncedMs: number;
  /** When all in-sync followers had the batch. `follower` is the slowest one, or null if there was no wait. */
  replicatedMs: number;
  follower: NodeId | null;
}

export class AppendTrace {
  readonly partitions: AppendStages[] = [];
  readonly #stops: (() => void)[] = [];

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  /** Watches the written replicas until `end()` is called. Only `acks=all` waits for stages after the write. */
  follow(
    waits: readonly { readonly replica: Replica; readonly end: number }[],
    { acks }: { readonly acks: 0 | 1 | -1 },
    signal: ReplicaChangeNotifier,
  ): void {
    const later = acks === -1 ? Infinity : 0;
    for (const { replica, end } of waits) {
      const { topic, partition } = replica;
      const stages: AppendStages = {
        topic,
        partition,
        writtenMs: Infinity,
        syncedMs: later,
        replicatedMs: later,
        follower: null,
      };
      this.partitions.push(stages);
      const noteStages = () => note(stages, replica, end, this.clock);
      this.#stops.push(signal.on(replica.key, noteStages));
      noteStages();
    }
  }

  end(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }
}

function note(stages: AppendStages, replica: Replica, end: number, clock: Pick<Clock, "nowMs">): void {
  const { role, log } = replica;
  if (stages.writtenMs === Infinity && log.writtenEnd >= end) stages.writtenMs = clock.nowMs();
  if (stages.syncedMs === Infinity && replica.countedEnd >= end) stages.syncedMs = clock.nowMs();
  if (stages.replicatedMs < Infinity || role.name !== "leader") return;
  const { view } = role;
  const missing = maximalIsr(view).find((id) => id !== view.self && (view.followers.get(id)?.end ?? -1) < end);
  if (missing === undefined) stages.replicatedMs = clock.nowMs();
  else stages.follower = missing; // the last missing follower was the slowest, even if it then left the ISR
}
