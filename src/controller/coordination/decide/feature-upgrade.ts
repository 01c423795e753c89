/**
 * The feature level rises when every node reads the newest one, and never falls: what is written from then on stops an older build. So the controller waits a while after an upgrade,
 * in which the cluster can go back, unless a client needs what a level brings.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import { FEATURE_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import type { AdminReply } from "../admin.js";
import { clusterSetting, type ControllerBuild, type DecideContext, type Decision } from "./context.js";

const UNDO_MS = "kontiki.upgrade.undo.ms";

/** Nodes whose build does not know this level, or that have not reported whether it does: ascending. A broker counts while it is registered, up or not. */
export function olderNodes(
  image: Pick<ClusterImage, "brokers">,
  controllers: readonly ControllerBuild[],
  level: number,
): readonly NodeId[] {
  const brokers = image.brokers().filter((one) => one.unregistered !== true && one.features.max < level);
  const voters = controllers.filter((one) => (one.reads ?? 0) < level);
  return [...new Set([...brokers, ...voters].map((one) => one.id))].sort((a, b) => a - b);
}

/** On request: at once, or not at all. Then there is one result for each node that is too old, by its id. */
export function decideFeatureUpgrade(image: ClusterImage, level: number, context: DecideContext): Decision<AdminReply> {
  const older = olderNodes(image, context.controllers(), level);
  if (image.featureLevel >= level || (older.length === 0 && level <= FEATURE_LEVEL))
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

/** Since when all nodes have been new enough, by the active controller's clock; null while one is not. */
export type ReadySince = number | null;

export interface Look {
  readonly readySinceMs: ReadySince;
  readonly records: readonly MetadataRecord[];
}

/** Without a request: once the time is over in which the upgrade can be undone. */
export function lookAtUpgrade(
  image: ClusterImage,
  readySinceMs: ReadySince,
  nowMs: number,
  context: DecideContext,
): Look {
  if (olderNodes(image, context.controllers(), FEATURE_LEVEL).length > 0) return { readySinceMs: null, records: [] };
  const sinceMs = readySinceMs ?? nowMs;
  const isOver = nowMs - sinceMs >= undoMs(image, context);
  return { readySinceMs: sinceMs, records: isOver ? rise(image, FEATURE_LEVEL) : [] };
}

export function undoMs(image: ClusterImage, context: DecideContext): number {
  return Number(clusterSetting(image, UNDO_MS, context) ?? 0);
}

function rise(image: ClusterImage, level: number): readonly MetadataRecord[] {
  return image.featureLevel >= level ? [] : [{ kind: "feature-level", level }];
}
