/**
 * DescribeCoordination, version 0 (Kontiki-specific): each controller's role, term, vote and log, or this broker's view
 * of ZooKeeper. It works without a quorum leader, and responds within a second.
 *
 * Needs DESCRIBE on the cluster.
 */
import { brokerReport } from "../../../controller/coordination/quorum-status-report.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

export const describeCoordination = handler(
  "DescribeCoordination",
  async ({ nodeId, coordination }, { asksCoordinator }, context) => {
    if (!context.may("describe", "cluster")) return { body: CLUSTER_DENIED };
    const report = await brokerReport(nodeId, coordination, asksCoordinator ? "all" : "own");
    return { body: { report: report === null ? null : Buffer.from(JSON.stringify(report)) } };
  },
);
