/**
 * How the default of min.insync.replicas is stored: 2 for a topic with three or more replicas, and otherwise 1.
 *
 * The controller and a partition's leader must use the same value, or else the controller could keep a replica eligible
 * that the leader no longer waits for (KIP-966). So no node computes the default for itself. The controller stores it
 * as ordinary settings, which version 0.6.0 applies in the same way:
 *
 * - The cluster-wide value is 2. It is capped at the replication factor, which yields 1 for a single replica.
 * - A topic with two replicas has an override of 1.
 *
 * A value in the nodes' configuration files replaces both, and a dynamic value replaces that.
 */
import { FULL_FACTOR } from "./default-replication-factor.js";
import { replicationFactor, type MetadataImage, type TopicImage } from "./image-interfaces.js";

export const MIN_ISR = "min.insync.replicas";
export const DEFAULT_MIN_ISR = 2;

/**
 * The override that the controller gives a topic with two replicas. Every version parses it as 1. The spelling tells it
 * from a user's override, and unlike a separate marker, it disappears when any version stores a user's value.
 */
export const TWO_REPLICAS_OVERRIDE = "+01";

/**
 * The origin of the cluster-wide value is stored as settings of a broker whose name is not an id. No API shows or
 * changes them, and version 0.6.0 keeps them without reading them.
 */
export const MIN_ISR_ENTRY = "min-isr";
/** `default 2` or `file N`. It includes the value, so that a change by version 0.6.0 invalidates it. */
export const ORIGIN = "kontiki.origin";
/** The highest value in the nodes' files at the time that the dynamic value was set. */
export const OVERRIDES = "kontiki.overrides";

/** "dynamic" includes the values that earlier versions stored at bootstrap, because they look the same. */
export type MinIsrOrigin = "default" | "file" | "dynamic";

type Image = Pick<MetadataImage, "config">;

export function minIsrOrigin(image: Image): MinIsrOrigin {
  const [origin, value] = image.config("broker", MIN_ISR_ENTRY).get(ORIGIN)?.split(" ") ?? [];
  const isCurrent = value === image.config("broker", "").get(MIN_ISR);
  return isCurrent && (origin === "default" || origin === "file") ? origin : "dynamic";
}

/** The highest replication factor of the topic's partitions, up to three. */
export function widestFactor(topic: TopicImage): number {
  let widest = 0;
  for (let index = 0; index < topic.partitionCount && widest < FULL_FACTOR; index++) {
    const partition = topic.partition(index);
    if (partition !== null) widest = Math.max(widest, replicationFactor(partition));
  }
  return Math.min(widest, FULL_FACTOR);
}

/** Whether the topic's value is 1 only because it has fewer than three replicas. */
export function hasReducedMinIsr(image: Image & Pick<MetadataImage, "topic">, name: string): boolean {
  const own = image.config("topic", name).get(MIN_ISR);
  if (own !== undefined) return own === TWO_REPLICAS_OVERRIDE;
  const topic = image.topic(name);
  return topic !== null && minIsrOrigin(image) === "default" && widestFactor(topic) === 1;
}

/**
 * Returns the reason why a node with this value in its file must not start, or null. A dynamic value overrides the
 * file, as in Kafka. But if it is lower, then it must have been set in spite of the file, and not before the file
 * asked for more.
 */
export function minIsrConflict(image: Image, configured: number): string | null {
  const stored = Number(image.config("broker", "").get(MIN_ISR) ?? configured);
  const overrides = Number(image.config("broker", MIN_ISR_ENTRY).get(OVERRIDES) ?? 0);
  if (minIsrOrigin(image) !== "dynamic" || configured <= Math.max(stored, overrides)) return null;
  return `${MIN_ISR}=${configured} would have no effect, because the cluster stores ${MIN_ISR}=${stored}. Run "kontiki brokers alter --config ${MIN_ISR}=${configured}", and start this node again. If no broker is running, or to keep ${stored}, first remove the setting from this node's configuration`;
}
