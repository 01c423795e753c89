/**
 * AlterReplicaLogDirs, versions 1-2: moves replicas of this broker to another of its log directories, or selects the
 * directory for a replica that does not exist yet.
 *
 * Needs ALTER on the cluster. The response does not wait for the copies: DescribeLogDirs shows them as future replicas.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

const DENIED = { error: "CLUSTER_AUTHORIZATION_FAILED", message: null } as const;

export const alterReplicaLogDirs = handler("AlterReplicaLogDirs", async ({ replicas }, request, context) => {
  const isAllowed = context.may("alter", "cluster");
  const rate = request.bytesPerSecond > 0n ? Number(request.bytesPerSecond) : Infinity;
  const named = request.dirs.flatMap(({ path, topics }) =>
    topics.flatMap(({ name: topic, partitions }) => partitions.map((partition) => ({ topic, partition, path, rate }))),
  );
  const moves = new Map(named.map((move) => [`${move.topic}/${move.partition}`, move])); // the last entry wins
  const outcomes = [];
  for (const move of moves.values())
    outcomes.push({ ...move, ...(isAllowed ? await replicas.moves.move(move) : DENIED) });
  const results = Array.from(
    groupBy(outcomes, ({ topic }) => topic),
    ([topicName, some]) => ({
      topicName,
      partitions: some.map(({ partition, error, message }) => ({
        partitionIndex: partition,
        errorCode: errorCode(error),
        errorMessage: message,
      })),
    }),
  );
  return { body: { results } };
});
