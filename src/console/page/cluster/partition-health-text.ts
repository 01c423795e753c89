/**
 * Returns the health banner's line for a set of partitions. It omits unavailable brokers, which the banner's summary
 * already names.
 */
import type { Reason } from "../../../protocol/reports/cluster-overview-types.js";

export function partitionHealthText({ reason, codes }: Reason): string {
  const causes = reason.split("; ");
  const others = causes.filter((_, i) => codes[i] !== "replica-down" && codes[i] !== "replica-unresponsive");
  return others.length === causes.length ? reason : ["under-replicated", ...others].join("; ");
}
