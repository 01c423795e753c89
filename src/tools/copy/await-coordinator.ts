/**
 * Waits for a group coordinator. A cluster with too few brokers cannot create its offsets topic. Brokers may still be
 * starting, so the cause is reported immediately but the lookup is retried.
 */
import { rejectionIn } from "../../client/cluster/errors.js";
import { coordinatorOf } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { OFFSETS_TOPIC_NOT_CREATED } from "../../platform/base/stable-error-message-phrases.js";

interface Advice {
  readonly warn: (text: string) => void;
  /** A clause that explains how to run the command without groups. */
  readonly wayOut: string;
}

/**
 * @returns null once the group has a coordinator, or the cause if the offsets topic cannot be created for two minutes
 * @throws UserError for other failures
 */
export async function awaitCoordinator(
  side: ClusterClient,
  group: string,
  { warn, wayOut }: Advice,
): Promise<string | null> {
  const textOf = (error: unknown) => {
    const cause = OFFSETS_TOPIC_NOT_CREATED.exec(rejectionIn(error)?.detail ?? "")?.[1];
    return cause === undefined ? null : `no group coordinator is available: ${cause}; alternatively, ${wayOut}`;
  };
  let isSaid = false;
  try {
    await side.anyBroker((client) =>
      coordinatorOf(client, group).catch((error: unknown) => {
        const text = isSaid ? null : textOf(error);
        if (text !== null) warn(`${text}. Waiting up to two minutes, in case brokers are still starting`);
        isSaid ||= text !== null;
        throw error;
      }),
    );
    return null;
  } catch (error) {
    const text = textOf(error);
    if (text === null) throw error;
    return text;
  }
}
