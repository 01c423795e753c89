/** The first records of a new cluster. */
import { DEFAULT_FEATURE_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import { firstSettings } from "./configs.js";
import type { DecideContext } from "./context.js";

export function bootstrapRecords(clusterId: string, context: DecideContext): readonly MetadataRecord[] {
  const changes = Array.from(firstSettings(context), ([name, value]) => ({ name, value }));
  return [
    { kind: "cluster", clusterId },
    { kind: "feature-level", level: DEFAULT_FEATURE_LEVEL },
    { kind: "config-changed", type: "broker", name: "", changes },
  ];
}
