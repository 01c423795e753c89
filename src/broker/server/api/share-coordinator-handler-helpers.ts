/** Shared by the five share coordinator APIs: authorization, and per-partition results in request order. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { rejection, type Sender } from "../../share/state/coordinator.js";
import type { StateRequest } from "../../share/state/state-transitions.js";
import type { StateView } from "../../share/state/share-state.js";
import { DENIED } from "../shared-authorization-checks.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

const NO_ERROR = { errorCode: 0, errorMessage: null };
/** The fields of a result with an error. */
const BLANK: StateView = { stateEpoch: 0, leaderEpoch: 0, startOffset: 0, deliveryCompleteCount: -1, stateBatches: [] };

interface Request<Partition> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: Uuid; readonly partitions: readonly Partition[] }[];
}

/**
 * The connection's next request starts once all partitions are processed, without waiting for the commit. As in Kafka,
 * a request without a group id, or with a topic without partitions, has no results.
 */
export async function serveShareState<Partition extends { readonly partition: number }, Fields extends object>(
  services: BrokerServices,
  { groupId, topics }: Request<Partition>,
  context: RequestContext,
  codec: { request(partition: Partition): StateRequest; result(state: StateView): Fields },
) {
  const sender = senderOf(services, context);
  if (sender !== null && (groupId === "" || topics.some(({ partitions }) => partitions.length === 0)))
    return { body: { results: [] } };
  const serve = async (topicId: Uuid, one: Partition) => {
    const { partition } = one;
    const outcome =
      sender === null
        ? rejection(DENIED.cluster.error, DENIED.cluster.message)
        : await services.shareState.serve({ groupId, topicId, partition }, codec.request(one), sender);
    return outcome.ok
      ? { partition, ...NO_ERROR, ...codec.result(outcome.value) }
      : { partition, ...errorFields(outcome), ...codec.result(BLANK) };
  };
  const results = topics.map(async ({ topicId, partitions }) => ({
    topicId,
    partitions: await Promise.all(partitions.map((one) => serve(topicId, one))),
  }));
  context.admit();
  return { body: { results: await Promise.all(results) } };
}

/** Returns null if the sender is not authorized, or is a broker that has since replaced this connection. */
function senderOf({ peers }: BrokerServices, context: RequestContext): Sender | null {
  const link = peers.linkState(context.connection);
  if (link === "peer") return { linkedMs: context.connection.sinceMs };
  return link === "no-peer" && context.may("cluster-action", "cluster") ? "client" : null;
}
