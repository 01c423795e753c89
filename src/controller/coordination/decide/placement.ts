/** Assigns replicas to brokers, and validates manual assignments. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { registeredBroker } from "../../metadata/image-interfaces.js";
import { REPLICAS_MAX } from "../../metadata/packed-partition-table.js";
import { rackCount, RackSpread } from "../../../platform/base/rack-spread.js";
import { isAlive } from "./context.js";

export interface Placeable {
  readonly id: NodeId;
  readonly rack: string | null;
}

/**
 * Spreads replicas over racks first, then over brokers, and assigns leaders round-robin. Only the starting point is
 * random.
 * @param brokers the eligible brokers, of which there must be at least `replicas`
 * @returns the replicas of each partition, with the preferred leader first
 */
export function placeReplicas(
  brokers: readonly Placeable[],
  want: { readonly partitions: number; readonly replicas: number; readonly firstPartition: number },
  below: (end: number) => number,
): NodeId[][] {
  const ring = interleaved(brokers).map(({ id }) => id);
  const racks = new RackSpread(brokers);
  const start = below(ring.length);
  const shift = below(Math.max(1, ring.length - 1));
  return Array.from({ length: want.partitions }, (_, i) => {
    const index = want.firstPartition + i;
    const lap = Math.floor(index / ring.length);
    const chosen: NodeId[] = [];
    const first = (start + index) % ring.length;
    for (let step = 0; chosen.length < want.replicas && step < ring.length; step++) {
      // Shift the followers on each pass over the ring, so that a leader's partitions have different followers.
      const at =
        step === 0 || ring.length === 1
          ? first
          : (first + 1 + ((step - 1 + shift + lap) % (ring.length - 1))) % ring.length;
      const candidate = ring[at] as NodeId;
      if (racks.sharing(candidate, chosen) < 1 || racks.bestFor(chosen, ring).includes(candidate))
        chosen.push(candidate);
    }
    while (chosen.length < Math.min(want.replicas, ring.length)) chosen.push(racks.bestFor(chosen, ring)[0] as NodeId);
    return chosen;
  });
}

/**
 * As in Kafka, a fenced broker gets a replica if too few brokers are up, or if that adds a rack. Otherwise a topic that
 * is created during the outage of one rack would not survive the outage of another. The leader is always up, and racks
 * that are down get only a minority of the replicas, so that the topic is writable with the usual min.insync.replicas.
 */
export function placeWithFenced(
  up: readonly Placeable[],
  fenced: readonly Placeable[],
  want: Parameters<typeof placeReplicas>[1],
  below: (end: number) => number,
): NodeId[][] {
  const inDownRacks = fenced.filter(({ rack }) => rack !== null && !up.some((broker) => broker.rack === rack));
  const separate = rackCount(up) + up.filter(({ rack }) => rack === null).length;
  const minority = Math.floor((want.replicas - 1) / 2);
  const forRacks = Math.max(0, Math.min(want.replicas - separate, rackCount(inDownRacks), minority));
  const missing = Math.max(forRacks, want.replicas - up.length);
  const held = placeReplicas(up, { ...want, replicas: want.replicas - missing }, below);
  if (missing === 0) return held;
  const rest = placeReplicas(missing === forRacks ? inDownRacks : fenced, { ...want, replicas: missing }, below);
  return held.map((ids, i) => [...ids, ...(rest[i] ?? [])]);
}

/** Orders the brokers so that neighbours are in different racks where possible. */
function interleaved(brokers: readonly Placeable[]): readonly Placeable[] {
  const ordered = [...brokers].sort((a, b) => a.id - b.id);
  const racks = [...groupBy(ordered, ({ rack }) => rack ?? "").values()].sort((a, b) => b.length - a.length);
  const out: Placeable[] = [];
  for (let i = 0; out.length < brokers.length; i++)
    for (const rack of racks) if (rack[i] !== undefined) out.push(rack[i] as Placeable);
  return out;
}

/** Rejects one item of an admin command, without affecting the other items. */
export class AdminItemError extends Error {
  constructor(
    readonly error: ErrorName,
    message: string,
  ) {
    super(message);
  }
}

/** Validates a manual replica assignment. @throws AdminItemError */
export function checkReplicas(image: ClusterImage, brokers: readonly NodeId[]): void {
  if (brokers.length === 0 || brokers.length > REPLICAS_MAX || new Set(brokers).size !== brokers.length)
    throw new AdminItemError(
      "INVALID_REPLICA_ASSIGNMENT",
      `each partition must be assigned to 1 to ${REPLICAS_MAX} brokers, without duplicates`,
    );
  for (const id of brokers)
    if (registeredBroker(image, id) === null)
      throw new AdminItemError("INVALID_REPLICA_ASSIGNMENT", `broker ${id} is not registered`);
}

/** Validates the assignment of a new partition, which needs a live broker as its leader. @throws AdminItemError */
export function checkAssignment(image: ClusterImage, brokers: readonly NodeId[], width: number): void {
  checkReplicas(image, brokers);
  if (brokers.length !== width)
    throw new AdminItemError("INVALID_REPLICA_ASSIGNMENT", "all partitions must have the same number of replicas");
  if (!brokers.some((id) => isAlive(image, id)))
    throw new AdminItemError("INVALID_REPLICA_ASSIGNMENT", `none of the brokers ${brokers.join(", ")} is up`);
}
