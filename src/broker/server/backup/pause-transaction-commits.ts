/**
 * HoldCommits, version 0 (Kontiki-specific): pauses this coordinator's transaction commits until the hold is released,
 * expires, or loses its connection. The response is sent once all markers of already decided transactions are written.
 * A negative duration only waits for those markers, without pausing commits.
 *
 * Needs CLUSTER_ACTION or ALTER on the cluster, like WriteTxnMarkers.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { TRANSACTIONS_TOPIC } from "../../transactions/transactions-topic.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

const late = (message: string) => ({ body: errorFields({ error: "REQUEST_TIMED_OUT", message }) });

export const holdCommits = handler("HoldCommits", async ({ transactions, coordination }, { forMs }, context) => {
  if (!context.could("cluster-action", "cluster") && !context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const { connection } = context;
  const { holds } = transactions;
  if (forMs < 0) {
    const obstacle = await transactions.whenMarked(-forMs);
    if (obstacle !== null) return late(obstacle);
  } else if (forMs === 0) {
    if (!holds.end(connection)) return late("the backup's pause of transaction commits has expired");
  } else {
    if (!holds.begin(connection, forMs, (end) => connection.onClose(end)))
      return late("too many concurrent requests to pause transaction commits");
    const obstacle = await transactions.whenMarked(forMs);
    if (obstacle !== null) {
      holds.end(connection);
      return late(obstacle);
    }
  }
  const partitionCount = coordination.image.topic(TRANSACTIONS_TOPIC)?.partitionCount ?? 0;
  return { body: { partitionCount, coordinated: transactions.coordinated() } };
});
