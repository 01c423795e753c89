/** The list of groups. */
import type { GroupRow, GroupSort, GroupsView } from "../../protocol/reports/groups.js";
import type { ListQuery } from "../../protocol/reports/live.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { groupLags, undoneOf } from "./activity/lags.js";
import type { ViewMemory } from "./activity/memory.js";
import { visiting } from "./activity/visit.js";
import { largest, matcher, pageOf, ROW_COST_MS, type SortKey } from "./paging.js";

export const GROUP_SORTS: { readonly [sort in GroupSort]: SortKey<GroupRow> } = {
  lag: (row) => largest(undoneOf(row)),
  name: ({ name }) => name,
  members: ({ members }) => -members,
  state: ({ state }) => state,
};

export function groupsView(
  client: KafkaClient,
  memory: ViewMemory,
  query: ListQuery<GroupSort> = {},
): Promise<GroupsView> {
  return visiting(client, memory, async (visit) => {
    const matches = matcher(query);
    const rows = (await groupLags(visit)).map(({ row }) => row).filter(({ name }) => matches(name));
    visit.spend(rows.length * ROW_COST_MS);
    return { groups: pageOf(rows, GROUP_SORTS[query.sort ?? "lag"], query) };
  });
}
