/**
 * Raises the feature level once all nodes support it. This is irreversible, because older builds cannot read the new
 * records. The controller therefore waits for a rollback window after an upgrade, unless a client needs a new feature.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { DEFAULT_FEATURE_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import type { AdminReply } from "../admin-command-types.js";
import { clusterSetting, type ControllerBuild, type DecideContext, type Decision } from "./context.js";

const UNDO_MS = "kontiki.upgrade.undo.ms";

/**
 * Returns the sorted ids of nodes that do not support the level or have not reported their version. Registered brokers
 * count even if they are down.
 */
export function olderNodes(
  image: Pick<ClusterImage, "brokers">,
  controllers: readonly ControllerBuild[],
  level: number,
): readonly NodeId[] {
  const brokers = image.brokers().filter((one) => one.unregistered !== true && one.features.max < level);
  const voters = controllers.filter((one) => (one.reads ?? 0) < level);
  return [...new Set([...brokers, ...voters].map((one) => one.id))].sort((a, b) => a - b);
}

/** Raises the level immediately on request. On failure, the reply has one result for each node that is too old. */
export function decideFeatureUpgrade(image: ClusterImage, level: number, context: DecideContext): Decision<AdminReply> {
  const older = olderNodes(image, context.controllers(), level);
  if (image.featureLevel >= level || (older.length === 0 && level <= DEFAULT_FEATURE_LEVEL))
    return {
      records: rise(image, level),
      reply: { error: null, message: null, results: [{ error: "NONE", message: null, name: String(level) }] },
    };
  const results = older.map((id) => ({
    error: "UNSUPPORTED_VERSION" as const,
    message: `node ${id} runs an older build, or has not reported its version yet`,
    name: String(id),
  }));
  return { records: [], reply: { error: null, message: null, results } };
}

/** When the active controller first saw that all nodes were upgraded, or null while any node is too old. */
export type ReadySince = number | null;

export interface UpgradeCheck {
  readonly readySinceMs: ReadySince;
  readonly records: readonly MetadataRecord[];
}

/** The periodic check, which raises the level once the rollback window has ended. */
export function checkUpgrade(
  image: ClusterImage,
  readySinceMs: ReadySince,
  nowMs: number,
  context: DecideContext,
): UpgradeCheck {
  if (olderNodes(image, context.controllers(), DEFAULT_FEATURE_LEVEL).length > 0)
    return { readySinceMs: null, records: [] };
  const sinceMs = readySinceMs ?? nowMs;
  const isOver = nowMs - sinceMs >= undoMs(image, context);
  return { readySinceMs: sinceMs, records: isOver ? rise(image, DEFAULT_FEATURE_LEVEL) : [] };
}

export function undoMs(image: ClusterImage, context: DecideContext): number {
  return Number(clusterSetting(image, UNDO_MS, context) ?? 0);
}

export function rise(image: ClusterImage, level: number): readonly MetadataRecord[] {
  return image.featureLevel >= level ? [] : [{ kind: "feature-level", level }];
}
