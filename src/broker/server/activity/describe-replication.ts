/**
 * DescribeReplication, version 0: stalled partitions and catch-ups. It never waits for a disk.
 *
 * Topics without DESCRIBE are omitted. Catch-ups are sums over all topics, and need DESCRIBE on the cluster.
 */
import { handler } from "../handler.js";

export const describeReplication = handler("DescribeReplication", ({ replicas: { progress } }, _request, context) => {
  const stalled = progress.stalled().filter(({ topic }) => context.could("describe", "topic", topic));
  if (!context.could("describe", "cluster")) return { body: { stalled } };
  return { body: { stalled, catchUps: progress.catchUps(), incoming: progress.incoming() } };
});
