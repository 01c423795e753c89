/** Computes lag without transaction markers, using a view's existing connections. */
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { type Lagging, lagWithoutMarkers, mayBeMarkers } from "../../groups/lag-without-transaction-markers.js";
import { COSTS, type ViewPoll } from "./view-poll.js";

export async function lagsInView(visit: ViewPoll, lags: readonly Lagging[]) {
  const { clients } = await visit.connections;
  const short = lags.filter(mayBeMarkers);
  const at = async <T>(id: number, requests: (broker: KafkaClient) => Promise<T>) => {
    const leader = clients.get(id);
    return leader === undefined ? null : visit.at(id, requests(leader));
  };
  const lagOf = await lagWithoutMarkers(visit.client, short, at);
  return { lagOf, costMs: short.length === 0 ? 0 : COSTS.request + short.length * 4 * COSTS.row };
}
