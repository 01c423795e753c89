/**
 * ElectLeaders, versions 0-2. Null means all partitions; the response then lists only those with a new leader.
 *
 *   v1  unclean elections (KIP-460); before that preferred leaders only (KIP-183)
 *
 * Needs ALTER on the cluster.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import type { AdminReply } from "../../../controller/coordination/admin-command-types.js";
import { errorCode, errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { adminDeadline, resultAt } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";

export const electLeaders = handler("ElectLeaders", async (services, request, context) => {
  const type =
    context.version === 0 || request.electionType === 0 ? "preferred" : request.electionType === 1 ? "unclean" : null;
  const partitions =
    request.topicPartitions?.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    ) ?? null;
  const reply: AdminReply = !context.may("alter", "cluster")
    ? { ...DENIED.cluster, results: [] }
    : type === null
      ? { error: "INVALID_REQUEST", message: `Unknown election type ${request.electionType}`, results: [] }
      : await services.coordination.admin(
          { kind: "elect-leaders", type, partitions },
          adminDeadline(request.timeoutMs),
        );
  const rejected = (partitions ?? []).map(({ topic, partition }, i) => ({
    ...resultAt(reply, i),
    name: topic,
    partition,
  }));
  const byTopic = groupBy(reply.error === null ? reply.results : rejected, ({ name }) => name);
  const replicaElectionResults = Array.from(byTopic, ([topic, results]) => ({
    topic,
    partitionResult: results.map((one) => ({ partitionId: one.partition ?? 0, ...errorFields(one) })),
  }));
  return { body: { errorCode: errorCode(reply.error ?? "NONE"), replicaElectionResults } };
});
