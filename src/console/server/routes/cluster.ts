/** The cluster at a glance, its topics and its groups. */
import { allAimedAt } from "../../../tools/common/advice.js";
import { ViewMemory } from "../../../tools/overview/activity/memory.js";
import { GROUP_PARTITION_SORTS, groupView, UnknownGroup } from "../../../tools/overview/group.js";
import { GROUP_SORTS, groupsView } from "../../../tools/overview/groups.js";
import { overview } from "../../../tools/overview/overview.js";
import { PAGE_ROWS, sortsOf } from "../../../tools/overview/paging.js";
import { PARTITION_SORTS, topicView } from "../../../tools/overview/topic.js";
import { TOPIC_SORTS, topicsView } from "../../../tools/overview/topics.js";
import type { ListQuery, Span } from "../../../protocol/reports/live.js";
import { addressText } from "../../../platform/world/address.js";
import type { Query } from "../query.js";
import { NotFound, type Routes } from "../route.js";

export const CLUSTER_ROUTES: Routes = {
  overview: {
    get: async ({ client, kept, query }) => {
      const view = await overview(client, kept(ViewMemory), { span: spanOf(query), quick: query.flag("quick") });
      const notes = view.verdict.notes.map((note) => shownNote(addressText(client.address), note));
      return { ...view, verdict: { ...view.verdict, notes } };
    },
  },
  topics: {
    get: ({ client, kept, query }) =>
      topicsView(client, kept(ViewMemory), {
        ...listOf(query, sortsOf(TOPIC_SORTS)),
        unhealthy: query.flag("unhealthy"),
        internal: query.flag("internal"),
      }),
  },
  topic: {
    get: ({ client, kept, query }) =>
      topicView(client, kept(ViewMemory), query.required("name"), {
        ...listOf(query, sortsOf(PARTITION_SORTS)),
        unhealthy: query.flag("unhealthy"),
        span: spanOf(query),
      }),
  },
  groups: {
    get: ({ client, kept, query }) => groupsView(client, kept(ViewMemory), listOf(query, sortsOf(GROUP_SORTS))),
  },
  group: {
    get: ({ client, kept, query }) =>
      groupView(client, kept(ViewMemory), query.required("name"), {
        ...listOf(query, sortsOf(GROUP_PARTITION_SORTS)),
        span: spanOf(query),
      }).catch((error: unknown) => {
        throw error instanceof UnknownGroup ? new NotFound(error.message) : error;
      }),
  },
};

/** The page offers what stands in straight quotes for copying: a last resort is not offered. */
function shownNote(bootstrap: string, note: string): string {
  return allAimedAt(bootstrap, note).replaceAll(/"(kontiki (?:brokers unregister|topics give-up) [^"]*)"/g, "“$1”");
}

const spanOf = (query: Query): Span => query.oneOf("span", ["1h", "5m"]) ?? "1h";

function listOf<Sort extends string>(query: Query, sorts: readonly Sort[]): ListQuery<Sort> {
  const sort = query.oneOf("sort", sorts);
  return {
    search: query.text("search") ?? "",
    ...(sort !== null && { sort }),
    reverse: query.flag("reverse"),
    offset: query.integer("offset") ?? 0,
    limit: query.integer("limit", 1, PAGE_ROWS.most) ?? PAGE_ROWS.usual,
  };
}
