/** Fetches the data for a `kontiki top` view from the cluster. */
import type { ListQuery, Span } from "../../protocol/reports/common-view-types.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { advised } from "../../tools/explain/explain.js";
import { groupRebalances } from "../../tools/explain/explain.js";
import { explanationText } from "../../tools/explain/format-diagnosis.js";
import { unknownGroup } from "../../tools/groups/list-and-describe.js";
import type { ViewCache } from "../../tools/console-views/activity/view-cache.js";
import { GROUP_PARTITION_SORTS, GROUP_SORTS, groupsView, groupView } from "../../tools/console-views/groups.js";
import { UnknownGroup } from "../../tools/groups/read-group-state.js";
import { overview } from "../../tools/console-views/overview.js";
import { PAGE_ROWS, sortsOf } from "../../tools/console-views/paging.js";
import { PARTITION_SORTS, topicView } from "../../tools/console-views/topics.js";
import { TOPIC_SORTS, topicsView } from "../../tools/console-views/topics.js";
import type { Page, Route } from "./page-content-model.js";
import { clusterPage, groupPage, groupsPage, topicPage, topicsPage } from "./build-pages.js";
import { HELP, type State } from "./navigation-state.js";

const EXPLAIN_AGAIN_MS = 10_000;

/** Requests are compared by their JSON serialization. */
export interface Request extends Required<Omit<ListQuery<string>, "sort">> {
  readonly route: Route;
  readonly span: Span;
  readonly sort: number;
  /** Skip slow lookups, so that the first frame appears quickly. */
  readonly quick?: boolean;
}

export interface Loaded {
  readonly page: Page;
  /** For --json. */
  readonly data: object;
  readonly order: string | null;
  readonly nextMs: number;
}

export function requestOf({ here: { route, table, cursor, search, sort, reverse }, span }: State): Request {
  const limit = PAGE_ROWS.max;
  const isPaged = route.kind !== "explain" && (table === null || table === "partitions" || table === route.kind);
  return { route, span, search, sort, reverse, limit, offset: isPaged ? cursor - (cursor % limit) : 0 };
}

export const HELP_PAGE: Page = { lines: [], graphs: [], tables: [], text: HELP };

export async function load(client: KafkaClient, memory: ViewCache, request: Request): Promise<Loaded> {
  const { route } = request;
  const queryOf = <Sort extends string>(keys: { readonly [sort in Sort]: unknown }) => {
    const sorts = sortsOf(keys); // the first sort key is the view's default
    return { ...request, sort: sorts[request.sort % sorts.length] as Sort };
  };
  const loaded = (data: { readonly nextMs: number }, page: Page, sort: string | null): Loaded => {
    return { data, page, nextMs: data.nextMs, order: sort?.replace(/[A-Z]/, (one) => ` ${one.toLowerCase()}`) ?? null };
  };
  switch (route.kind) {
    case "cluster": {
      const view = await overview(client, memory, request);
      return loaded(view, clusterPage(view), null);
    }
    case "topics": {
      const query = queryOf(TOPIC_SORTS);
      const view = await topicsView(client, memory, { ...query, internal: query.search.startsWith("_") });
      return loaded(view, topicsPage(view), query.sort);
    }
    case "topic": {
      const query = queryOf(PARTITION_SORTS);
      const view = await topicView(client, memory, route.name, query);
      return loaded(view, topicPage(view), query.sort);
    }
    case "groups": {
      const query = queryOf(GROUP_SORTS);
      const view = await groupsView(client, memory, query);
      return loaded(view, groupsPage(view), query.sort);
    }
    case "group": {
      const query = queryOf(GROUP_PARTITION_SORTS);
      const view = await groupView(client, memory, route.name, query).catch(async (error: unknown) => {
        throw error instanceof UnknownGroup ? await unknownGroup(client, route.name) : error;
      });
      const data = { ...view, rebalances: await nullOnError(groupRebalances(client, route.name)) };
      return loaded(data, groupPage(view, data.rebalances), query.sort);
    }
    case "explain": {
      const data = await advised(client, route.subject);
      return { data, page: { ...HELP_PAGE, text: explanationText(data) }, order: null, nextMs: EXPLAIN_AGAIN_MS };
    }
    case "help":
      return { data: {}, page: HELP_PAGE, order: null, nextMs: Infinity };
  }
}
