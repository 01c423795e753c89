/** A broker's report on the state of the quorum or of ZooKeeper, for the console's diagrams. */
import type { BrokerReport, CoordinatorReport } from "../../protocol/reports/raft-zookeeper-status.js";
import type { ClusterImage } from "../metadata/image-implementation.js";

/** A node that does not respond within this time is reported as unresponsive. */
export const REPORT_MS = 700;

/** "own" reports only this broker's local state, without querying other nodes. */
export type ReportScope = "own" | "all";

export interface Reporter {
  report(scope: ReportScope): Promise<CoordinatorReport>;
}

/** Returns null if the coordination implementation does not support reports. */
export async function brokerReport(
  id: number,
  { image, membership }: { readonly image: ClusterImage; readonly membership?: Reporter },
  scope: ReportScope,
): Promise<BrokerReport | null> {
  if (membership === undefined) return null;
  const brokers = image.brokers().map((one) => ({ id: one.id, isFenced: one.fenced }));
  return { id, position: Number(image.position), brokers, coordinator: await membership.report(scope) };
}
