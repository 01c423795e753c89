/** Why a partition or a group is as it is. */
import { UsageError } from "../../../client/cluster/errors.js";
import { advised } from "../../../tools/explain/advised.js";
import { groupRebalances } from "../../../tools/explain/explain.js";
import { UnknownGroup } from "../../../tools/explain/gather-group.js";
import { NotFound, type Routes } from "../route.js";

export const EXPLAIN_ROUTES: Routes = {
  "explain-partition": {
    get: ({ client, query }) => {
      const [topic, partition] = [query.required("topic"), query.integer("partition")];
      if (partition === null) throw new UsageError("partition is missing: add partition=... to the address");
      return advised(client, { kind: "partition", topic, partition });
    },
  },
  "explain-group": {
    get: ({ client, query }) =>
      advised(client, { kind: "group", group: query.required("group") }).catch((error: unknown) => {
        throw error instanceof UnknownGroup ? new NotFound(error.message) : error;
      }),
  },
  rebalances: {
    get: async ({ client, query }) => ({ rebalances: await groupRebalances(client, query.required("group")) }),
  },
};
