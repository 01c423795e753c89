/**
 * AlterPartitionReassignments, versions 0-1 (KIP-455): changes the replicas of partitions; null cancels a reassignment
 * in progress.
 *
 *   v1  can forbid a change of the replication factor (KIP-860)
 *
 * Needs ALTER on the cluster.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { adminDeadline, DONE, resultAt, splitDuplicates, type Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";

/**
 * Maximum partitions per controller command. Kafka's tool sends all partitions in one request, which must not delay
 * other commands.
 */
const COMMAND_PARTITIONS = 1_000;

export const alterPartitionReassignments = handler(
  "AlterPartitionReassignments",
  async (services, request, context) => {
    const { allowReplicationFactorChange: factorMayChange, topics } = request;
    const response = (whole: Outcome, of: (key: string) => Outcome) => ({
      body: {
        allowReplicationFactorChange: factorMayChange,
        ...errorFields(whole),
        responses: topics.map(({ name, partitions }) => ({
          name,
          partitions: partitions.map(({ partitionIndex }) => ({
            partitionIndex,
            ...errorFields(of(`${name}/${partitionIndex}`)),
          })),
        })),
      },
    });
    if (!context.may("alter", "cluster")) return response(DENIED.cluster, () => DENIED.cluster);

    const asked = topics.flatMap(({ name, partitions }) =>
      partitions.map((one) => ({
        topic: name,
        partition: one.partitionIndex,
        replicas: one.replicas as readonly NodeId[] | null, // the controller checks whether these brokers exist
      })),
    );
    const keyOf = ({ topic, partition }: (typeof asked)[number]) => `${topic}/${partition}`;
    const { unique, duplicates } = splitDuplicates(asked, keyOf);
    const results = new Map(duplicates.map((key) => [key, NAMED_TWICE]));
    for (let at = 0; at < unique.length; at += COMMAND_PARTITIONS) {
      const partitions = unique.slice(at, at + COMMAND_PARTITIONS);
      const reply = await services.coordination.admin(
        { kind: "reassign-partitions", partitions, factorMayChange },
        adminDeadline(request.timeoutMs),
      );
      partitions.forEach((one, i) => results.set(keyOf(one), resultAt(reply, i)));
      if (reply.error !== null) break; // the controller is unavailable, so skip the remaining partitions
    }
    return response(DONE, (key) => results.get(key) ?? NOT_SENT);
  },
);

const NAMED_TWICE: Outcome = {
  error: "INVALID_REQUEST",
  message: "the request contains this partition more than once",
};
const NOT_SENT: Outcome = {
  error: "REQUEST_TIMED_OUT",
  message:
    "this reassignment was not submitted, because the controller timed out on earlier partitions in the request: retry",
};
