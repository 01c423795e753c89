/** Metrics of stalled partitions, catch-ups and leader skew. */
import type { ReplicaManager } from "../../broker/replication/replica-manager.js";
import { type Meter, samples } from "../../platform/world/metrics-interface.js";
import type { CatchUp } from "../../protocol/wire/internal/describe-replication.js";

export function observeProgress(meter: Meter, self: number, replicas: ReplicaManager): void {
  const { progress } = replicas;
  meter.observe(
    "kontiki_partitions_stalled",
    "Partitions led by this broker in which records have waited for 10 s without the high watermark advancing.",
    () => progress.stalled().length,
  );
  meter.observe(
    "kontiki_partitions_not_preferred",
    "Partitions led by this broker although their preferred replica is on another broker and is in sync.",
    () => {
      let count = 0;
      for (const { role } of replicas.held) {
        if (role.name !== "leader") continue;
        const [preferred] = role.view.replicas;
        if (preferred !== undefined && preferred !== self && role.view.isr.includes(preferred)) count++;
      }
      return count;
    },
  );
  const catchUp = (name: string, help: string, of: (catchUp: CatchUp) => number) =>
    meter.observe(`kontiki_catch_up_${name}`, help, () =>
      samples(progress.catchUps().map((one) => [{ leader: self, follower: one.follower }, of(one)])),
    );
  catchUp("lag_bytes", "Estimated bytes that a follower outside the ISR has yet to fetch.", (one) => one.lagBytes);
  catchUp("bytes_per_second", "Recent fetch rate of a follower outside the ISR.", (one) => one.bytesPerSecond);
  catchUp(
    "remaining_seconds",
    "Estimated time until the follower is in sync; -1 if its lag is not shrinking.",
    (one) => (one.remainingMs < 0 ? -1 : one.remainingMs / 1_000),
  );
  catchUp("idle_seconds", "Time since a follower outside the ISR last advanced.", (one) => one.idleMs / 1_000);
  meter.observe(
    "kontiki_catch_up_receiving_seconds",
    "Time that the follower has spent receiving the leader's current response, if 2 s or more. Reported by the follower.",
    () => samples(progress.incoming().map((one) => [{ leader: one.leader, follower: self }, one.receivingMs / 1_000])),
  );
}
