import { minIsrOf } from "../health.js";
import { type Invariant } from "./invariant.js";

/** A replica with a new disk, or that has reported lost records, is no longer eligible. */
export const minIsr: Invariant = {
  name: "min-isr",
  source: "KIP-966",
  says: "While the ISR is smaller than `min.insync.replicas`, replicas that leave it remain eligible to lead, and the high watermark does not advance.",
  watch(run, { metadata, controllers, brokers }, violate) {
    metadata.onRow.on(({ topic, before, change, members, position, image }) => {
      if (change.unclean) return;
      const had = [...before.isr, ...before.elr];
      const has = [...change.isr, ...change.elr];
      const least = Math.min(minIsrOf(run.cluster, image, topic, members), had.length);
      if (has.length >= least) return;
      const excused = had
        .filter((id) => !has.includes(id))
        .every((id) => controllers.renewed.has(id) || controllers.hasLost(id, before));
      if (!excused)
        violate(
          `${topic}-${before.index} at ${position}: ISR and ELR go from ${had.join(", ")} to ${has.join(", ") || "none"}, at least ${least} are required`,
        );
    });
    brokers.onMark.on(({ node, row, before, image }) => {
      if (
        row.role !== "leader" ||
        before?.role !== "leader" ||
        before.epoch !== row.epoch ||
        row.highWatermark <= before.highWatermark
      )
        return;
      if (before.partitionEpoch !== row.partitionEpoch) return; // the state is read after responses only: the ISR may have been large enough in between
      const partition = image.topic(row.topic)?.partition(row.partition) ?? null;
      const least = partition === null ? 1 : minIsrOf(run.cluster, image, row.topic, partition);
      if (row.isr.length < least)
        violate(
          `node ${node} advances the high watermark of ${row.topic}-${row.partition} from ${before.highWatermark} to ${row.highWatermark} with ISR ${row.isr.join(", ")}, at least ${least} are required`,
        );
    });
  },
};
