/** Routes for groups: lag, members, rebalances and diagnosis. */
import { advised, groupRebalances } from "../../../tools/explain/explain.js";
import { ViewCache } from "../../../tools/console-views/activity/view-cache.js";
import { GROUP_PARTITION_SORTS, GROUP_SORTS, groupsView, groupView } from "../../../tools/console-views/groups.js";
import { sortsOf } from "../../../tools/console-views/paging.js";
import type { Routes } from "../route-types.js";

export const GROUP_ROUTES: Routes = {
  groups: {
    get: ({ client, kept, query }) => groupsView(client, kept(ViewCache), query.list(sortsOf(GROUP_SORTS))),
  },
  group: {
    get: ({ client, kept, query }) =>
      groupView(client, kept(ViewCache), query.required("name"), {
        ...query.list(sortsOf(GROUP_PARTITION_SORTS)),
        span: query.span(),
      }),
  },
  "explain-group": { get: ({ client, query }) => advised(client, { kind: "group", group: query.required("group") }) },
  rebalances: {
    get: async ({ client, query }) => ({ rebalances: await groupRebalances(client, query.required("group")) }),
  },
};
