/** A broker's report on its coordinator, for the pictures of the console. */
import type { BrokerReport, CoordinatorReport } from "../../protocol/reports/coordinator-report.js";
import type { ClusterImage } from "../metadata/cluster-image.js";

/** Who has not responded by then is reported as silent. */
export const REPORT_MS = 700;

/** `own`: only what this broker knows, without any request. */
export type ReportScope = "own" | "all";

export interface Reporter {
  report(scope: ReportScope): Promise<CoordinatorReport>;
}

/** Null for a coordination that makes no reports. */
export async function brokerReport(
  id: number,
  { image, membership }: { readonly image: ClusterImage; readonly membership?: Reporter },
  scope: ReportScope,
): Promise<BrokerReport | null> {
  if (membership === undefined) return null;
  const brokers = image.brokers().map((one) => ({ id: one.id, isFenced: one.fenced }));
  return { id, position: Number(image.position), brokers, coordinator: await membership.report(scope) };
}
