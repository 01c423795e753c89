/** Derives the stored values of min.insync.replicas that no user has set. See metadata/default-min-isr.ts. */
import {
  DEFAULT_MIN_ISR,
  MIN_ISR,
  MIN_ISR_ENTRY,
  minIsrOrigin,
  ORIGIN,
  OVERRIDES,
  TWO_REPLICAS_OVERRIDE,
  widestFactor,
} from "../../metadata/default-min-isr.js";
import { configuredDefaults, highestConfigured } from "../../metadata/default-replication-factor.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { TopicImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { DecideContext } from "./context.js";

type Context = Pick<DecideContext, "defaults">;

/**
 * The highest value in the files of the brokers and this controller, or 0. While the files are changed one by one, a
 * higher value thus applies from the first restart, and a lower value from the last.
 */
function highestInFiles(image: ClusterImage, { defaults }: Context): number {
  const inBrokers = highestConfigured(image.brokers(), "minIsr");
  const highest = Math.max(configuredDefaults(defaults).minIsr ?? 0, inBrokers ?? 0);
  // One broker's file must not lower the default on which the others rely.
  const reliesOnDefault = image.brokers().some((one) => one.unregistered !== true && !one.features.configured?.minIsr);
  return highest < DEFAULT_MIN_ISR && inBrokers !== null && reliesOnDefault ? 0 : highest;
}

/** The cluster-wide value in the absence of a dynamic one, and its origin as it is stored. */
export function derivedMinIsr(image: ClusterImage, context: Context): { value: string; origin: string } {
  const inFiles = highestInFiles(image, context);
  const value = String(inFiles > 0 ? inFiles : DEFAULT_MIN_ISR);
  return { value, origin: `${inFiles > 0 ? "file" : "default"} ${value}` };
}

/** Records where the cluster-wide value comes from. Commit it together with the value. */
export function originRecord(image: ClusterImage, isDynamic: boolean, context: Context): MetadataRecord {
  const changes = [
    { name: ORIGIN, value: isDynamic ? null : derivedMinIsr(image, context).origin },
    { name: OVERRIDES, value: isDynamic ? String(highestInFiles(image, context)) : null },
  ];
  return { kind: "config-changed", type: "broker", name: MIN_ISR_ENTRY, changes };
}

/** Updates the cluster-wide value after the nodes' files have changed. */
export function clusterMinIsrRecords(image: ClusterImage, context: Context): readonly MetadataRecord[] {
  if (minIsrOrigin(image) === "dynamic") return [];
  // Version 0.6.0 does not report its file, which may be the source of the stored value.
  if (image.brokers().some((one) => one.unregistered !== true && one.features.configured === undefined)) return [];
  const { value, origin } = derivedMinIsr(image, context);
  if (origin === image.config("broker", MIN_ISR_ENTRY).get(ORIGIN)) return [];
  return [
    { kind: "config-changed", type: "broker", name: "", changes: [{ name: MIN_ISR, value }] },
    originRecord(image, false, context),
  ];
}

/** Adds or removes the override of a topic with two replicas. A user's override is left alone. */
export function topicMinIsrRecords(image: ClusterImage, topic: TopicImage): readonly MetadataRecord[] {
  const own = image.config("topic", topic.name).get(MIN_ISR) ?? null;
  if (own !== null && own !== TWO_REPLICAS_OVERRIDE) return [];
  const value = minIsrOrigin(image) === "default" && widestFactor(topic) === 2 ? TWO_REPLICAS_OVERRIDE : null;
  if (value === own) return [];
  return [{ kind: "config-changed", type: "topic", name: topic.name, changes: [{ name: MIN_ISR, value }] }];
}
