/** Counts this broker's replicas without allocating per replica, because a metrics scrape may cover ten thousand. */
import type { Replica } from "./replica.js";

export type ReplicaCounts = Readonly<ReturnType<typeof countReplicas>>;

export function countReplicas(replicas: Iterable<Replica>) {
  const counts = {
    leaders: 0,
    followers: 0,
    offline: 0,
    /**
     * Partitions led here whose ISR is smaller than the replication factor. Replicas that a reassignment adds are not
     * counted as missing.
     */
    underReplicated: 0,
    /** Like `underReplicated`, but replicas that a reassignment adds count as missing. */
    incomplete: 0,
    atMinIsr: 0,
    underMinIsr: 0,
  };
  for (const { role } of replicas) {
    if (role.name === "follower") counts.followers++;
    if (role.name === "offline") counts.offline++;
    if (role.name !== "leader") continue;
    const { isr, minIsr, replicas: assigned, replicationFactor } = role.view;
    counts.leaders++;
    if (isr.length < replicationFactor) counts.underReplicated++;
    if (isr.length < assigned.length) counts.incomplete++;
    if (isr.length === minIsr) counts.atMinIsr++;
    if (isr.length < minIsr) counts.underMinIsr++;
  }
  return counts;
}

/** High watermarks by partition, as they are written to the checkpoint. */
export function marksOf(replicas: Iterable<Replica>): ReadonlyMap<string, number> {
  return new Map([...replicas].map((replica) => [`${replica.topic}-${replica.partition}`, replica.highWatermark]));
}
