/** The first records of a new cluster. */
import { ClusterImage } from "../../metadata/image-implementation.js";
import { DEFAULT_FEATURE_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import { firstSettings } from "./configs.js";
import type { DecideContext } from "./context.js";
import { derivedMinIsr, originRecord } from "./min-isr.js";

export function bootstrapRecords(clusterId: string, context: DecideContext): readonly MetadataRecord[] {
  const settings = firstSettings(derivedMinIsr(ClusterImage.empty, context).value);
  const changes = Array.from(settings, ([name, value]) => ({ name, value }));
  return [
    { kind: "cluster", clusterId },
    { kind: "feature-level", level: DEFAULT_FEATURE_LEVEL },
    { kind: "config-changed", type: "broker", name: "", changes },
    originRecord(ClusterImage.empty, false, context),
  ];
}
