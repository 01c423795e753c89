/** Routes for the cluster overview, the quorum and topics. */
import { addressText } from "../../../platform/world/host-port-format.js";
import { UsageError } from "../../../client/cluster/errors.js";
import { adviserFor } from "../../../tools/common/suggested-commands.js";
import { advised } from "../../../tools/explain/explain.js";
import { ViewCache } from "../../../tools/console-views/activity/view-cache.js";
import { overview } from "../../../tools/console-views/overview.js";
import { sortsOf } from "../../../tools/console-views/paging.js";
import { quorumView } from "../../../tools/console-views/quorum.js";
import { PARTITION_SORTS, TOPIC_SORTS, topicsView, topicView } from "../../../tools/console-views/topics.js";
import type { Routes } from "../route-types.js";

export const CLUSTER_ROUTES: Routes = {
  overview: {
    get: ({ client, kept, query }) => {
      const adviser = adviserFor(addressText(client.address), "console");
      return overview(client, kept(ViewCache), { span: query.span(), quick: query.flag("quick") }, adviser);
    },
  },
  quorum: { get: ({ client }) => quorumView(client) },
  topics: {
    get: ({ client, kept, query }) =>
      topicsView(client, kept(ViewCache), {
        ...query.list(sortsOf(TOPIC_SORTS)),
        unhealthy: query.flag("unhealthy"),
        internal: query.flag("internal"),
      }),
  },
  topic: {
    get: ({ client, kept, query }) =>
      topicView(client, kept(ViewCache), query.required("name"), {
        ...query.list(sortsOf(PARTITION_SORTS)),
        unhealthy: query.flag("unhealthy"),
        span: query.span(),
      }),
  },
  "explain-partition": {
    get: ({ client, query }) => {
      const [topic, partition] = [query.required("topic"), query.integer("partition")];
      if (partition === null) throw new UsageError("partition is missing: add partition=... to the URL");
      return advised(client, { kind: "partition", topic, partition });
    },
  },
};
