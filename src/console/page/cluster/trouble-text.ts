/** The line for some partitions in the banner, whose sentence has named the brokers that are away already. */
import type { Reason } from "../../../protocol/reports/overview.js";

export function troubleText({ reason, codes }: Reason): string {
  const causes = reason.split("; ");
  const others = causes.filter((_, i) => codes[i] !== "replica-down" && codes[i] !== "replica-unresponsive");
  return others.length === causes.length ? reason : ["under-replicated", ...others].join("; ");
}
