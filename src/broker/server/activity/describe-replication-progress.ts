/**
 * DescribeReplication, version 0: stalled partitions and the progress of replicas that are catching up. It never waits
 * for a disk.
 *
 * Topics are omitted without DESCRIBE on them. Catch-up progress is summed over all topics, and requires DESCRIBE on
 * the cluster.
 */
import { handler } from "../api-handler-wrapper.js";

export const describeReplication = handler("DescribeReplication", ({ replicas: { progress } }, _request, context) => {
  const stalled = progress.stalled().filter(({ topic }) => context.could("describe", "topic", topic));
  if (!context.could("describe", "cluster")) return { body: { stalled } };
  return { body: { stalled, catchUps: progress.catchUps(), incoming: progress.incoming() } };
});
