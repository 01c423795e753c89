/** The state of tiered storage for the console's views. */
import { describeTier } from "../../../client/admin/describe-tier.js";
import { readTiers, type Tiers } from "../../cluster/tier-status.js";
import { COSTS, type ViewPoll } from "./view-poll.js";

/** @param topics null for the totals of all topics */
export async function loadTiers(visit: ViewPoll, topics: readonly string[] | null): Promise<Tiers | null> {
  const { clients } = await visit.connections;
  const states = Array.from(clients, ([id, { broker }]) => [id, broker.greeting.state] as const);
  return readTiers(states, async (id) => {
    const client = clients.get(id);
    const report = client === undefined ? null : await visit.at(id, describeTier(client, topics));
    visit.spend(COSTS.request + (report === null ? 0 : report.topics.length + report.problems.length) * COSTS.row);
    return report;
  });
}
